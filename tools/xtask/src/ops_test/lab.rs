//! The hosts, packages and inventory of `ops-test` and `server-test`, and the ways to run a
//! playbook on them.

use crate::ansible::Ansible;
use crate::hosts::{Hosts, address, output};
use crate::workspace::Workspace;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::Write;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// The hosts of the inventory `three-nodes`.
pub(crate) const NODES: RangeInclusive<u8> = 1..=3;
pub(crate) const CONFIRM: &str = "-e gavel_confirm=three-nodes";
/// The client's program in the inventory: that of the package from which its key dates.
const CLIENT: &str = "client/usr/bin/gavel";
/// Creates fake /proc and /sys files for tuning, because the hosts share this machine's kernel.
pub(crate) const MADE_UP_KERNEL: &str = "mkdir /srv/kernel && cd /srv/kernel &&
    mkdir -p proc/sys/vm sys/devices/system/cpu &&
    echo skew_tick=1 rcupdate.rcu_normal_after_boot=1 >proc/cmdline &&
    echo 60 >proc/sys/vm/swappiness && cp /sys/devices/system/cpu/online sys/devices/system/cpu";

/// Lines appended to `gavel_node_config`, the last variable of each example inventory. Frequent
/// snapshots keep the tenth restart as short as the first, and small segments are soon reused.
const SMALL_NODES: &str = "      book: { orders_max: 65536, pages_max: 4096, symbols_max: 16 }
      journal: { segment_mib: 4 }
      snapshots: { every_records: 20000 }\n";

pub(crate) struct Lab {
    pub(crate) hosts: Hosts,
    pub(crate) is_short: bool,
    pub(crate) host_count: u8,
    pub(crate) old: Package,
    pub(crate) new: Package,
    /// The inventory's folder, with its secrets and artifacts.
    pub(crate) inventory: PathBuf,
    pub(crate) log: PathBuf,
    ansible: Ansible,
    /// The folder of the newer package's programs, for the controller.
    pub(crate) binaries: PathBuf,
}

/// The flags that choose the package to test.
#[derive(Debug, clap::Args)]
pub(crate) struct PackageArgs {
    /// Package the programs in this folder instead of making a release build.
    #[arg(long, value_name = "DIR")]
    binaries: Option<PathBuf>,
    /// Test this package instead of making one.
    #[arg(long, value_name = "DEB", conflicts_with = "binaries")]
    package: Option<PathBuf>,
}

#[derive(Clone)]
pub(crate) struct Package {
    pub(crate) path: PathBuf,
    pub(crate) version: String,
}

/// What a playbook printed, and the longest time that an order waited meanwhile.
pub(crate) struct Watched {
    pub(crate) printed: String,
    pub(crate) outage_ms: f64,
}

impl Package {
    fn at(path: &Path) -> Result<Self> {
        let version = output(Command::new("dpkg-deb").arg("--field").arg(path).arg("Version"))?;
        Ok(Self { path: path.canonicalize()?, version: version.trim().to_owned() })
    }

    fn extract(&self, folder: &Path) -> Result<()> {
        output(Command::new("dpkg-deb").arg("--extract").arg(&self.path).arg(folder)).map(drop)
    }

    /// Whether its order port serves TLS, which came with this script.
    pub(crate) fn has_tls(&self) -> Result<bool> {
        let files = output(Command::new("dpkg-deb").arg("--contents").arg(&self.path))?;
        Ok(files.contains("usr/lib/gavel/set-up"))
    }

    fn build(binaries: Option<&Path>, out: &Path, version: Option<&str>) -> Result<Self> {
        let mut xtask = Command::new(std::env::current_exe()?);
        xtask.args(["package", "--json", "--out"]).arg(out).stderr(Stdio::inherit());
        if let Some(binaries) = binaries {
            xtask.arg("--binaries").arg(binaries);
        }
        xtask.args(version.map(|version| format!("--version={version}")));
        let made: Value = serde_json::from_str(&output(&mut xtask)?)?;
        Self::at(Path::new(made["deb"].as_str().context("no package was made")?))
    }
}

impl Lab {
    /// A lab for one host and one package, with its files in `folder`.
    pub(crate) fn new(
        workspace: &Workspace,
        hosts: Hosts,
        folder: &Path,
        args: &PackageArgs,
    ) -> Result<Self> {
        fs::create_dir_all(folder)?;
        let new = match &args.package {
            Some(path) => Package::at(path)?,
            None => Package::build(args.binaries.as_deref(), &folder.join("new"), None)?,
        };
        new.extract(folder)?;
        let binaries = folder.join("usr/bin");
        let log = folder.join("ansible.log");
        File::create(&log)?;
        let inventory = hosts.folder.join("inventory");
        let ansible = Ansible::install(workspace)?;
        let old = new.clone();
        Ok(Self {
            hosts,
            is_short: false,
            host_count: 1,
            old,
            new,
            inventory,
            log,
            ansible,
            binaries,
        })
    }

