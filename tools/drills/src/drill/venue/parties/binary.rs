//! A firm or the custodian, through the Rust SDK. The SDK checks that each request has one answer.

use super::market_maker::MarketMaker;
use super::requests::{Requests, instrument, intent};
use super::{ROLLBACK_NEWS, Session};
use crate::drill::venue::custody::Custody;
use crate::drill::venue::intents::{Intent, Intents};
use crate::drill::venue::site::{CUSTODIAN, FIRMS, FUNDED, Site, account_of, session_of};
use crate::drill::venue::statement::{Statement, product_words, received_words, settlement_words};
use anyhow::Result;
use gavel_api::lock;
use gavel_client::{Application, Balances, Client, Event, Instruments, NoticeBody};
use gavel_types::{Account, ClOrdId, InstrumentNotice, Random, SymbolId};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

/// The firm adopts new definitions once in this many actions, so some orders have an old mark.
const ADOPTS_ONE_IN: u64 = 10;
/// The custodian sends a transfer once in this many actions.
const PAYS_ONE_IN: u64 = 4;
/// A firm asks for its balances once in this many actions. The first firm also subscribes.
const ASKS_ONE_IN: u64 = 100;
/// A firm acts as a market maker once in this many actions.
const QUOTES_ONE_IN: u64 = 6;

pub(super) struct Firm {
    name: String,
    client: Client,
    requests: Requests,
    maker: MarketMaker,
    intents: Intents,
    /// The custodian's books; `None` for a firm.
    custody: Option<Arc<Mutex<Custody>>>,
    /// An account of the firm's range, which some funded orders name.
    ranged: Account,
    balances: Balances,
    /// The newest definitions, and those that requests are made from.
    newest: HashMap<SymbolId, InstrumentNotice>,
    adopted: HashMap<SymbolId, InstrumentNotice>,
    told: Vec<Statement>,
    complaint: Option<String>,
    expects_rollback: bool,
}

impl Firm {
    pub(super) fn connect(site: &Site, firm: &str, random: Random) -> Result<Self> {
        let mut client = site.connect(firm, session_of(firm))?;
        client.submit(&Instruments::all(1).subscribe().message())?;
        let name = format!("{firm}-binary");
        let requests = Requests::new(random);
        Ok(Self {
            name,
            client,
            requests,
            maker: MarketMaker::default(),
            intents: site.intents.clone(),
            custody: (firm == CUSTODIAN).then(|| site.custody.clone()),
            ranged: Account(account_of(firm) + 50),
            balances: if firm == FIRMS[0].0 {
                Balances::all(1).subscribe()
            } else {
                Balances::all(1)
            },
            newest: HashMap::new(),
            adopted: HashMap::new(),
            told: Vec::new(),
            complaint: None,
            expects_rollback: false,
        })
    }

    /// Converts a request's quantities to the adopted scale, and marks it.
    fn marked(&self, mut request: Application) -> Application {
        let (symbol, quantities) = match &mut request {
            Application::NewOrder(it) => {
                (it.symbol, vec![&mut it.qty, &mut it.min_qty, &mut it.display_qty])
            }
            Application::Replace(it) => (it.symbol, vec![&mut it.qty]),
            Application::Reduce(it) => (it.symbol, vec![&mut it.by]),
            Application::MassAction(it) => (it.symbol, Vec::new()),
            _ => return request,
        };
        let definition = &self.adopted[&symbol];
        for qty in quantities {
            qty.0 *= 10_u64.pow((definition.qty_scale - instrument(symbol).1).into());
        }
        request.marked(definition)
    }
}

impl Session for Firm {
    fn name(&self) -> &str {
        &self.name
    }

    fn act(&mut self) -> Result<()> {
        if self.adopted.is_empty() || self.requests.random.one_in(ADOPTS_ONE_IN) {
            self.adopted.clone_from(&self.newest);
        }
        if !self.client.is_established() {
            return Ok(());
        }
        let random = &mut self.requests.random;
        if let Some(custody) = &self.custody {
            if random.one_in(PAYS_ONE_IN) {
                self.client.submit_transfer(lock(custody).next(random).into())?;
            }
        } else if random.one_in(ASKS_ONE_IN) {
            self.client.ask_balances(self.balances, 0)?;
        } else if random.one_in(QUOTES_ONE_IN) {
            self.maker.act(&mut self.client, &mut self.requests, &self.adopted)?;
        } else {
            let mut request = self.requests.next();
            if let Application::NewOrder(it) = &mut request
                && FUNDED.contains(&it.symbol)
                && self.requests.random.one_in(2)
            {
                it.account = self.ranged;
            }
            let about = |id| Intent { earlier: Some(id), ..Intent::default() };
            let meant = match &request {
                Application::NewOrder(it) => intent(it),
                Application::Cancel(it) => about(it.orig_cl_ord_id),
                Application::Reduce(it) => about(it.orig_cl_ord_id),
                Application::Replace(it) => about(it.orig_cl_ord_id),
                _ => Intent::default(),
            };
            self.intents.note(&self.name, ClOrdId(self.requests.last), meant);
            self.client.submit(&self.marked(request))?;
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        let mut new = Vec::new();
        let mut standing = None;
        let settlements = self.client.settlements();
        let times = self.client.receive_times();
        self.client.poll(&mut |event| match event {
            Event::Report(it) => {
                let settled = settlement_words(settlements.of(&it));
                let received = received_words(times.of(&it));
                new.push((it.number, format!("{:?} {:?}{settled}{received}", it.stamp, it.body)));
            }
            Event::RolledBack { surviving, .. } if self.expects_rollback => {
                standing = Some(surviving.number.0 as usize);
            }
            Event::HistoryLost { .. } | Event::RolledBack { .. } => {
                self.complaint.get_or_insert_with(|| format!("was told {event:?}"));
            }
            _ => {}
        })?;
        // The SDK queues notices apart from the other reports.
        while let Some(it) = self.client.take_notice() {
            let mut content = format!("{:?} {:?}", it.stamp, it.body);
            content += &settlement_words(it.settlement);
            if let (NoticeBody::Transfer(report), Some(custody)) = (&it.body, &self.custody) {
                lock(custody).hear(report);
            }
            self.maker.hear(&it.body);
            if let NoticeBody::Instrument(definition) = it.body {
                self.newest.insert(definition.symbol, definition);
                content += &product_words(&it.product);
            }
            let at = new.partition_point(|(number, _)| *number < it.number);
            new.insert(at, (it.number, content));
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
