//! Files beside the log, on a real disk.

use gavel_contract::{FileName, FileStore, StoreFaultKind, file_store_conformance};
use gavel_io::faults::{Failpoints, Failure};
use gavel_io::file_store::{DataFiles, text};
use gavel_types::Index;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};
use tempfile::TempDir;

#[test]
fn data_files_pass_the_file_store_suite() {
    let mut directories = Vec::new();
    file_store_conformance::file_store(|| {
        let directory = TempDir::new().unwrap();
        // The file store must ignore the log's own files.
        std::fs::write(directory.path().join("meta"), "log").unwrap();
        let files = DataFiles::new(directory.path(), 0);
        directories.push(directory);
        files
    });
}

#[test]
fn files_are_their_owners_alone_and_another_process_finds_them() {
    let directory = TempDir::new().unwrap();
    let mut files = DataFiles::new(directory.path(), 0);
    let name = FileName::Snapshot(Index(10));
    let half = FileName::SnapshotHalf(Index(10));
    files.create(half).unwrap();
    // Write enough to trigger write-back before the sync.
    let piece: Vec<u8> = (0..1 << 20).map(|i| (i / 7) as u8).collect();
    for _ in 0..20 {
        files.append(half, &piece).unwrap();
    }
    files.sync(half).unwrap();
    files.rename(half, name).unwrap();
    files.sync_directory().unwrap();
    let path = directory.path().join(text(name));
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let mut another = DataFiles::new(directory.path(), 0);
    assert_eq!(another.list().unwrap()[0].bytes, 20 << 20);
    let mut read = vec![0; 1 << 20];
    for at in 0..20 {
        assert_eq!(another.read(name, at << 20, &mut read), Ok(1 << 20));
        assert!(read == piece, "piece {at} is as it was written");
    }
}

#[test]
fn a_bound_on_speed_holds() {
    let directory = TempDir::new().unwrap();
    let mut files = DataFiles::new(directory.path(), 1 << 20);
    files.create(FileName::Reports(1)).unwrap();
    let since = Instant::now();
    for _ in 0..5 {
        files.append(FileName::Reports(1), &[0; 32 << 10]).unwrap();
    }
    // The last append waits for the four earlier ones, 1/32 s each.
    assert!(since.elapsed() >= Duration::from_millis(124), "{:?}", since.elapsed());
}

#[test]
fn a_directory_that_is_not_there_is_named() {
    let directory = TempDir::new().unwrap();
    let gone = directory.path().join("gone");
    let mut files = DataFiles::new(&gone, 0);
    let faults = [
        files.list().unwrap_err(),
        files.create(FileName::Reports(1)).unwrap_err(),
        files.sync_directory().unwrap_err(),
    ];
    for fault in faults {
        assert_eq!(fault.kind, StoreFaultKind::Missing);
        assert!(fault.facts.contains(gone.to_str().unwrap()), "{fault}");
    }
}

/// What a snapshot's writer does.
fn write_one(files: &mut DataFiles) -> Result<(), gavel_contract::StoreFault> {
    let half = FileName::SnapshotHalf(Index(3));
    let whole = FileName::Snapshot(Index(3));
    files.create(half)?;
    for _ in 0..6 {
        files.append(half, &[7; 1 << 20])?;
    }
    files.sync(half)?;
    files.rename(half, whole)?;
    files.sync_directory()
}

/// Whichever operation fails, the error names the file and the cause, no partial file gets the
/// final name, and the next attempt succeeds.
#[test]
fn no_failure_gives_a_partial_file_its_final_name() {
    for (errno, kind) in [(libc::EIO, StoreFaultKind::Io), (libc::ENOSPC, StoreFaultKind::Full)] {
        for takes_effect in [false, true] {
            let mut failed = 0;
            loop {
                let directory = TempDir::new().unwrap();
                let mut files = DataFiles::new(directory.path(), 0);
                let failure = Failure { at: failed, errno, for_ever: false, takes_effect };
                let points = Failpoints::watch(directory.path(), Some(failure));
                let outcome = write_one(&mut files);
                if points.failed().is_none() {
                    outcome.unwrap();
                    break;
                }
                failed += 1;
                match outcome {
                    // What was to be removed was not there, or its removal was not needed.
                    Ok(()) => {}
                    Err(fault) => {
                        assert_eq!(fault.kind, kind, "{fault}");
                        let place = directory.path().to_str().unwrap();
                        assert!(fault.facts.contains(place), "{fault}");
                    }
                }
                for info in files.list().unwrap() {
                    let whole = info.name == FileName::Snapshot(Index(3));
                    assert!(
                        !whole || info.bytes == 6 << 20,
                        "{info:?} after {:?}",
                        points.failed()
                    );
                }
                write_one(&mut files).unwrap();
                assert_eq!(files.list().unwrap().len(), 1);
            }
            assert!(failed >= 10, "{failed}");
        }
    }
}

#[test]
fn a_deleted_file_of_a_store_is_missing_after_the_next_listing() {
    let directory = TempDir::new().unwrap();
    let mut files = DataFiles::new(directory.path(), 0);
    for name in [FileName::Trades(1), FileName::Reports(1)] {
        files.create(name).unwrap();
        assert_eq!(files.read(name, 0, &mut [0]), Ok(0));
        std::fs::remove_file(directory.path().join(text(name))).unwrap();
        assert!(files.list().unwrap().is_empty());
        assert_eq!(files.read(name, 0, &mut [0]).unwrap_err().kind, StoreFaultKind::Missing);
    }
}
