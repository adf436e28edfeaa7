//! A real single node on hosts that differ in their users or their tz database.

use super::feed::FEED;
use super::{Api, configure, eventually};
use crate::support::node::run;
use crate::support::{Config, Node, NodeDir};
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::process::Command;
use std::time::SystemTime;

#[test]
fn a_group_that_may_write_to_the_archive_can_continue_it_whatever_the_nodes_umask() {
    let place = NodeDir::new(&Config::default());
    configure(&place, "[archive]\ndir = 'DIR/archive'\ndelay_s = 1");
    let archive = place.path().join("archive");
    let subfolder = archive.join("000000000");
    fs::create_dir(&archive).unwrap();
    fs::set_permissions(&archive, Permissions::from_mode(0o770)).unwrap();
    let files = || fs::read_dir(&subfolder).into_iter().flatten().map(|it| it.unwrap().path());
    for case in ["a new archive", "an archive whose files are private"] {
        let before = files().count();
        let mut command = Command::new("sh");
        command.args(["-c", "umask 077 && exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_gaveld")]);
        place.arguments(&mut command, &place.data());
        let mut node = place.start_by(command);
        Api::of(&place).ok("POST /admin/kill_switch", r#"{"scope":"venue"}"#);
        eventually("a file is archived", || files().count() > before);
        node.terminate();
        node.wait().assert(0, &[]);
        for (path, mode) in files().map(|it| (it, 0o440)).chain([(subfolder.clone(), 0o770)]) {
            assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, mode, "{case}: {path:?}");
            fs::set_permissions(&path, Permissions::from_mode(mode & 0o700)).unwrap();
        }
    }
}

/// Writes a zone with a constant offset from UTC into the node's tz database (RFC 8536, version 1).
fn install_zone(place: &NodeDir, name: &str, offset_s: i32) {
    let folder = place.path().join("zones");
    let counts = [0, 0, 0, 0, 1, 4].map(u32::to_be_bytes);
    let parts: [&[u8]; 5] =
        [b"TZif", &[0; 16], counts.as_flattened(), &offset_s.to_be_bytes(), b"\0\0LOC\0"];
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join(name), parts.concat()).unwrap();
}

fn start_with_zones(place: &NodeDir) -> (Node, Api) {
    let mut command = place.command();
    command.env("TZDIR", place.path().join("zones"));
    (place.start_by(command), Api::of(place))
}

#[test]
fn a_tz_database_that_is_installed_after_the_start_is_found() {
    let place = NodeDir::new(&Config::default());
    let (_node, api) = start_with_zones(&place);
    let add = || api.status("PATCH /admin/calendars/day", r#"{"zone":"Atlantis","ends":"17:00"}"#);
    assert_eq!(add(), 422);
    install_zone(&place, "Atlantis", 3_600);
    eventually("the zone is found", || add() == 200);
}

#[test]
fn a_check_warns_of_a_feed_in_the_hosts_own_zone() {
    let place = NodeDir::new(&Config::default());
    configure(&place, &format!("{FEED}a = []\nzone = 'localtime'"));
    install_zone(&place, "localtime", 0);
    let mut command = place.command();
    command.env("TZDIR", place.path().join("zones")).arg("--check");
    run(command).assert(0, &["another zone on each host"]);
}

#[test]
fn another_tz_database_is_a_finding_and_changes_neither_the_hours_nor_the_feeds_session() {
    let place = NodeDir::new(&Config::default());
    configure(&place, &format!("{FEED}a = []\nzone = 'Atlantis'"));
    // It is noon in the zone, so neither a turn nor a midnight comes during the test.
    let offset_s = 43_200 - (SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs() % 86_400) as i32;
    install_zone(&place, "Atlantis", offset_s);
    let session = |api: &Api| api.ok("GET /admin/feed", "")["channels"][0]["session"].take();
    let turns = |api: &Api| api.ok("GET /admin/calendars", "")["calendars"][0]["next"].take();
    let (node, api) = start_with_zones(&place);
    api.ok("PATCH /admin/calendars/day", r#"{"zone":"Atlantis","ends":"17:00"}"#);
    eventually("the feed has a session", || session(&api).is_string());
    let before = (session(&api), turns(&api));
    node.kill();

    install_zone(&place, "Atlantis", offset_s - 3_600);
    let (_node, api) = start_with_zones(&place);
    let finds = |code: &str| api.ok("GET /admin/status", "").to_string().contains(code);
    eventually("the node warns", || finds("tzdata_differs") && finds("feed_zone_differs"));
    eventually("the feed has a session", || session(&api).is_string());
    assert_eq!((session(&api), turns(&api)), before);
    api.ok("POST /admin/tzdata/adopt", "");
    assert_ne!(turns(&api), before.1);
    eventually("the warning ends", || !finds("tzdata_differs"));
}