    /// Chooses the package to upgrade from: this one, or today's programs under a lower version.
    pub(crate) fn upgrade_from(&mut self, package: Option<&Path>, folder: &Path) -> Result<()> {
        self.old = match package {
            Some(path) => Package::at(path)?,
            None => Package::build(Some(&self.binaries), &folder.join("old"), Some("0.0.0"))?,
        };
        let version = &self.new.version;
        ensure!(self.old.version != *version, "both packages have the version {version}");
        Ok(())
    }

    pub(crate) fn set_up(&self) -> Result<()> {
        self.set_up_for("three-nodes", &self.old)
    }

    /// Fresh hosts, a copy of an example inventory, and its secrets.
    pub(crate) fn set_up_for(&self, example: &str, package: &Package) -> Result<()> {
        let count = self.host_count;
        self.hosts.down()?;
        self.hosts.up(count)?;
        (1..=count).try_for_each(|host| self.hosts.ssh(host, MADE_UP_KERNEL).map(drop))?;
        let mut variables = json!({
            "ansible_user": "deploy",
            "gavel_timeout_s": 300,
            "gavel_tuning_root": "/srv/kernel",
            "gavel_time_sync_set_clock": false,
            "gavel_monitoring_alertmanager": "none",
        });
        if self.is_short {
            variables["gavel_monitoring_enabled"] = false.into();
        } else {
            variables["gavel_time_sync_sources"] = json!([format!("server {} iburst", address(1))]);
            let sources = ["local stratum 8", "allow all"];
            let server = json!({"gavel_time_sync_sources": sources, "gavel_time_sync_wait_s": 0});
            self.write("host_vars/host1.json", &server)?;
        }
        self.write("group_vars/all/lab.json", &variables)?;
        let example = self.ansible.playbooks.join("inventories").join(example);
        let text = fs::read_to_string(example.join("hosts.yml"))?;
        fs::write(self.inventory.join("hosts.yml"), text + SMALL_NODES)?;
        self.select(package)?;
        self.play("secrets.yml")?;
        self.add_client_key(2, package)
    }

    /// Writes a file of the inventory.
    pub(crate) fn write(&self, name: &str, content: &Value) -> Result<()> {
        let path = self.inventory.join(name);
        fs::create_dir_all(path.parent().context("a file is in a folder")?)?;
        Ok(fs::write(path, content.to_string())?)
    }

    /// Sets `gavel_package`.
    pub(crate) fn select(&self, package: &Package) -> Result<()> {
        self.write("group_vars/all/package.json", &json!({"gavel_package": package.path}))
    }

    /// Adds a key to the inventory; from now on the client uses it, and the program of `package`.
    pub(crate) fn add_client_key(&self, id: u32, package: &Package) -> Result<()> {
        let made = self.inventory.join("new.key");
        let mut gaveld = Command::new(self.binaries.join("gaveld"));
        let mut entry: toml::Table = output(gaveld.arg("--make-key").arg(&made))?.parse()?;
        entry["key"][0]["id"] = id.into();
        entry["key"][0]["name"] = format!("client-{id}").into();
        fs::rename(made, self.inventory.join("client.key"))?;
        package.extract(&self.inventory.join("client"))?;
        let mut keys =
            File::options().append(true).open(self.inventory.join("secrets/keys.toml"))?;
        Ok(write!(keys, "\n{entry}")?)
    }

    /// Runs a playbook that must succeed, and returns what it printed.
    pub(crate) fn play(&self, words: &str) -> Result<String> {
        let (succeeded, printed) = self.try_play(words)?;
        ensure!(succeeded, "{printed}\n{words} failed");
        Ok(printed)
    }

    pub(crate) fn try_play(&self, words: &str) -> Result<(bool, String)> {
        let mut playbook = self.hosts.controller(self.ansible.programs.join("ansible-playbook"));
        playbook.arg("-i").arg(self.inventory.join("hosts.yml"));
        self.run(playbook, words)
    }

    /// Runs a playbook while a client trades; no order may be lost or duplicated.
    pub(crate) fn play_under_load(&self, words: &str) -> Result<Watched> {
        let playbook = self.ansible.programs.join("ansible-playbook");
        self.under_load(&[playbook, "-i".into(), self.inventory.join("hosts.yml")], words)
    }

    /// As [`Lab::play_under_load`], for a command on a host.
    pub(crate) fn ssh_under_load(&self, host: u8, words: &str) -> Result<Watched> {
        self.under_load(&["ssh".into()], &format!("host{host} {words}"))
    }

