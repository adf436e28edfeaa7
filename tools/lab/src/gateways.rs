//! Private FIX gateways: a child process beside each node of a private cluster, on loopback.
//!
//! Invariants: no process outlives its [`PrivateGateways`]; a restarted gateway keeps its ports,
//! also in a later run in the same directory.
//! Limits: `READY_MAX`.

use crate::Signal;
use crate::cluster::PrivateCluster;
use crate::program::child_command;
use anyhow::{Context, Result, bail, ensure};
use gavel_command::pause::pause;
use gavel_command::session::joined;
use rustix::process::{Pid, kill_process};
use std::ffi::OsString;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

/// Longest time from the start until all gateways take Logons.
const READY_MAX: Duration = Duration::from_secs(60);

/// One gateway, which runs or can be started again.
#[derive(Debug)]
pub struct PrivateGateway {
    /// The order address of the gateway's node.
    pub node: SocketAddr,
    /// Where firms connect.
    pub fix: SocketAddr,
    pub metrics: SocketAddr,
    line: Vec<OsString>,
    /// The path of the gateway's log, ready and ports files, without the extension.
    files: PathBuf,
    child: Option<Child>,
}

/// The gateways, in the order of their nodes.
#[derive(Debug, Default)]
pub struct PrivateGateways(pub Vec<PrivateGateway>);

impl PrivateGateways {
    /// Runs `binary`, which is `gavel`, as each node's gateway, and waits until all take Logons.
    /// Without a `config`, they accept any SenderCompID.
    pub fn start(binary: &Path, cluster: &PrivateCluster, config: Option<&Path>) -> Result<Self> {
        let mut gateways = Self::default();
        let nodes = cluster.addrs();
        let data = nodes.iter().filter_map(|node| cluster.data(*node)).map(std::path::absolute);
        let data: Vec<_> = data.collect::<Result<_, _>>()?;
        for (at, (id, node, _)) in cluster.nodes().enumerate() {
            let mut line = vec![binary.into(), "fix".into(), "serve".into()];
            line.extend(["--nodes".into(), joined(&nodes).into()]);
            for dir in data[at..].iter().chain(&data[..at]) {
                line.extend(["--admin".into(), dir.into()]);
            }
            line.extend(
                config.map_or(vec!["--open".into()], |it| vec!["--config".into(), it.into()]),
            );
            let files = cluster.dir().join(format!("gateway-{id}"));
            let any = SocketAddr::from(([127, 0, 0, 1], 0));
            let [fix, metrics] = addresses(&files.with_extension("ports")).unwrap_or([any; 2]);
            gateways.0.push(PrivateGateway { node, fix, metrics, line, files, child: None });
            gateways.0[at].start()?;
        }
        gateways.0.iter_mut().try_for_each(PrivateGateway::wait_ready)?;
        Ok(gateways)
    }

    /// Restarts a gateway that was ended from outside, and returns a message about it.
    ///
    /// # Errors
    /// If a gateway has failed by itself, or cannot be started.
    pub fn bring_back(&mut self) -> Result<Option<String>> {
        for (gateway, id) in self.0.iter_mut().zip(1..) {
            let Some(child) = &mut gateway.child else { continue };
            let Some(status) = child.try_wait()? else { continue };
            gateway.child = None;
            ensure!(status.success() || status.signal().is_some(), gateway.failure());
            gateway.start()?;
            return Ok(Some(format!("Gateway {id} has ended ({status}). It is started again.")));
        }
        Ok(None)
    }

    /// Asks all gateways to log their sessions out, and waits until they have stopped.
    pub fn stop(&mut self) -> Result<()> {
        let mut children: Vec<_> = self.0.iter_mut().filter_map(|it| it.child.take()).collect();
        // Keep each child's standard input open: `wait` would close it, and the child would exit at
        // once.
        let _open: Vec<_> = children.iter_mut().map(|it| it.stdin.take()).collect();
        children.iter().try_for_each(|it| kill_process(Pid::from_child(it), Signal::TERM))?;
        Ok(children.iter_mut().try_for_each(|child| child.wait().map(drop))?)
    }
}

impl PrivateGateway {
    /// The process id; 0 if the gateway does not run.
    #[must_use]
    pub fn process(&self) -> u32 {
        self.child.as_ref().map_or(0, Child::id)
    }

    /// The file with the gateway's standard error.
    #[must_use]
    pub fn events(&self) -> PathBuf {
        self.files.with_extension("log")
    }

    /// Sends SIGKILL and waits for the process to exit.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.child.take() {
            // The process may have ended already.
            let _ = child.kill().and_then(|()| child.wait());
        }
    }

    /// Starts the process, without waiting until it takes Logons.
    pub fn start(&mut self) -> Result<()> {
        let ready = self.files.with_extension("ready");
        // A killed gateway leaves its ready file behind.
        let _ = fs::remove_file(&ready);
        let events = File::options().create(true).append(true).open(self.events())?;
        let mut command = child_command(&self.line);
        command.args(["--listen", &self.fix.to_string(), "--metrics", &self.metrics.to_string()]);
        command.arg("--ready-file").arg(ready).stdout(Stdio::null()).stderr(events);
        self.child = Some(command.spawn().context("a FIX gateway cannot be started")?);
        Ok(())
    }

    fn wait_ready(&mut self) -> Result<()> {
        let ready = self.files.with_extension("ready");
        let began = Instant::now();
        loop {
            if let Some(both) = addresses(&ready) {
                [self.fix, self.metrics] = both;
                return Ok(fs::copy(ready, self.files.with_extension("ports")).map(drop)?);
            }
            let has_ended = self.child.as_mut().is_none_or(|it| !matches!(it.try_wait(), Ok(None)));
            let events = fs::read_to_string(self.events()).unwrap_or_default();
            // Fail at once if the gateway waits for the cluster's upgrade or for a key, because
            // neither will come.
            let waits = ["gavel cluster upgrade", "credentials"]
                .iter()
                .any(|it| events.lines().last().is_some_and(|last| last.contains(it)));
            if has_ended || waits || began.elapsed() > READY_MAX {
                bail!(self.failure());
            }
            pause(Duration::from_millis(10));
        }
    }

    fn failure(&self) -> String {
        let events = fs::read_to_string(self.events()).unwrap_or_default();
        let last = events.lines().last().unwrap_or("nothing");
        format!("the FIX gateway beside {} takes no Logons. It said: {last}", self.node)
    }
}

impl Drop for PrivateGateway {
    fn drop(&mut self) {
        self.kill();
    }
}

/// The two addresses in a gateway's ready file.
fn addresses(path: &Path) -> Option<[SocketAddr; 2]> {
    let text = fs::read_to_string(path).ok()?;
    let mut all = text.split_whitespace().map(|field| field.split_once('=')?.1.parse().ok());
    Some([all.next()??, all.next()??])
}
