//! Tests that a directory recovers from a backup, and from its last surviving node.

use crate::{GAVEL, SMALL, client, folder, start, until};
use gavel_lab::Signal;
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use std::path::Path;
use std::process::Command;

fn succeeds(dir: &Path, line: &str) -> bool {
    Command::new(GAVEL).current_dir(dir).args(line.split(' ')).status().unwrap().success()
}

/// Starts a new directory cluster of the given size, in a folder where the first node already has a
/// log.
fn found(dir: &Path, nodes: u8) -> PrivateDirectory {
    let setup =
        DirectorySetup { nodes, dir: dir.into(), config: SMALL.into(), ..Default::default() };
    PrivateDirectory::start(GAVEL.as_ref(), &setup).unwrap()
}

#[test]
fn keys_and_revisions_come_back_from_a_backup_and_from_the_last_survivor() {
    let (dir, directory) = start(3);
    let mut first = client(&directory.endpoints()[..1]);
    first.put("symbol", "north").unwrap();
    first.get("symbol").unwrap();
    until("a snapshot is taken", || {
        directory.nodes[0].signal(Signal::USR1).unwrap();
        let mut files = std::fs::read_dir(dir.path().join("node-1")).unwrap().flatten();
        files.find(|file| file.path().extension().is_some_and(|ending| ending == "gvs"))
    });
    first.put("symbol", "east").unwrap();
    let before = first.get("symbol").unwrap();
    assert!(before.is_some());
    // A backup holds only what is on the node's disk, so let the disk catch up first.
    assert!(succeeds(dir.path(), "cluster verify node-1"));
    let audit = std::fs::read_to_string(dir.path().join("node-1/audit.jsonl")).unwrap();
    assert!(audit.contains("POST /admin/verify"), "a directory node audits: {audit}");
    assert!(succeeds(dir.path(), "data backup node-1 backup"));
    drop(directory);

    let restored = folder();
    let survivor = folder();
    let line = format!("data restore backup {}/node-1", restored.path().display());
    assert!(succeeds(dir.path(), &line));
    assert!(succeeds(dir.path(), "cluster alone node-1 --name private"));
    // A start with the old list of peers reaches none of them, and must not put the node back into
    // its old cluster.
    let mut command = Command::new(GAVEL);
    command.current_dir(dir.path()).args(["directory", "serve", "--config", "node-1.toml"]);
    let mut node = command.args(["--data", "node-1", "--listen", "127.0.0.1:0"]).spawn().unwrap();
    until("it has written a vote", || {
        let own = dir.path().join("node-1");
        (own.join("vote").exists() && !gavel_history::data_directory::vote_file::is_member(&own))
            .then_some(())
    });
    node.kill().and_then(|()| node.wait()).unwrap();
    std::fs::rename(dir.path().join("node-1"), survivor.path().join("node-1")).unwrap();
    for (dir, nodes) in [(restored, 3), (survivor, 1)] {
        let directory = found(dir.path(), nodes);
        let mut last = client(&directory.endpoints()[usize::from(nodes) - 1..]);
        assert_eq!(last.get("symbol").unwrap(), before);
        last.put("after", "1").unwrap();
    }
}
