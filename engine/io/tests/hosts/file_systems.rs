//! The log store on file systems that differ from ext4 on a common disk. Each is made in a small
//! file and mounted in a namespace of a thread's own, which takes root and the tools that make it;
//! without them a test says SKIPPED.

use gavel_contract::{BufferId, LogDone, LogReader, LogStore, LogWrite, SegmentNo, StoreFaultKind};
use gavel_io::storage::{DurableMode, FileLogStore, Keeps, LogDirectory, StoreOptions};
use std::assert_matches;
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const PAGE: usize = 4096;
const SEGMENT_BYTES: u64 = 64 * PAGE as u64;

const XFS: &str =
    "truncate -s 320M \"$1.img\" && mkfs.xfs -q \"$1.img\" && mount -o loop \"$1.img\" \"$1\"";
const BTRFS: &str = "truncate -s 160M \"$1.img\" && mkfs.btrfs -q -m single \"$1.img\" && mount -o loop \"$1.img\" \"$1\"";
const JOURNALLED: &str = "truncate -s 32M \"$1.img\" && mkfs.ext4 -q \"$1.img\" && \
                          mount -o loop,data=journal \"$1.img\" \"$1\"";
/// XFS on a loop device with 16 KiB sectors. The device is detached when it is unmounted.
const WIDE_SECTORS: &str = "truncate -s 600M \"$1.img\" && \
    disk=$(losetup --find --show --sector-size 16384 \"$1.img\") && \
    { mkfs.xfs -q -b size=16384 -s size=16384 \"$disk\" && mount \"$disk\" \"$1\"; status=$?; \
      losetup --detach \"$disk\"; exit $status; }";

/// Runs `check` on a disk that only a thread of its own and its children see.
fn on(script: &str, check: impl Fn(&Path) + Sync) {
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let place = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
            let disk = place.path().join("disk");
            std::fs::create_dir(&disk).unwrap();
            // SAFETY: changes which mounts this thread sees, and nothing of ours.
            let is_alone = unsafe { libc::unshare(libc::CLONE_NEWNS) } == 0;
            let script = format!("mount --make-rprivate / && {script}");
            let mut mount = Command::new("sh");
            mount.args(["-c", &script, "sh"]).arg(&disk);
            if !is_alone || !mount.status().unwrap().success() {
                println!("SKIPPED: this user, host or kernel does not make this disk: {script}");
                return;
            }
            check(&disk);
            // If this fails, the mount vanishes with the thread's namespace.
            let _ = Command::new("umount").arg("--lazy").arg(&disk).status();
        });
    });
}

fn open(place: &Path) -> (FileLogStore, u64) {
    let mut directory = LogDirectory::open(place).unwrap();
    let incarnation = directory.next_incarnation().unwrap();
    (directory.store(&StoreOptions::new(1, 16 * PAGE, SEGMENT_BYTES)).unwrap(), incarnation)
}

fn wait(store: &mut FileLogStore) -> LogDone {
    let since = Instant::now();
    loop {
        if let Some(done) = store.poll() {
            return done;
        }
        assert!(since.elapsed() < Duration::from_secs(30), "the store hangs");
        std::thread::yield_now();
    }
}

fn prepare(store: &mut FileLogStore, segment: u64) -> LogDone {
    store.prepare(SegmentNo(segment), SegmentNo(0));
    wait(store)
}

fn write(segment: u64, page: usize) -> LogWrite {
    let segment = SegmentNo(segment);
    LogWrite { buffer: BufferId(0), len_bytes: PAGE, segment, offset_bytes: (page * PAGE) as u64 }
}

/// Fills the disk.
fn fill(disk: &Path) {
    let mut ballast = std::fs::File::create(disk.join("ballast")).unwrap();
    for size in [1 << 20, 64 << 10, PAGE] {
        while ballast.write_all(&vec![1; size]).is_ok() {}
    }
    // The sync may fail for lack of space too.
    let _ = ballast.sync_all();
}

/// Both segments can be written to their ends, and are read back as they were written.
fn write_all(store: &mut FileLogStore, place: &Path, stamp: u8) {
    let mut reader = gavel_io::storage::TailingReader::new(place).unwrap();
    for segment in 1..=2 {
        for page in 0..SEGMENT_BYTES as usize / PAGE {
            store.buffer(BufferId(0)).fill(stamp + page as u8);
            store.submit(write(segment, page));
            assert_eq!(wait(store), LogDone::Written(write(segment, page)));
            let mut read = [0; PAGE];
            let at = (page * PAGE) as u64;
            assert_eq!(reader.read(SegmentNo(segment), at, &mut read), Ok(PAGE));
            assert_eq!(read, [stamp + page as u8; PAGE], "{segment} {page}");
        }
    }
}

