//! A real single node on hosts that differ in their users or their tz database.

use super::{Api, configure, eventually};
use crate::support::{Config, Place};
use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::process::Command;

#[test]
fn a_group_that_may_write_to_the_archive_can_continue_it_whatever_the_nodes_umask() {
    let place = Place::new(&Config::default());
    configure(&place, "[archive]\ndir = 'DIR/archive'\ndelay_s = 1");
    let archive = place.path().join("archive");
    let subfolder = archive.join("000000000");
    fs::create_dir(&archive).unwrap();
    fs::set_permissions(&archive, Permissions::from_mode(0o770)).unwrap();
    let files = || fs::read_dir(&subfolder).into_iter().flatten().map(|it| it.unwrap().path());
    for case in ["a new archive", "an archive whose files are private"] {
        let (before, mut command) = (files().count(), Command::new("sh"));
        command.args(["-c", "umask 077 && exec \"$0\" \"$@\"", env!("CARGO_BIN_EXE_gaveld")]);
        place.arguments(&mut command, &place.data());
        let node = place.start_by(command);
        Api::of(&place).ok("POST /admin/kill_switch", r#"{"scope":"venue"}"#);
        eventually("a file is archived", || files().count() > before);
        node.stop();
        for (path, mode) in files().map(|it| (it, 0o440)).chain([(subfolder.clone(), 0o770)]) {
            assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, mode, "{case}: {path:?}");
            fs::set_permissions(&path, Permissions::from_mode(mode & 0o700)).unwrap();
        }
    }
}
