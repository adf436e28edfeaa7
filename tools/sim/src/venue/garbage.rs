//! Tests corrupted frames from authenticated peers. The only guarantee then is that no node panics:
//! it drops the frame, or exits with a message.

use super::PROFILES;
use super::world::{MS, World};
use crate::shared::outcome::Setup;

/// The default number of seeds. `GAVEL_SEEDS` overrides it.
const SEEDS: u64 = 20;

#[test]
fn no_frame_of_a_peer_makes_a_member_panic() {
    let seeds = std::env::var("GAVEL_SEEDS").map_or(SEEDS, |seeds| seeds.parse().unwrap());
    let panics = |seed: &u64| {
        let mut world = World::new(&Setup { seed: *seed, ..Setup::default() }, &PROFILES[0], None);
        world.is_checked = false;
        let run = std::panic::AssertUnwindSafe(|| {
            while world.elapsed_ns() < 10_000 * MS {
                let has_served = world.submitted > 0 || seed.is_multiple_of(8);
                world.setting.wires.garble(if has_served { 4 << (seed % 6) } else { 0 });
                // Violations are expected here, and ignored.
                let _ = world.round();
            }
        });
        std::panic::catch_unwind(run).is_err()
    };
    assert_eq!((1..=seeds).filter(panics).collect::<Vec<_>>(), [0; 0]);
}
