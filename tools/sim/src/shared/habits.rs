//! How often clients log out or finish sessions, and whether they use cancel-on-disconnect.
//!
//! Inputs -> outputs: a profile's rates and random numbers -> one session's choices.
//! Not here: carrying them out (client.rs), the choice of orders (flow.rs).

use gavel_client::ClientConfig;
use gavel_client::initiator::Initiator;
use gavel_types::Random;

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
}

impl Habits {
    /// The session layer of a client process with these habits.
    #[must_use]
    pub fn initiator(&self, config: &ClientConfig) -> Initiator {
        let mut initiator = Initiator::new(config);
        if self.reads_notices {
            initiator.read_notices();
        }
        initiator
    }

    /// Draws a new session's cancel-on-disconnect settings.
    pub fn draw(&self, config: &mut ClientConfig, random: &mut Random) {
        (config.cod_type, config.cod_window_ms) = (0, 0);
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
