//! Resolves the command line: expands paths, reads and validates the files that it names.
//!
//! Inputs -> outputs: the command line, the environment, files -> a checked [`Start`].
//! Not here: what configurations mean (gavel-config), the data directory (disk).

use super::args::Args;
use super::path_expansion::{COMMAND_LINE, Origin, absolute};
use super::validated_inputs::Start;
use super::{admin_credentials, config_override_files, thread_topology, xdp_config_validation};
use gavel_config::{ConfigError, Settings, parse_keys};
use gavel_history::data_directory::{DEFAULT_ARCHIVE, closed_venue_marker};
use gavel_io::xdp::Redirect;
use gavel_io::{cpu, ed25519_auth};
use std::path::{Path, PathBuf};

/// Reads what the command line names, and checks it.
pub(crate) fn prepare(args: Args, mut notes: Vec<String>) -> Result<Start, ConfigError> {
    let (file, text) = configuration(&args, &mut notes)?;
    let mut settings = Settings::parse(&file, &text)?;
    let key = |name: &'static str| Origin::key(name, (&file, &text));
    settings.data_dir = absolute(&match &args.data {
        Some(data) => Origin::flag("--data").path(data, &mut notes)?,
        None => key("node.data_dir").path(&settings.data_dir, &mut notes)?,
    });
    let flags = apply_flags(&args, &mut settings)?;
    place_archive(&args, &mut settings, &key("archive.dir"), &mut notes)?;
    config_override_files::follow_site_switch(&mut settings);
    closed_venue_marker::follow(&mut settings)
        .map_err(|why| key("cluster.matching_rules_max").refuse("is too low", &why))?;
    let rehearsal = config_override_files::confine_rehearsal(&mut settings);
    let keys = match &settings.keys {
        None => Vec::new(),
        Some(written) => {
            let origin = key("sessions.keys");
            let path = origin.path(written, &mut notes)?;
            let text = origin.text(&path)?;
            let keys = parse_keys(&path.display().to_string(), &text, ed25519_auth::is_public_key)?;
            // An empty key file is an error only at a single node's first start. In any other case
            // the reference data may have keys.
            let is_new =
                std::fs::read_dir(&settings.data_dir).map_or(true, |mut it| it.next().is_none());
            if keys.is_empty() && is_new && settings.cluster.is_none() {
                let what = format!(
                    "names {}, where there is no key, so no client could open a session",
                    path.display()
                );
                let fix = "Add a [[key]], or leave sessions.keys empty to turn authentication off";
                return Err(origin.refuse(&what, fix));
            }
            settings.keys = Some(path);
            keys
        }
    };
    if let Some(cluster) = &mut settings.cluster {
        cluster.key = absolute(&key("cluster.key").path(&cluster.key, &mut notes)?);
    }
    check_zone(&settings, &key("feed.zone"))?;
    let origin = match &args.topology {
        Some(_) => Origin::flag("--topology"),
        None => key("node.topology"),
    };
    let topology = thread_topology::load(&origin, &settings, &mut notes)?;
    let trace = args.trace.as_ref().map(|written| trace_path(written, &mut notes)).transpose()?;
    settings.transport.loader = key("xdp.loader").path(&settings.transport.loader, &mut notes)?;
    let cpus = cpu::allowed_cpus();
    let Args { ready_file, quiet, require_tuning, skip_tuning, mut trusted_user, .. } = args;
    trusted_user.extend([0, rustix::process::geteuid().as_raw()]);
    Ok(Start {
        admin: admin_credentials::load(&settings.admin, (&file, &text))?
            .with_token_dir(args.token_dir.as_deref())?,
        identity: std::sync::Arc::default(),
        lost_controls: std::sync::Arc::default(),
        redirects: xdp_config_validation::redirects(&settings, Some(&topology), (&file, &text))?,
        config_file: args.config.map(|_| absolute(Path::new(&file))),
        flags,
        rehearsal,
        settings,
        text,
        keys,
        trusted_users: trusted_user,
        topology,
        cpus,
        ready_file,
        trace,
        quiet,
        require_tuning,
        skip_tuning,
        notes,
    })
}

/// The XDP loader's socket path, and the addresses whose traffic goes through AF_XDP. The loader
/// reads nothing else that the configuration names: it has neither the node's CPUs, nor its
/// environment, nor its credentials.
pub(crate) fn prepare_loader(args: &Args) -> Result<(PathBuf, Vec<Redirect>), ConfigError> {
    let notes = &mut Vec::new();
    let (file, text) = configuration(args, notes)?;
    let mut settings = Settings::parse(&file, &text)?;
    apply_flags(args, &mut settings)?;
    let path = Origin::key("xdp.loader", (&file, &text)).path(&settings.transport.loader, notes)?;
    Ok((path, xdp_config_validation::redirects(&settings, None, (&file, &text))?))
}