    fn under_load(&self, command: &[PathBuf], words: &str) -> Result<Watched> {
        let nodes: Vec<_> = NODES.map(|host| format!("{}:9010", address(host))).collect();
        let mut watch = self.hosts.controller(self.inventory.join(CLIENT));
        watch.args(["lab", "drill", "watch", "--orders", "--json", "--connect", &nodes.join(",")]);
        watch.arg("--key").arg(self.inventory.join("client.key"));
        watch.args(["--rate", if self.is_short { "100" } else { "500" }, "--"]).args(command);
        let (succeeded, printed) = self.run(watch, words)?;
        ensure!(succeeded, "{printed}\n{words} failed under load");
        let report: Value = serde_json::from_str(printed.lines().last().unwrap_or_default())?;
        ensure!(report["trades"].as_u64() > Some(0), "nothing was traded: {report}");
        let outage_ms = report["outage_ms"].as_f64().context("the report has no outage")?;
        let [answered, lost, duplicated] =
            ["answered", "lost", "duplicated"].map(|key| &report[key]);
        eprintln!(
            "    {answered} answered, {lost} lost, {duplicated} duplicated, outage {outage_ms:.0} ms"
        );
        Ok(Watched { printed, outage_ms })
    }

    fn run(&self, mut command: Command, words: &str) -> Result<(bool, String)> {
        command.args(words.split_whitespace());
        self.ansible.prepare(&mut command);
        let start = Instant::now();
        let output = command.output()?;
        eprintln!("  {words}: {:.1} s", start.elapsed().as_secs_f64());
        let printed = String::from_utf8_lossy_owned([output.stderr, output.stdout].concat());
        writeln!(File::options().append(true).open(&self.log)?, "+ {words}\n{printed}")?;
        Ok((output.status.success(), printed))
    }

    /// The trimmed output of a shell command on each of [`NODES`].
    pub(crate) fn on_nodes(&self, script: &str) -> Result<Vec<String>> {
        NODES.map(|host| Ok(self.hosts.ssh(host, script)?.trim().to_owned())).collect()
    }

    pub(crate) fn process_ids(&self) -> Result<Vec<String>> {
        self.on_nodes("systemctl show --property=MainPID --value gavel")
    }

    /// A fingerprint of each node that changes with its packages, files in /etc or process id.
    pub(crate) fn fingerprint(&self) -> Result<Vec<String>> {
        self.on_nodes(
            "find /etc /var/lib/dpkg/status /srv/kernel -type f -printf '%p %T@\\n' | sort | md5sum
             systemctl show --property=MainPID gavel",
        )
    }

    /// A node's entry of `gavel cluster status`.
    pub(crate) fn status(&self, host: u8) -> Result<Value> {
        let printed = self.hosts.ssh(host, "gavel cluster status /var/lib/gavel --json")?;
        Ok(serde_json::from_str::<Value>(&printed)?["nodes"][0].take())
    }

    /// The JSON that a verb of the admin API prints on a host.
    pub(crate) fn admin(&self, host: u8, verb: &str) -> Result<Value> {
        let credentials = "--token-file /etc/gavel/admin.token --ca /etc/gavel/ca.crt";
        let printed = self.hosts.ssh(host, &format!("gavel {verb} --json {credentials}"))?;
        serde_json::from_str(&printed).with_context(|| format!("{verb} printed {printed:?}"))
    }

    /// The primary's status. Node ids equal host numbers.
    pub(crate) fn primary(&self) -> Result<(u8, Value)> {
        let mut found = (0, Value::Null);
        crate::hosts::wait_until("a primary", || {
            let leader = self.status(1).ok().and_then(|status| status["leader"].as_u64());
            let leader = leader.unwrap_or(1) as u8;
            found = (leader, self.status(leader).unwrap_or_default());
            Ok(found.1["serves"] == true)
        })?;
        Ok(found)
    }

    /// Checks that every node runs the programs of `package`.
    pub(crate) fn expect_running(&self, package: &Package) -> Result<()> {
        let found = self.on_nodes(
            "dpkg-query --show --showformat='${Version} ' gavel
             readlink /proc/$(systemctl show --property=MainPID --value gavel)/exe",
        )?;
        let expected = format!("{} /usr/bin/gaveld", package.version);
        ensure!(found.iter().all(|each| *each == expected), "expected {expected}: {found:?}");
        Ok(())
    }
}

/// The sum of `changed=` in a playbook's recap.
pub(crate) fn changes(printed: &str) -> Result<u32> {
    let (_, recap) = printed.rsplit_once("PLAY RECAP").context("there is no recap")?;
    let counts = recap.split_whitespace().filter_map(|word| word.strip_prefix("changed="));
    counts.map(|count| Ok(count.parse::<u32>()?)).sum()
}
