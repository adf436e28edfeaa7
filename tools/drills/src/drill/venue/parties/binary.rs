//! A firm that trades through the Rust SDK. The SDK itself checks that each request has one answer.

use super::Session;
use super::requests::Requests;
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
}

impl Firm {
    pub(super) fn connect(site: &Site, firm: &str, random: Random) -> Result<Self> {
        let addrs = lock(&site.cluster).addrs();
        let key = Some(Key::read(&site.dir.join(format!("{firm}.key")))?);
        let config = ClientConfig::new(addrs[0], session_of(firm));
        let mut client = Client::connect(ClientConfig { addrs, key, ..config })?;
        client.read_notices();
        let (name, requests) = (format!("{firm}-binary"), Requests::new(random));
        Ok(Self { name, client, requests, told: Vec::new(), complaint: None })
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
        let mut new = Vec::new();
        self.client.poll(&mut |event| match event {
            Event::Report(it) => new.push((it.number, format!("{:?} {:?}", it.stamp, it.body))),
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
        Ok(())
    }

    fn awaits(&self) -> Option<&'static str> {
        (!self.client.is_established()).then_some("its session")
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