/// The name and the text of the configuration file.
fn configuration(args: &Args, notes: &mut Vec<String>) -> Result<(String, String), ConfigError> {
    let Some(written) = &args.config else { return Ok((COMMAND_LINE.to_owned(), String::new())) };
    let origin = Origin::flag("--config");
    let path = origin.path(written, notes)?;
    Ok((path.display().to_string(), origin.text(&path)?))
}

/// Expands the archive's folder. A node that serves other hosts gets one if none is named: in its
/// data directory, the only place that it is sure to be able to write.
fn place_archive(
    args: &Args,
    settings: &mut Settings,
    origin: &Origin<'_>,
    notes: &mut Vec<String>,
) -> Result<(), ConfigError> {
    if let Some(archive) = &mut settings.archive {
        archive.dir = absolute(&origin.path(&archive.dir, notes)?);
    } else if let Some(written) = &args.default_archive {
        let dir = Origin::flag("--default-archive").path(written, notes)?;
        settings.archive_by_default(absolute(&dir));
    } else if settings.serves_beyond_loopback() {
        settings.archive_by_default(settings.data_dir.join(DEFAULT_ARCHIVE));
    }
    Ok(())
}

fn check_zone(settings: &Settings, origin: &Origin<'_>) -> Result<(), ConfigError> {
    let Some(feed) = &settings.feed else { return Ok(()) };
    let day = gavel_venue::feed_day(&feed.zone, gavel_types::Nanos(0));
    day.map(drop).map_err(|invalid| origin.refuse(&invalid.what, &invalid.fix))
}

fn trace_path(written: &Path, notes: &mut Vec<String>) -> Result<PathBuf, ConfigError> {
    let path = Origin::flag("--trace").path(written, notes)?;
    if !absolute(&path).parent().is_some_and(Path::is_dir) {
        let what = format!("names {}, and there is no such folder", path.display());
        return Err(Origin::flag("--trace").refuse(&what, "Make the folder first"));
    }
    Ok(path)
}

/// Lets flags override the configuration. Returns the overridden keys with their new values.
fn apply_flags(
    args: &Args,
    settings: &mut Settings,
) -> Result<Vec<(&'static str, String)>, ConfigError> {
    let mut flags = Vec::new();
    if args.data.is_some() {
        flags.push(("node.data_dir", settings.data_dir.display().to_string()));
    }
    if let Some(listen) = args.listen {
        settings.listen = listen;
        flags.push(("orders.listen", listen.to_string()));
    }
    if let Some(text) = &args.admin {
        let refuse = |fix| Origin::flag("--admin").refuse(&format!("is {text:?}"), fix);
        settings.admin.listen = text.parse().map_err(refuse)?;
        flags.push(("admin.listen", text.clone()));
    }
    if let Some(name) = &args.topology {
        settings.topology.clone_from(name);
        flags.push(("node.topology", name.clone()));
    }
    Ok(flags)
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[test]
    fn a_node_that_serves_other_hosts_has_an_archive_unless_it_is_off_or_a_rehearsal() {
        let place = tempfile::tempdir().unwrap();
        let config = place.path().join("gavel.toml");
        let folder = |dir: &str, flags: &str| {
            let text = format!("[node]\ndata_dir = {:?}\n[archive]\ndir = {dir:?}", place.path());
            std::fs::write(&config, text).unwrap();
            let line = ["gaveld", "--config", config.to_str().unwrap()];
            let args = Args::parse_from(line.into_iter().chain(flags.split_whitespace()));
            prepare(args, Vec::new()).unwrap().settings.archive.map(|archive| archive.dir)
        };
        let beyond = "--listen 192.0.2.1:9010";
        let packaged = "--default-archive /packaged";
        assert_eq!(folder("", ""), None);
        assert_eq!(folder("", beyond), Some(place.path().join("archive")));
        assert_eq!(folder("", packaged), Some("/packaged".into()));
        for flags in [beyond, packaged] {
            assert_eq!(folder("/named", flags), Some("/named".into()));
            assert_eq!(folder("off", flags), None);
        }
        std::fs::write(place.path().join(gavel_history::data_directory::REHEARSAL), "").unwrap();
        assert_eq!([folder("", beyond), folder("", packaged)], [None, None]);
    }
}
