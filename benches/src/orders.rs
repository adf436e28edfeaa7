//! Orders to a node: one at a time, pipelined, or at a fixed rate.

use anyhow::{Context, Result};
use gavel_client::{Client, ClientConfig, Encryption, Event, Order};
use gavel_command::pause::pause;
use gavel_lab::load::{Answer, OpenLoop, Schedule, Sessions};
use gavel_types::{
    CancelOrder, ClOrdId, OrderId, Price, Qty, SessionUuid, Side, SymbolId, TimeInForce,
};
use gavel_wire::client::Application;
use gavel_wire::server::SequencedBody;
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

const SYMBOL: SymbolId = SymbolId(1);
const TICK: i64 = 100_000;
/// Time that a session may take to be established, or an answer to come.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A session that adds orders and cancels them again, so that the book stays small.
pub struct Flow {
    client: Client,
    /// The scheduled and the actual send time of each unanswered message of an open loop.
    scheduled: VecDeque<(Instant, Instant)>,
    next: u64,
    answered: u64,
    /// If set, orders stay in the book, spread over this many levels. Otherwise each is cancelled.
    resting_levels: Option<i64>,
    /// If true, the last two of every ten messages trade with each other.
    trades: bool,
    /// If true, the client blocks until there is something to read, instead of spinning.
    sleeps: bool,
}

impl Flow {
    /// Establishes a session of the given number.
    ///
    /// # Errors
    /// If the node does not accept it.
    pub fn open(address: SocketAddr, number: u8, in_flight_max: usize) -> Result<Self> {
        Self::open_any(&[address], number, in_flight_max)
    }

    /// As [`Flow::open`], with the primary of a cluster.
    ///
    /// # Errors
    /// If none accepts it.
    pub fn open_any(addresses: &[SocketAddr], number: u8, in_flight_max: usize) -> Result<Self> {
        let first = *addresses.first().context("a node has an address")?;
        let mut config = ClientConfig::new(first, SessionUuid([number; 16]));
        config.addrs = addresses.to_vec();
        config.in_flight_max = in_flight_max;
        Self::connect(config, Encryption::Plaintext)
    }

    /// As [`Flow::open`], with all settings of the client.
    ///
    /// # Errors
    /// If no node accepts the session.
    pub fn connect(config: ClientConfig, encryption: Encryption) -> Result<Self> {
        let in_flight_max = config.in_flight_max;
        let mut client = Client::connect(config)?;
        client.set_encryption(encryption);
        let began = Instant::now();
        while !client.is_established() {
            client.poll(&mut |_| {}).context("establishing a session")?;
            anyhow::ensure!(began.elapsed() < TIMEOUT, "no session within {TIMEOUT:?}");
        }
        let scheduled = VecDeque::with_capacity(in_flight_max);
        let resting_levels = None;
        Ok(Self {
            client,
            scheduled,
            next: 0,
            answered: 0,
            resting_levels,
            trades: false,
            sleeps: false,
        })
    }

    /// Connects without a checkpoint, and reads at least `reports` reports of the session from its
    /// first. It blocks between polls. Returns the number of reports.
    ///
    /// # Errors
    /// If the connection breaks, a report is missing, or they do not come.
    pub fn fetch_history(address: SocketAddr, number: u8, reports: u64) -> Result<u64> {
        let config = ClientConfig::new(address, SessionUuid([number; 16]));
        let mut client = Client::connect(config)?;
        let mut got = 0;
        let mut lost = 0;
        let mut moved = (0, Instant::now());
        while got < reports {
            client.wait(Duration::from_millis(100))?;
            client.poll(&mut |event| match event {
                Event::Report(_) => got += 1,
                Event::HistoryLost { from, until } => lost += until.0 - from.0,
                _ => {}
            })?;
            anyhow::ensure!(lost == 0, "{lost} reports are not there any more");
            if got != moved.0 {
                moved = (got, Instant::now());
            }
            anyhow::ensure!(moved.1.elapsed() < TIMEOUT, "no report for {TIMEOUT:?}");
        }
        client.close();
        Ok(got)
    }

    /// The next message: an order that rests, or the cancel of the order before.
    fn message(&mut self) -> Application {
        let number = self.next;
        self.next += 1;
        if self.trades && number % 10 >= 8 {
            let side = if number % 2 == 1 { Side::Buy } else { Side::Sell };
            return Order::limit(ClOrdId(number + 1), SYMBOL, side, Qty(100), Price(10_001 * TICK))
                .into();
        }
        let (levels, far) = match self.resting_levels {
            Some(levels) => (levels, 1_000),
            None => (64, 0),
        };
        if number % 2 == 1 && self.resting_levels.is_none() {
            return Application::Cancel(CancelOrder {
                cl_ord_id: ClOrdId(number + 1),
                orig_cl_ord_id: ClOrdId(number),
                order_id: OrderId(0),
                symbol: SYMBOL,
                side: Side::Buy,
                reserved: [0; 3],
            });
        }
        let price = Price((10_000 - far - (number as i64 / 2) % levels) * TICK);
        Order::limit(ClOrdId(number + 1), SYMBOL, Side::Buy, Qty(100), price)
            .time_in_force(TimeInForce::Gtc)
            .into()
    }

