//! The venue's clients: firms that trade, their drop copies, and subscribers of the feed. Each
//! keeps what it is told, for the judge.

mod binary;
mod cpp;
mod fix;
mod fix_prices;
mod market_maker;
mod process;
mod python;
mod requests;
mod subscriber;

use super::site::{CPP_FIRM, CUSTODIAN, FIRMS, PYTHON_FIRM, Site};
use super::statement::Statement;
use crate::pause::pause;
use anyhow::{Context, Result, bail};
use fix_prices::Prices;
use gavel_types::{FeedChannel, Random};
use std::time::{Duration, Instant};
use subscriber::Listener;

/// The most requests of a session that wait for their answers.
const IN_FLIGHT_MAX: usize = 64;
/// The pause between two polls of all parties.
const POLL: Duration = Duration::from_millis(2);
/// What is still missing after all sessions have heard nothing for this long counts as lost.
pub(super) const SILENCE_MAX: Duration = Duration::from_secs(20);

/// What a session awaits after [`Session::expect_rollback`].
const ROLLBACK_NEWS: &str = "the news of the rollback";

/// A firm's session, in any protocol.
pub(super) trait Session {
    /// The name under which the log's statements for this session are found.
    fn name(&self) -> &str;

    /// Takes one random action, which is usually to send a request.
    fn act(&mut self) -> Result<()>;

    /// Connects, reads and writes, without waiting.
    fn poll(&mut self) -> Result<()>;

    /// What the session waits for before it can trade, if anything.
    fn awaits(&self) -> Option<&'static str>;

    /// Makes the session wait until the venue tells it of a rollback. According to the log, its
    /// first `standing` statements have survived.
    fn expect_rollback(&mut self, standing: usize);

    fn told(&self) -> &[Statement];

    /// The number of requests that wait for their answers.
    fn unanswered(&self) -> usize;

    /// The first fault that the session has noticed by itself.
    fn complaint(&self) -> Option<&str>;

    /// The market data that the session subscribes to.
    fn prices(&self) -> Option<&Prices> {
        None
    }

    /// How often the session's sequence numbers were reset.
    fn resets(&self) -> usize {
        0
    }
}

pub(super) struct Parties {
    pub(super) sessions: Vec<Box<dyn Session>>,
    pub(super) subscribers: Vec<Listener>,
    pub(super) has_python: bool,
    pub(super) has_cpp: bool,
}

impl Parties {
    /// Connects all parties, and waits for the sessions. A drop copy that came late would begin
    /// with the current trading day, and not with the first report.
    pub(super) fn connect(site: &Site, random: &mut Random) -> Result<Self> {
        // These take seconds, in which no session would send its heartbeats.
        let python = python::command()?;
        let cpp = cpp::command(&site.dir)?;
        let has_python = python.is_some();
        let has_cpp = cpp.is_some();
        let mut sessions: Vec<Box<dyn Session>> = Vec::new();
        for (firm, _) in FIRMS {
            sessions.push(Box::new(binary::Firm::connect(site, firm, random.split())?));
            for is_copy in [false, true] {
                sessions.push(Box::new(fix::Firm::new(site, firm, is_copy, random.split())));
            }
        }
        for (firm, command) in [(PYTHON_FIRM, python), (CPP_FIRM, cpp)] {
            let random = random.split();
            if let Some(command) = command {
                sessions.push(Box::new(process::Firm::start(site, firm, command, random)?));
            }
        }
        let subscribers = FeedChannel::BOTH.into_iter().map(|it| Listener::join(site, it));
        let subscribers = subscribers.collect::<Result<_>>()?;
        let mut parties = Self { sessions, subscribers, has_python, has_cpp };
        parties.settle()?;
        Ok(parties)
    }

    /// Connects the custodian, unless it has its session.
    pub(super) fn admit_custodian(&mut self, site: &Site, random: Random) -> Result<()> {
        self.sessions.push(Box::new(binary::Firm::connect(site, CUSTODIAN, random)?));
        Ok(())
    }

    /// Waits until each session can trade and has its answers. Fails if one cannot trade.
    pub(super) fn settle(&mut self) -> Result<()> {
        self.listen_until(|all| {
            all.sessions.iter().all(|it| it.awaits().is_none() && it.unanswered() == 0)
        })?;
        for session in &self.sessions {
            if let Some(what) = session.awaits() {
                bail!("{} waits in vain for {what}", session.name());
            }
        }
        Ok(())
    }

    /// Lets each session act up to `rate` times a second.
    pub(super) fn trade_while(&mut self, rate: u32, goes_on: impl Fn() -> bool) -> Result<()> {
        let mut due = Instant::now();
        while goes_on() {
            if Instant::now() >= due {
                due += Duration::from_secs(1) / rate;
                for it in self.sessions.iter_mut().filter(|it| it.unanswered() < IN_FLIGHT_MAX) {
                    it.act().with_context(|| it.name().to_owned())?;
                }
            }
            self.poll()?;
        }
        Ok(())
    }

    /// Polls until `is_done`, or until no session has been told anything for [`SILENCE_MAX`].
    pub(super) fn listen_until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        let mut heard = Instant::now();
        let mut count = 0;
        while !is_done(self) && heard.elapsed() < SILENCE_MAX {
            self.poll()?;
            let now: usize = self.sessions.iter().map(|it| it.told().len()).sum();
            if now > count {
                heard = Instant::now();
                count = now;
            }
        }
        Ok(())
    }

    fn poll(&mut self) -> Result<()> {
        for session in &mut self.sessions {
            session.poll().with_context(|| session.name().to_owned())?;
        }
        self.subscribers.iter_mut().try_for_each(Listener::poll)?;
        pause(POLL);
        Ok(())
    }
}
