//! A subscriber of one channel of the feed. It may skip messages by taking a snapshot, so the judge
//! compares each message that it got, and its books.

use crate::drill::venue::site::Site;
use crate::drill::venue::statement::{Statement, difference};
use crate::drill::venue::truth::Truth;
use anyhow::{Context, Result};
use gavel_api::lock;
use gavel_client::feed::{Books, FeedEvent, SessionName, Subscriber, decode};
use gavel_types::{FeedChannel, Side};
use std::time::Duration;

pub(in crate::drill::venue) struct Listener {
    name: String,
    channel: FeedChannel,
    subscriber: Subscriber,
    /// The session that was joined last; `None` from a rollback until the next is joined.
    session: Option<SessionName>,
    /// The messages since the last quiet point, each with its session and number.
    messages: Vec<(SessionName, u64, Vec<u8>)>,
}

impl Listener {
    pub(super) fn join(site: &Site, channel: FeedChannel) -> Result<Self> {
        let config = lock(&site.cluster).feed(channel).context("the nodes have a feed")?;
        let name = format!("the {} subscriber", channel.name());
        let subscriber = Subscriber::join(config)?;
        Ok(Self { name, channel, subscriber, session: None, messages: Vec::new() })
    }

    pub(super) fn poll(&mut self) -> Result<()> {
        let polled = self.subscriber.poll(Duration::ZERO, &mut |event, _| match event {
            FeedEvent::Joined { session, .. } => self.session = Some(session),
            FeedEvent::Message { number: Some(number), bytes, .. }
            | FeedEvent::Product { number: Some(number), bytes, .. } => {
                self.messages.extend(self.session.map(|it| (it, number, bytes.to_vec())));
            }
            _ => {}
        });
        polled.with_context(|| self.name.clone())
    }

    /// Makes the subscriber count as behind until it has dropped its books and joined again.
    pub(in crate::drill::venue) fn expect_rollback(&mut self) {
        self.session = None;
    }

    /// True if the subscriber has the last message that `truth` knows, or is in a later session.
    pub(in crate::drill::venue) fn has_reached(&self, truth: &Truth) -> bool {
        let position = self.session.and(self.subscriber.position());
        position.is_some_and(|(session, next)| {
            let is_current = session == truth.feed_session(self.channel);
            truth.feed.get(&session).is_none_or(|all| is_current && next > all.len() as u64)
        })
    }

    pub(in crate::drill::venue) fn describe_lag(&self) -> String {
        let next = self.subscriber.position().map(|it| it.1);
        let why = self.subscriber.obstacle();
        format!("{} stays before message {next:?}: {}", self.name, why.unwrap_or("none comes"))
    }

    /// Describes the first message or price level that is not the log's.
    pub(in crate::drill::venue) fn difference(&mut self, truth: &Truth) -> Option<String> {
        let name = &self.name;
        let read = |bytes: &Vec<u8>| decode(self.channel, bytes);
        let logged = |session| truth.feed.get(&session).map_or(&[][..], Vec::as_slice);
        for (session, number, bytes) in self.messages.drain(..) {
            let right = logged(session).get(number as usize - 1);
            if right != Some(&bytes) {
                let told = read(&bytes);
                let right = right.and_then(read);
                return Some(format!("{name} has {number} as {told:?}, and the log as {right:?}"));
            }
        }
        let (session, next) = self.subscriber.position()?;
        let mut books = Books::default();
        for message in logged(session).iter().take(next as usize - 1).filter_map(read) {
            if let Err(why) = books.apply(&message) {
                return Some(format!("the log's feed contradicts itself: {why}"));
            }
        }
        let right = levels(&books);
        let what = difference(&levels(self.subscriber.books()), &right, right.len())?;
        Some(format!("{name} {what}"))
    }
}

/// The state of each instrument, and each of its price levels.
fn levels(books: &Books) -> Vec<Statement> {
    let mut all = Vec::new();
    for (_, instrument) in books.listed() {
        let name = instrument.name();
        all.push(Statement { subject: name.into(), content: format!("{:?}", instrument.state) });
        for side in [Side::Buy, Side::Sell] {
            all.extend(instrument.levels(side).map(|(price, level)| Statement {
                subject: format!("{name} {side:?} at {}", price.decimal()),
                content: format!("{level:?}"),
            }));
        }
    }
    all
}