    fn receive(&mut self) -> Result<()> {
        let answered = &mut self.answered;
        self.client.poll(&mut |event| {
            if matches!(event, Event::Report(it) if !matches!(it.body, SequencedBody::Trade(_))) {
                *answered += 1;
            }
        })?;
        Ok(())
    }

    /// Makes the client block instead of spinning, which on few CPUs would delay the nodes.
    pub fn sleep_from_now_on(&mut self) {
        self.sleeps = true;
    }

    fn rest(&mut self) -> Result<()> {
        if self.sleeps {
            self.client.wait(TIMEOUT)?;
        }
        Ok(())
    }

    /// The order address of the connected node.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        self.client.address()
    }

    /// Makes every further message an order that stays in the book, spread over `levels` levels.
    pub fn rest_from_now_on(&mut self, levels: i64) {
        self.resting_levels = Some(levels);
    }

    /// Makes a fifth of the further messages orders that trade.
    pub fn trade_from_now_on(&mut self) {
        self.trades = true;
    }

    /// Returns to alternating orders and cancels.
    pub fn cancel_from_now_on(&mut self) {
        self.resting_levels = None;
        // The next message is an order, and the one after it its cancel.
        self.next += self.next % 2;
    }

    /// Sends `count` messages, each after the answer to the one before; `record` gets the time of
    /// each (ns): from just before it is handed to the client to its report.
    ///
    /// # Errors
    /// If the connection breaks or an answer does not come.
    pub fn one_at_a_time(&mut self, count: usize, mut record: impl FnMut(u64)) -> Result<()> {
        for _ in 0..count {
            let message = self.message();
            let before = self.answered;
            let began = Instant::now();
            self.client.submit(&message)?;
            self.client.flush();
            while self.answered == before {
                self.rest()?;
                self.receive()?;
                anyhow::ensure!(began.elapsed() < TIMEOUT, "no answer within {TIMEOUT:?}");
            }
            record(began.elapsed().as_nanos() as u64);
        }
        Ok(())
    }

    /// Sends `count` messages as fast as the window lets it, and waits for all answers; returns the
    /// time from first send to last answer.
    ///
    /// # Errors
    /// If the connection breaks or answers do not come.
    pub fn pipelined(&mut self, count: u64) -> Result<Duration> {
        let began = Instant::now();
        let until = self.answered + count;
        let mut left = count;
        let mut moved = (self.answered, began);
        while self.answered < until {
            let room = (self.client.room() as u64).min(left).min(256);
            for _ in 0..room {
                let message = self.message();
                self.client.submit(&message)?;
            }
            left -= room;
            if room == 0 {
                self.rest()?;
            }
            self.receive()?;
            if self.answered != moved.0 {
                moved = (self.answered, Instant::now());
            }
            anyhow::ensure!(moved.1.elapsed() < TIMEOUT, "no answers for {TIMEOUT:?}");
        }
        Ok(began.elapsed())
    }

    /// Sends `rate` messages a second in an open loop while `go_on` is true, and then waits for all
    /// answers. `record` gets each latency (ns), which includes up to one `poll_interval`: the
    /// client sleeps between polls, so that it leaves its CPU to the nodes.
    pub fn at_rate(
        &mut self,
        (rate, poll_interval): (f64, Duration),
        mut go_on: impl FnMut() -> bool,
        mut record: impl FnMut(u64),
    ) -> Result<()> {
        let mut open = OpenLoop::new(Schedule::Rate(rate), Instant::now());
        let mut answered = |it: Answer| record((it.answered - it.due).as_nanos() as u64);
        while go_on() {
            open.step(Instant::now(), self, &mut answered)?;
            pause(poll_interval);
        }
        let began = Instant::now();
        while self.waiting() > 0 {
            self.poll(&mut answered)?;
            pause(poll_interval);
            anyhow::ensure!(began.elapsed() < TIMEOUT, "no answers within {TIMEOUT:?}");
        }
        Ok(())
    }
}

impl Sessions for Flow {
    fn submit(&mut self, due: Instant) -> Result<bool> {
        if self.client.room() == 0 {
            return Ok(false);
        }
        let message = self.message();
        self.client.submit(&message)?;
        self.scheduled.push_back((due, Instant::now()));
        Ok(true)
    }

    fn flush(&mut self) {
        self.client.flush();
    }

    fn poll(&mut self, answer: &mut impl FnMut(Answer)) -> Result<usize> {
        let before = self.answered;
        self.receive()?;
        let count = (self.answered - before) as usize;
        let answered = Instant::now();
        for _ in 0..count {
            // Apart from fills each message has one report, and they come in order.
            let (due, submitted) =
                self.scheduled.pop_front().context("more answers than messages")?;
            answer(Answer { due, submitted, answered });
        }
        Ok(count)
    }

    fn waiting(&self) -> usize {
        self.scheduled.len()
    }
}
