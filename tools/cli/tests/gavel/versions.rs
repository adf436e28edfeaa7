//! Data directories of every released version can be read, and give the recorded state.

use crate::{gavel_json, place};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) fn testdata() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata")
}

/// Unpacks a version's directory as `into`/data; its configuration and expectations lie beside.
fn unpack(version: &Path, into: &Path) {
    let data = into.join("data");
    fs::create_dir(&data).unwrap();
    for entry in fs::read_dir(version).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        match name.strip_suffix(".zst") {
            Some(name) => {
                let packed = fs::File::open(&path).unwrap();
                fs::write(data.join(name), zstd::decode_all(packed).unwrap()).unwrap();
            }
            None => drop(fs::copy(&path, into.join(name)).unwrap()),
        }
    }
}

#[test]
fn directories_of_every_released_version_give_the_recorded_state() {
    let mut versions = 0;
    for entry in fs::read_dir(testdata()).unwrap() {
        let version = entry.unwrap().path();
        let name = version.file_name().and_then(|name| name.to_str());
        if !name.is_some_and(|name| name.starts_with('v')) {
            continue;
        }
        versions += 1;
        let dir = place();
        let dir = dir.path();
        unpack(&version, dir);
        let expected = fs::read_to_string(dir.join("expected.json")).unwrap();
        let expected: Value = serde_json::from_str(&expected).unwrap();
        let (status, verified) = gavel_json(dir, &["data", "journal", "verify", "data"]);
        assert_eq!(status, 0, "{verified}");
        let verify = ["data", "snapshot", "verify", "data", "--config", "node.toml"];
        let (status, found) = gavel_json(dir, &verify);
        assert_eq!((status, &found["good"]), (0, &Value::Bool(true)), "{found}");
        let snapshots = found["snapshots"].as_array().unwrap();
        let indexes: Vec<&Value> = snapshots.iter().map(|snapshot| &snapshot["index"]).collect();
        assert_eq!(indexes, expected["snapshots"].as_array().unwrap().iter().collect::<Vec<_>>());
        let (_, made) =
            gavel_json(dir, &["data", "backup", "data", "backup", "--config", "node.toml"]);
        assert_eq!(
            gavel_json(dir, &["data", "restore", "backup", "restored", "--open"]).0,
            0,
            "{made}"
        );
        let (_, restored) = gavel_json(dir, &["data", "state", "restored"]);
        assert_eq!(restored["node_digest"], expected["node_digest"], "{restored}");
        let is_there = |config: &&str| dir.join(config).is_file();
        let configs: Vec<&str> =
            ["node.toml", "raised.toml"].into_iter().filter(is_there).collect();
        // From the newest snapshot, from an older one, and from the log's beginning.
        for snapshot in snapshots.iter().map(Some).chain([None]) {
            for config in &configs {
                let digest = ["data", "journal", "digest", "data", "--config", config];
                let (status, digest) = gavel_json(dir, &digest);
                assert_eq!(status, 0, "{digest}");
                for what in ["last_index", "book_digest", "node_digest"] {
                    let of = format!("{what} of {} under {config}", version.display());
                    assert_eq!(digest[what], expected[what], "{of}");
                }
            }
            if let Some(snapshot) = snapshot {
                let file = snapshot["file"].as_str().unwrap();
                fs::remove_file(dir.join("data").join(file)).unwrap();
            }
        }
    }
    assert!(versions >= 1, "there is no version to read");
}
