//! Random traces over in-memory clusters: the invariants hold, and the cluster recovers afterwards.

use gavel_raft::memory::Trace;

fn run(seeds: std::ops::Range<u64>, events: u64) {
    let mut reads = 0;
    for seed in seeds {
        let mut trace = Trace::new(seed, None);
        if let Err(violation) = trace.run(events) {
            panic!("seed {seed}: {violation}");
        }
        if let Err(why) = trace.recover() {
            panic!("seed {seed}: {why}");
        }
        reads += trace.reads_answered;
    }
    assert!(reads > 0, "some reads are answered");
}

#[test]
fn invariants_hold_in_random_traces() {
    run(0..600, 1_500);
}

#[test]
fn a_disk_of_a_joint_configuration_that_has_just_ended_counts_for_held() {
    assert_eq!(Trace::new(3_115, None).run(1_500), Ok(()));
}
