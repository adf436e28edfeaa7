//! Reads the gateway's certificates and its token again, and says whether that has worked.
//!
//! ```text
//! gavel fix reload PID --an abstract Unix socket--> the gateway --> its answer --> exit status
//! ```
//!
//! SIGHUP does the same without an answer.
//! Invariants: a reload that fails changes nothing. Once it is answered, no message is taken from a
//! connection whose certificate it has withdrawn. Only root and the gateway's user are served.
//! Limits: [`ANSWER_WAIT`].

use crate::ServeArgs;
use crate::gateway::{Gateway, event};
use crate::settings::Settings;
use anyhow::{Context, Result, bail, ensure};
use gavel_api::lock;
use std::io::{self, Read, Write};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixListener, UnixStream};
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// Longest wait for the gateway's answer; less than systemd's default timeout.
const ANSWER_WAIT: Duration = Duration::from_secs(30);
/// Most reload requests that one call of [`Requests::answer`] serves.
const REQUESTS_MAX: usize = 16;
/// The beginning of the answer to a reload that has worked.
const DONE: &str = "The files of TLS are read again";

fn address(process: u32) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(format!("gavel-fix/{process}"))
}

/// The user id and the process id of the socket's peer.
fn peer_of(stream: &UnixStream) -> io::Result<(u32, Option<u32>)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let _inside = runtime.enter();
    stream.set_nonblocking(true)?;
    let peer = tokio::net::UnixStream::from_std(stream.try_clone()?)?.peer_cred()?;
    stream.set_nonblocking(false)?;
    Ok((peer.uid(), peer.pid().and_then(|it| it.try_into().ok())))
}

/// Has the gateway with this process id reload, and returns its answer.
///
/// # Errors
/// If it refuses the files, or does not answer.
pub fn request_reload(process: u32) -> Result<String> {
    let mut stream = UnixStream::connect_addr(&address(process)?).with_context(|| {
        format!("process {process} is no FIX gateway, or one of an older release: restart that")
    })?;
    ensure!(peer_of(&stream)?.1 == Some(process), "another process answers for {process}");
    stream.set_read_timeout(Some(ANSWER_WAIT))?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).context("the gateway has not confirmed the reload")?;
    ensure!(!answer.is_empty(), "the gateway has ended");
    if answer.starts_with(DONE) { Ok(answer) } else { bail!(answer) }
}

/// The socket on which a gateway takes requests for a reload.
pub(crate) struct Requests(Option<UnixListener>);

impl Requests {
    pub(crate) fn listen() -> Self {
        let bound = address(std::process::id()).and_then(|it| UnixListener::bind_addr(&it));
        let bound = bound.and_then(|it| it.set_nonblocking(true).map(|()| it));
        let say = |why: &_| event(format_args!("Only SIGHUP can reload this gateway: {why}."));
        Self(bound.inspect_err(say).ok())
    }

    /// Answers the requests that are waiting.
    pub(crate) fn answer(&self, gateway: &Gateway, args: &ServeArgs) {
        let waiting = self.0.iter().flat_map(UnixListener::incoming).map_while(Result::ok);
        for mut stream in waiting.take(REQUESTS_MAX) {
            let own = rustix::process::geteuid().as_raw();
            let answer = match peer_of(&stream) {
                Ok((user, _)) if user == 0 || user == own => reload(gateway, args),
                _ => "Only root and the gateway's user may reload it.".into(),
            };
            // A short write cannot block. If it fails, the outcome is still in the gateway's log.
            let _ = stream.write_all(answer.as_bytes());
        }
    }
}

/// Reloads the certificates and the token. Logs the outcome, and returns the same text.
pub(crate) fn reload(gateway: &Gateway, args: &ServeArgs) -> String {
    let outcome = replace_files(gateway, args);
    gateway.has_reload_failed.store(outcome.is_err(), SeqCst);
    let text = outcome.unwrap_or_else(|why| format!("The files of TLS stay as they were. {why}"));
    event(format_args!("{text}"));
    text
}

fn replace_files(gateway: &Gateway, args: &ServeArgs) -> Result<String> {
    let settings = Settings::read(args)?;
    let tls = settings.tls()?;
    let credentials = settings.credentials()?;
    if tls.is_some() != lock(&gateway.tls).is_some() {
        return Err(settings.refuse("tls_cert", "switches TLS on or off", "Restart the gateway"));
    }
    let mut text = format!("{DONE}, and so are admin_token_file and admin_ca.");
    text.extend(
        tls.as_ref().and_then(|it| it.out_of_date()).map(|why| format!(" But {why}: renew it.")),
    );
    if settings.keys.needs_restart(&gateway.settings.keys) {
        text += " Other changes of the configuration need a restart.";
    }
    gateway.nodes.set_credentials(credentials);
    *lock(&gateway.tls) = tls.map(Arc::new);
    gateway.reloads.fetch_add(1, SeqCst);
    Ok(text)
}
