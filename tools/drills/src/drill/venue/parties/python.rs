//! A firm that sends limit orders through the Python client, in a process that runs python_firm.py.

use super::requests::{Requests, intent, units};
use super::{ROLLBACK_NEWS, Session};
use crate::drill::venue::intents::Intents;
use crate::drill::venue::site::{PYTHON_FIRM, Site};
use crate::drill::venue::statement::Statement;
use crate::session::joined;
use anyhow::{Context, Result};
use gavel_api::lock;
use gavel_client::Application;
use gavel_lab::node::own_binary;
use gavel_types::{NewOrder, OrdType, Random};
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

pub(super) struct Firm {
    name: String,
    child: Child,
    /// The lines that the process has printed.
    lines: Receiver<String>,
    requests: Requests,
    intents: Intents,
    unanswered: usize,
    told: Vec<Statement>,
    complaint: Option<String>,
    expects_rollback: bool,
}

impl Firm {
    /// Starts the process; `None` if `python3` cannot import the package, or use keys.
    pub(super) fn start(site: &Site, random: Random) -> Result<Option<Self>> {
        let imports = "import cryptography; from gavel import Client";
        let obstacle = match python()?.args(["-c", imports]).output() {
            Ok(probe) if probe.status.success() => None,
            Ok(probe) => Some(String::from_utf8_lossy(&probe.stderr).into_owned()),
            Err(error) => Some(error.to_string()),
        };
        if let Some(text) = obstacle {
            let why = text.lines().last().unwrap_or_default();
            eprintln!("No Python firm takes part. python3 needs gavel and cryptography: {why}");
            return Ok(None);
        }
        let mut command = python()?;
        command.args(["-u", "-c", include_str!("python_firm.py")]);
        command.arg(joined(&lock(&site.cluster).addrs()));
        command.arg(site.dir.join(format!("{PYTHON_FIRM}.key")));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let output = BufReader::new(child.stdout.take().context("a pipe was asked for")?);
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let name = format!("{PYTHON_FIRM}-python");
        let requests = Requests::new(random);
        let (unanswered, told, complaint, expects_rollback) = Default::default();
        Ok(Some(Self {
            name,
            child,
            lines,
            requests,
            intents: site.intents.clone(),
            unanswered,
            told,
            complaint,
            expects_rollback,
        }))
    }
}

/// `python3`, with the package of the checkout that this program was built in or is run from.
fn python() -> Result<Command> {
    let binary = own_binary()?;
    let here = std::env::current_dir()?;
    // A checkout's program is target/PROFILE/gavel.
    let roots = binary.ancestors().nth(3).into_iter().chain([here.as_path()]);
    let package = roots.map(|root| root.join("tools/python/src")).find(|it| it.is_dir());
    let mut command = Command::new("python3");
    command.arg("-B");
    if std::env::var_os("PYTHONPATH").is_none() {
        command.envs(package.map(|it| ("PYTHONPATH", it)));
    }
    Ok(command)
}

impl Session for Firm {
    fn name(&self) -> &str {
        &self.name
    }

    fn act(&mut self) -> Result<()> {
        if let Application::NewOrder(order) = self.requests.next()
            && let NewOrder { ord_type: OrdType::Limit, symbol, side, qty, price, .. } = order
        {
            let id = order.cl_ord_id;
            let qty = units(symbol, qty);
            self.intents.note(&self.name, id, intent(&order));
            let line = format!("{id} {symbol} {side:?} {qty} {}\n", price.decimal());
            let input = self.child.stdin.as_mut().context("a pipe was asked for")?;
            input.write_all(line.as_bytes()).context("the process has ended")?;
            self.unanswered += 1;
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        for line in self.lines.try_iter() {
            if let Some((subject, content)) = line.split_once(": ") {
                self.told.push(Statement { subject: subject.into(), content: content.into() });
            } else if line == "answered" && self.unanswered > 0 {
                self.unanswered -= 1;
            } else if let Some(subject) = line.strip_prefix("void ") {
                self.told.retain(|it| it.subject != subject);
            } else if line == "RolledBack" && self.expects_rollback {
                self.expects_rollback = false;
            } else {
                self.complaint.get_or_insert(format!("did not expect this event: {line}"));
            }
        }
        Ok(())
    }

    fn awaits(&self) -> Option<&'static str> {
        self.expects_rollback.then_some(ROLLBACK_NEWS)
    }

    fn expect_rollback(&mut self, _standing: usize) {
        self.expects_rollback = true;
    }

    fn told(&self) -> &[Statement] {
        &self.told
    }

    fn unanswered(&self) -> usize {
        self.unanswered
    }

    fn complaint(&self) -> Option<&str> {
        self.complaint.as_deref()
    }
}

impl Drop for Firm {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
