//! Makes `--check`, when root runs it, read files as the user of the packaged systemd unit.
//!
//! Root can read a secret that belongs to root, and the unit cannot.

use rustix::process::{Gid, Uid, geteuid};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};
use std::io;
use std::path::Path;

/// The configuration file and the user of each systemd unit in tools/package.
const UNITS: [(&str, &str); 3] = [
    ("/etc/gavel/gavel.toml", "gavel"),
    ("/etc/gavel/gavel-directory.toml", "gavel"),
    ("/etc/gavel/fix.toml", "gavel-fix"),
];

/// If root checks the configuration of a systemd unit, switches the calling thread to that unit's
/// user permanently. Does nothing if CREDENTIALS_DIRECTORY is set, because systemd copies
/// credentials as root.
///
/// # Errors
/// If the system refuses the change.
pub fn assume(config: &Path) -> io::Result<()> {
    let config = std::path::absolute(config)?;
    let unit = UNITS.iter().find(|(path, _)| Path::new(path) == config);
    let has_copies = std::env::var_os("CREDENTIALS_DIRECTORY").is_some();
    let Some((_, user)) = unit.filter(|_| geteuid().is_root() && !has_copies) else {
        return Ok(());
    };
    let [users, groups] = ["/etc/passwd", "/etc/group"].map(std::fs::read_to_string);
    become_user(user, &users.unwrap_or_default(), &groups.unwrap_or_default())
}

/// The id of the user with this name or id.
#[must_use]
pub fn id_of(user: &str) -> Option<u32> {
    let named = || ids(user, &std::fs::read_to_string("/etc/passwd").ok()?);
    user.parse().ok().or_else(|| Some(named()?.0))
}

/// The ids of a user and of its group, from the text of /etc/passwd.
fn ids(name: &str, users: &str) -> Option<(u32, u32)> {
    let own = users.lines().find(|line| line.split(':').next() == Some(name))?;
    id(own, 2).zip(id(own, 3))
}

fn id(line: &str, field: usize) -> Option<u32> {
    line.split(':').nth(field)?.parse().ok()
}

/// Switches the calling thread to the named user. Does nothing if there is no such user.
fn become_user(name: &str, users: &str, groups: &str) -> io::Result<()> {
    let Some((user, group)) = ids(name, users) else { return Ok(()) };
    let is_member =
        |line: &&str| line.rsplit(':').take(1).any(|it| it.split(',').any(|it| it == name));
    let others = groups.lines().filter(is_member).filter_map(|line| id(line, 2));
    let user = Uid::from_raw(user);
    let group = Gid::from_raw(group);
    set_thread_groups(&others.map(Gid::from_raw).collect::<Vec<_>>())?;
    set_thread_res_gid(group, group, group)?;
    Ok(set_thread_res_uid(user, user, user)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_check_cannot_read_a_secret_that_only_root_can() {
        if !geteuid().is_root() {
            return eprintln!("SKIPPED: it needs root");
        }
        let secret = tempfile::NamedTempFile::new().unwrap();
        let reads_as = |name| {
            let read = || {
                become_user(name, "unit:x:65534:65534::/:", "logs:x:4:a,unit").unwrap();
                std::fs::read(secret.path()).is_ok()
            };
            std::thread::scope(|scope| scope.spawn(read).join().unwrap())
        };
        assert_eq!(["unit", "absent"].map(reads_as), [false, true]);
    }

    #[test]
    fn the_units_have_these_configurations_and_users() {
        let units = [
            include_str!("../../../tools/package/gavel.service"),
            include_str!("../../../tools/package/gavel-directory.service"),
            include_str!("../../../tools/package/gavel-fix.service"),
        ];
        for (unit, (config, user)) in units.into_iter().zip(UNITS) {
            assert!(
                unit.contains(config) && unit.contains(&format!("\nUser={user}\n")),
                "{config}"
            );
        }
    }
}
