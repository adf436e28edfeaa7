//! How often clients log out or finish sessions, and whether they use cancel-on-disconnect.
//!
//! Inputs -> outputs: a profile's rates and random numbers -> one session's choices.
//! Not here: carrying them out (client.rs), the choice of orders (flow.rs).

use gavel_client::initiator::Initiator;
use gavel_client::{Application, ClientConfig, FirmOrders, SubmitError};
use gavel_types::{AckRule, Nanos, Random, SecurityMark, SeqNo};
use gavel_wire::frame::{
    FIRM_ORDERS_VERSION, MEMORY_VERSION, RECEIVE_TIME_VERSION, WRITTEN_VERSION,
};

/// The behaviour of all simulated clients of a run.
#[derive(Clone, Copy, Debug)]
pub struct Habits {
    /// One submission in this many is followed by Terminate and an absence; 0 for never.
    pub leaves_one_in: u64,
    /// The longest time for which a client stays away after Terminate.
    pub away_ns: u64,
    /// One submission in this many finishes the session and begins a new one; 0 for never.
    pub finishes_one_in: u64,
    /// The longest cancel-on-disconnect window, which half of the sessions ask for; 0 for none.
    pub cod_window_ms: u64,
    /// True if idle sessions expire. A client without a checkpoint then begins a new session.
    pub is_forgotten: bool,
    /// True if clients ask for instruments, and read the optional reports such as busts.
    pub reads_notices: bool,
    /// True if clients choose their rule, by [`takes_memory`] and [`asks_for_quorum`].
    pub knows_memory: bool,
    /// True if clients send mass quotes in place of their queries for market data.
    pub quotes: bool,
}

/// True of half of the clients. The others count on a disk.
#[must_use]
pub fn takes_memory(client: usize) -> bool {
    client.is_multiple_of(2)
}

/// True of half of the clients that count on a disk: they ask for the rule `quorum`.
#[must_use]
pub fn asks_for_quorum(client: usize) -> bool {
    client % 4 == 1
}

impl Habits {
    /// The session layer of a client process with these habits. It speaks the oldest schema that
    /// has what they need, so that older schemas are tested too.
    #[must_use]
    pub fn initiator(&self, client: usize, config: &ClientConfig) -> Initiator {
        let mut initiator = Initiator::new(config);
        // The checkers expect the log to have each request that a client has made.
        initiator.send_cancelled_orders();
        let accepts_memory = self.knows_memory && takes_memory(client);
        let version = if self.quotes || self.reads_notices && client.is_multiple_of(3) {
            RECEIVE_TIME_VERSION
        } else if accepts_memory {
            MEMORY_VERSION
        } else if self.reads_notices {
            FIRM_ORDERS_VERSION
        } else {
            WRITTEN_VERSION
        };
        initiator.speak_schema(version);
        if accepts_memory {
            initiator.accept_memory();
        } else if self.knows_memory && asks_for_quorum(client) {
            initiator.require_ack(AckRule::Quorum);
        } else if version == RECEIVE_TIME_VERSION {
            // The SDK of 0.5.0 asks for this, and the pinned seeds depend on each byte.
            initiator.require_ack(AckRule::Local);
        }
        initiator
    }

    /// Submits a message. A client that reads notices also uses version 4 of the schema: it marks
    /// some orders, a few of them wrongly, and turns some requests into ones for the firm's orders.
    pub fn submit(
        &self,
        session: &mut Initiator,
        message: &Application,
        utc: Nanos,
    ) -> Result<SeqNo, SubmitError> {
        match *message {
            _ if !self.reads_notices => session.submit(message, utc),
            Application::NewOrder(order) if order.cl_ord_id.0 % 4 == 0 => {
                let scale = u64::from(order.cl_ord_id.0 % 64 == 0);
                let mark = SecurityMark::from_value(scale + 1).unwrap_or_default();
                session.submit(&Application::NewOrder(order.with_mark(mark)), utc)
            }
            Application::MassAction(it) if it.cl_ord_id.0 % 4 == 0 => {
                session.cancel_firm_orders(FirmOrders::all(it.cl_ord_id.0).account(it.account))
            }
            Application::MarketData(it) if it.md_req_id.0 % 16 == 0 && it.depth > 0 => {
                session.ask_open_orders(FirmOrders::all(it.md_req_id.0).symbol(it.symbol), 0)
            }
            _ => session.submit(message, utc),
        }
    }

    /// Draws a new session's cancel-on-disconnect settings.
    pub fn draw(&self, config: &mut ClientConfig, random: &mut Random) {
        config.cod_type = 0;
        config.cod_window_ms = 0;
        if self.cod_window_ms > 0 && random.one_in(2) {
            config.cod_type = random.between(1, 3) as u8;
            config.cod_window_ms = random.below(self.cod_window_ms);
        }
    }

    /// Draws whether the client logs out now.
    pub fn leaves(&self, random: &mut Random) -> bool {
        self.leaves_one_in > 0 && random.one_in(self.leaves_one_in)
    }

    /// Draws whether the client finishes its session now.
    pub fn finishes(&self, random: &mut Random) -> bool {
        self.finishes_one_in > 0 && random.one_in(self.finishes_one_in)
    }
}
