//! A firm that trades through the Rust SDK. The SDK itself checks that each request has one answer.

use super::requests::Requests;
use super::{ROLLBACK_NEWS, Session};
use crate::drill::venue::site::{Site, session_of};
use crate::drill::venue::statement::Statement;
use anyhow::Result;
use gavel_api::lock;
use gavel_client::{Client, ClientConfig, Event, Key};
use gavel_types::Random;

pub(super) struct Firm {
    name: String,
    client: Client,
    requests: Requests,
    told: Vec<Statement>,
    complaint: Option<String>,
    expects_rollback: bool,
}

impl Firm {
    pub(super) fn connect(site: &Site, firm: &str, random: Random) -> Result<Self> {
        let addrs = lock(&site.cluster).addrs();
        let key = Some(Key::read(&site.dir.join(format!("{firm}.key")))?);
        let config = ClientConfig::new(addrs[0], session_of(firm));
        let mut client = Client::connect(ClientConfig { addrs, key, ..config })?;
        client.read_notices();
        let (name, requests) = (format!("{firm}-binary"), Requests::new(random));
        Ok(Self {
            name,
            client,
            requests,
            told: Vec::new(),
            complaint: None,
            expects_rollback: false,
        })
    }
}

impl Session for Firm {
    fn name(&self) -> &str {
        &self.name
    }

    fn act(&mut self) -> Result<()> {
        if self.client.is_established() {
            self.client.submit(&self.requests.next())?;
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        let (mut new, mut standing) = (Vec::new(), None);
        self.client.poll(&mut |event| match event {
            Event::Report(it) => new.push((it.number, format!("{:?} {:?}", it.stamp, it.body))),
            Event::RolledBack { surviving, .. } if self.expects_rollback => {
                standing = Some(surviving.number.0 as usize);
            }
            Event::HistoryLost { .. } | Event::RolledBack { .. } => {
                self.complaint.get_or_insert_with(|| format!("was told {event:?}"));
            }
            _ => {}
        })?;
        // The SDK queues busts apart from the other reports.
        while let Some(it) = self.client.take_notice() {
            let at = new.partition_point(|(number, _)| *number < it.number);
            new.insert(at, (it.number, format!("{:?} {:?}", it.stamp, it.body)));
        }
        for (number, content) in new {
            self.told.push(Statement { subject: format!("report {number}"), content });
        }
        if let Some(standing) = standing {
            self.told.truncate(standing);
            self.client.confirm_rollback();
            self.expects_rollback = false;
        }
        Ok(())
    }

    fn awaits(&self) -> Option<&'static str> {
        if self.expects_rollback {
            return Some(ROLLBACK_NEWS);
        }
        (!self.client.is_established()).then_some("its session")
    }

    fn expect_rollback(&mut self, _standing: usize) {
        self.expects_rollback = true;
    }

    fn told(&self) -> &[Statement] {
        &self.told
    }

    fn unanswered(&self) -> usize {
        self.client.in_flight()
    }

    fn complaint(&self) -> Option<&str> {
        self.complaint.as_deref()
    }
}
