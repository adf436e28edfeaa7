//! A firm that sends limit orders from a process of its own: python_firm.py or cpp_firm.cpp.

use super::requests::{Requests, intent, units};
use super::{ROLLBACK_NEWS, Session};
use crate::drill::venue::intents::Intents;
use crate::drill::venue::site::{Site, process_party};
use crate::drill::venue::statement::Statement;
use crate::session::joined;
use anyhow::{Context, Result};
use gavel_api::lock;
use gavel_client::Application;
use gavel_lab::node::own_binary;
use gavel_types::{NewOrder, OrdType, Random};
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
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
    /// Starts the process of a firm, with the nodes and its key file as arguments.
    pub(super) fn start(
        site: &Site,
        firm: &str,
        mut command: Command,
        random: Random,
    ) -> Result<Self> {
        command.arg(joined(&lock(&site.cluster).addrs()));
        command.arg(site.dir.join(format!("{firm}.key")));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let output = BufReader::new(child.stdout.take().context("a pipe was asked for")?);
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let name = process_party(firm).context("the firm has no process")?;
        let requests = Requests::new(random);
        let (unanswered, told, complaint, expects_rollback) = Default::default();
        Ok(Self {
            name,
            child,
            lines,
            requests,
            intents: site.intents.clone(),
            unanswered,
            told,
            complaint,
            expects_rollback,
        })
    }
}

/// The folders in which this program may have been built, or from which it is run.
pub(super) fn checkouts() -> Result<impl Iterator<Item = PathBuf>> {
    // A checkout's program is target/PROFILE/gavel.
    let built_in = own_binary()?.ancestors().nth(3).map(PathBuf::from);
    Ok(built_in.into_iter().chain([std::env::current_dir()?]))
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