fn two_segments(place: &Path) -> FileLogStore {
    let (mut store, _) = open(place);
    for segment in 1..=2 {
        assert_eq!(prepare(&mut store, segment), LogDone::Prepared(SegmentNo(segment)));
    }
    store
}

#[test]
fn units_that_are_smaller_than_a_sector_go_through_the_page_cache() {
    for (disk, why) in [(WIDE_SECTORS, "sectors of 16384 bytes"), (JOURNALLED, "no direct writes")]
    {
        on(disk, |disk| {
            let place = disk.join("log");
            for start in 1..=2 {
                let mut store = two_segments(&place);
                assert_eq!((store.direct(), store.mode()), (false, DurableMode::Thread));
                assert!(store.notes().iter().any(|n| n.contains(why)), "{:?}", store.notes());
                write_all(&mut store, &place, start);
            }
        });
    }
}

#[test]
fn segments_on_btrfs_are_written_in_place_also_those_that_were_made_otherwise() {
    on(BTRFS, |disk| {
        let place = disk.join("log");
        let mut store = two_segments(&place);
        assert!(store.direct(), "{:?}", store.notes());
        write_all(&mut store, &place, 1);
        drop(store);
        // Recreate the segments as copy-on-write files, as a copy or an older build would.
        for segment in 1..=2 {
            let path = place.join(format!("wal-{segment:016x}.seg"));
            let bytes = std::fs::read(&path).unwrap();
            std::fs::remove_file(&path).unwrap();
            std::fs::write(&path, bytes).unwrap();
        }
        let mut store = two_segments(&place);
        assert!(store.direct(), "{:?}", store.notes());
        let found = std::fs::read(place.join("wal-0000000000000002.seg")).unwrap();
        assert_eq!((found[0], found[PAGE], found.len()), (1, 2, SEGMENT_BYTES as usize));
        fill(disk);
        let LogDone::PrepareFailed(_, why) = prepare(&mut store, 3) else {
            panic!("there is room")
        };
        assert_eq!(why.kind, StoreFaultKind::Full);
        write_all(&mut store, &place, 2);
    });
}

#[test]
fn a_segment_that_shares_its_blocks_with_a_copy_has_its_own_after_a_start() {
    on(XFS, |disk| {
        let place = disk.join("log");
        drop(two_segments(&place));
        let copy = |to| {
            let mut copy = Command::new("cp");
            copy.args(["--archive", "--reflink=always"]).args([&place, &disk.join(to)]);
            assert!(copy.status().unwrap().success());
        };
        copy("copy");
        let mut store = two_segments(&place);
        fill(disk);
        write_all(&mut store, &place, 3);
        // A copy made after the start shares the blocks again: writes fail until space is freed.
        std::fs::remove_file(disk.join("ballast")).unwrap();
        copy("another");
        fill(disk);
        store.submit(write(1, 0));
        assert_eq!(wait(&mut store), LogDone::NoRoom(write(1, 0)));
        std::fs::remove_file(disk.join("ballast")).unwrap();
        store.submit(write(1, 0));
        assert_eq!(wait(&mut store), LogDone::Written(write(1, 0)));
    });
}

#[test]
fn a_disk_in_memory_is_told_from_one_that_keeps_what_is_synced() {
    let volatile = "mkdir \"$1.l\" \"$1.u\" \"$1.w\" && mount -t overlay overlay \"$1\" -o \
                    \"volatile,lowerdir=$1.l,upperdir=$1.u,workdir=$1.w\"";
    let on_tmpfs = "mkdir \"$1.m\" && mount -t tmpfs tmpfs \"$1.m\" && truncate -s 8M \"$1.m/img\" \
                    && mkfs.ext4 -q \"$1.m/img\" && mount -o loop \"$1.m/img\" \"$1\"";
    for (disk, why) in [
        ("mount -t tmpfs tmpfs \"$1\"", "is a tmpfs"),
        ("mount -t ramfs ramfs \"$1\"", "is a ramfs"),
        (volatile, "volatile"),
        (on_tmpfs, "is a tmpfs"),
    ] {
        on(disk, |disk| {
            let medium = LogDirectory::open(&disk.join("log")).unwrap().medium();
            let Keeps::UntilRestart(said) = medium.keeps else { panic!("{why}: {medium:?}") };
            assert!(said.contains(why), "{said}");
        });
    }
    let weak = "truncate -s 8M \"$1.img\" && mkfs.ext4 -q \"$1.img\" && \
                mount -o loop,nobarrier \"$1.img\" \"$1\"";
    on(weak, |disk| {
        let medium = LogDirectory::open(&disk.join("log")).unwrap().medium();
        assert_matches!(medium.keeps, Keeps::UntilCrash(_), "{medium:?}");
    });
}
