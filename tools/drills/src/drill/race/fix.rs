//! A FIX session in a race. FIX reports have no log index, so an order's place is the ExecID of its
//! acknowledgement, which the venue counts in the order of the log.
//!
//! Invariants: all orders are immediate-or-cancel bids at a private node, so none trades or rests.

use super::rounds::{ANSWER, Session};
use crate::drill::fix_engine::{Engine, Resets, timestamp};
use crate::session::new_uuid;
use anyhow::{Context, Result, bail, ensure};
use gavel_types::Random;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;

pub(super) struct FixSession {
    engine: Engine,
    orders: u64,
    answers: u64,
    place: u64,
}

impl FixSession {
    /// Logs on under a random SenderCompID.
    pub(super) fn open(gateway: SocketAddr) -> Result<Self> {
        let comp_id = gavel_text::hex(&new_uuid().0[..6]);
        let mut engine = Engine::new(comp_id, vec![gateway], Resets::default(), Random::new(0));
        ANSWER.until("the answer to a Logon", || engine.poll().map(|_| engine.is_logged_on()))?;
        Ok(Self { engine, orders: 0, answers: 0, place: 0 })
    }
}

impl Session for FixSession {
    fn submit(&mut self) -> Result<()> {
        self.orders += 1;
        let now = timestamp(gavel_text::utc_now());
        let fields = format!("11={}|55=GVL1|54=1|38=1|40=2|44=100|59=3|60={now}|", self.orders);
        self.engine.send("D", fields);
        Ok(())
    }

    fn flush(&mut self) {
        self.engine.flush();
    }

    fn poll(&mut self) -> Result<bool> {
        for message in self.engine.poll()? {
            // MsgType and ExecType: New, then Canceled; or a Heartbeat or a TestRequest.
            match (message.get(35), message.get(150)) {
                ("8", "0") => self.place = message.get(17).parse().context("an ExecID")?,
                ("8", "4") => self.answers += 1,
                ("0" | "1", _) => {}
                _ => bail!("the gateway answered an order with {message}"),
            }
        }
        ensure!(self.engine.is_logged_on(), "a FIX session lost its connection during the races");
        Ok(self.answers == self.orders)
    }

    fn place(&self) -> u64 {
        self.place
    }

    fn socket(&self) -> io::Result<OwnedFd> {
        Ok(self.engine.socket().ok_or(io::ErrorKind::NotConnected)?.try_clone()?.into())
    }
}
