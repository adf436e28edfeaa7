//! The AF_XDP loader of a private node, as a child process.

use crate::program;
use anyhow::{Context, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use std::ffi::OsString;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Stdio};

/// A loader that serves. It ends when this is dropped.
#[derive(Debug)]
pub struct PrivateLoader(Child);

impl PrivateLoader {
    /// Starts the loader for a node with this configuration and order address. `prefix` runs it on
    /// another host, and is empty for this one.
    ///
    /// # Errors
    /// If it does not start; its message is on standard error.
    pub fn start(
        prefix: &[OsString],
        binary: &Path,
        config: &Path,
        listen: SocketAddr,
    ) -> Result<Self> {
        let flags = ["--xdp-loader".into(), "--listen".into(), listen.to_string().into()];
        let mut command =
            program::child_command(&[prefix, &program::node_line(binary, &flags)?].concat());
        let mut loader = Self(command.arg("--config").arg(config).stdout(Stdio::piped()).spawn()?);
        let output = loader.0.stdout.as_mut().context("its output was asked for")?;
        let said = BufReader::new(output).read_line(&mut String::new())?;
        ensure!(said > 0, "the AF_XDP loader did not start, and has said why on standard error");
        Ok(loader)
    }
}

impl Drop for PrivateLoader {
    fn drop(&mut self) {
        // SIGTERM lets it give the card its interrupts back. It may have ended already.
        let _ = kill_process(Pid::from_child(&self.0), Signal::TERM);
        let _pipe = self.0.stdin.take();
        let _ = self.0.wait();
    }
}
