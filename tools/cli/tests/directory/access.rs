//! TLS, users and roles on the directory's port, and their withdrawal at a reload.

use crate::commands::{gavel, succeed};
use crate::{GAVEL, Running, SMALL, TIMEOUT, config, folder, is_installed, leader_of, until};
use gavel_directory::protocol::Forward;
use gavel_directory_client::etcd::WatchCreate;
use gavel_directory_client::{Api, Call, ClientError, Config, Directory, Error, Tls, User};
use gavel_lab::Signal;
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use gavel_lab::node::{PrivateNode, Setup};
use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

const SECTION: &str = r#"[directory_server]
tls_cert = "DIR/node.crt"
tls_key = "DIR/node.key"
client_ca = "DIR/clients.crt"
peer_ca = "DIR/ca.crt"
roles = [{ name = "app", read = ["map/"], write = ["own/", "/gavel/"] }]
users = [
    { name = "root", role = "admin", token_file = "DIR/root.token" },
    { name = "app", role = "app", token_file = "DIR/app.token" },
    { name = "alice", role = "reader" },
]
"#;

struct Secured {
    cluster: PrivateDirectory,
    dir: TempDir,
}

impl Secured {
    fn start(nodes: u8) -> Self {
        let dir = folder();
        let script = "umask 077
            new() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
                -nodes -subj /CN=$name -keyout $name.key -out $name.crt \"$@\" 2>/dev/null; }
            leaf='-addext basicConstraints=CA:FALSE'
            new ca; new clients; new other
            new node -CA ca.crt -CAkey ca.key $leaf -addext subjectAltName=IP:127.0.0.1
            new alice -CA clients.crt -CAkey clients.key $leaf
            for user in root app; do echo $user-0123456789abcdef >$user.token; done";
        succeed(Command::new("sh").args(["-ec", script]).current_dir(&dir));
        let config = SMALL.to_owned() + &SECTION.replace("DIR", dir.path().to_str().unwrap());
        let setup = DirectorySetup { nodes, dir: dir.path().into(), config, ..Default::default() };
        Self { cluster: PrivateDirectory::start(GAVEL.as_ref(), &setup).unwrap(), dir }
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.dir.path().join(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.dir.path().join(name);
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o600)).unwrap();
    }

    fn config(&self, node: usize, api: Api, user: &str) -> Config {
        let mut config = config(&[self.cluster.nodes[node].addr()], api);
        let chain = self.text("alice.crt");
        let key = self.text("alice.key");
        let identity = (user == "alice").then_some((chain.as_str(), key.as_str()));
        config.tls = Some(Tls::new(&self.text("ca.crt"), identity).unwrap());
        let password = format!("{user}-0123456789abcdef");
        config.user = (!["", "alice"].contains(&user)).then(|| User::new(user, password));
        config
    }

    fn client(&self, node: usize, api: Api, user: &str) -> Directory {
        Directory::new(self.config(node, api, user))
    }

    fn etcdctl(&self, line: &str) -> Command {
        let mut command = Command::new("etcdctl");
        command.arg(format!("--endpoints=https://{}", self.cluster.nodes[0].addr()));
        command.args(["--cacert=ca.crt", "--dial-timeout=60s", "--command-timeout=60s"]);
        command.args(line.split(' ')).env("ETCDCTL_API", "3").env("no_proxy", "*");
        command.current_dir(&self.dir);
        command
    }
}

fn refused<T>(error: Error) -> Result<T, ClientError> {
    Err(error.into())
}

#[test]
fn every_node_requires_tls_and_a_user_and_standbys_still_forward_writes() {
    let secured = Secured::start(3);
    for (node, api) in (0..3).flat_map(|node| [(node, Api::Binary), (node, Api::Etcd)]) {
        let mut app = secured.client(node, api, "app");
        app.put("own/large", vec![7; 1_000_000]).unwrap();
        assert_eq!(app.put("map/a", "v"), refused(Error::PermissionDenied));
        assert_eq!(app.get("secret"), refused(Error::PermissionDenied));
        assert!(app.watch(WatchCreate::prefix("")).unwrap_err().to_string().contains("denied"));
        let mut alice = secured.client(node, api, "alice");
        assert_eq!(alice.get("own/large").unwrap().unwrap().value.len(), 1_000_000);
        assert_eq!(alice.put("own/a", "v"), refused(Error::PermissionDenied));
        assert_eq!(secured.client(node, api, "").get("map/a"), refused(Error::UserEmpty));
        assert_eq!(secured.client(node, api, "eve").get("map/a"), refused(Error::AuthFailed));
        let members =
            |user| secured.client(node, api, user).call(Call::Members(Default::default()));
        assert_eq!(members("").map(drop), refused(Error::UserEmpty));
        members("app").unwrap();
        let mut plain = Directory::new(config(&secured.cluster.endpoints(), api));
        assert_eq!(plain.get("map/a"), refused(Error::TlsRequired));
    }
    let leader = leader_of(&mut secured.client(0, Api::Binary, "root"));
    let mut stranger = secured.config(leader, Api::Binary, "");
    stranger.timeout = Duration::from_millis(500);
    let forwarded = Directory::new(stranger).call(Call::Forward(Forward::default()));
    assert!(forwarded.unwrap_err().to_string().contains("authentication failed"));
}

#[test]
fn beyond_loopback_a_reload_without_users_is_refused() {
    let mut secured = Secured::start(1);
    secured.cluster.nodes[0].stop().unwrap();
    let at = format!("0.0.0.0:{}", secured.cluster.nodes[0].addr().port());
    let mut serve =
        gavel(&format!("directory serve --config node-1.toml --data node-1 --listen {at}"));
    let log = fs::File::create(secured.dir.path().join("node-1.log")).unwrap();
    let node = Running(serve.current_dir(&secured.dir).stderr(log).spawn().unwrap());
    until("the node serves", || can_read(&secured, "alice"));
    let mut config: toml::Table = secured.text("node-1.toml").parse().unwrap();
    let section = config["directory_server"].as_table_mut().unwrap();
    section.retain(|key, _| !["users", "client_ca"].contains(&key));
    secured.write("node-1.toml", &config.to_string());
    succeed(Command::new("sh").args(["-c", &format!("kill -HUP {}", node.0.id())]));
    until("the refusal", || secured.text("node-1.log").contains("needs credentials").then_some(()));
    assert!(can_read(&secured, "alice").is_some());
}

#[test]
fn what_is_withdrawn_at_a_reload_ends_open_watches() {
    let secured = Secured::start(1);
    let mut root = secured.client(0, Api::Binary, "root");
    root.watch(WatchCreate::prefix("map/")).unwrap();
    let [toml, ca] = ["node-1.toml", "clients.crt"].map(|name| secured.text(name));
    let withdrawals = [
        ("app", "node-1.toml", toml.replace(r#"read = ["map/"]"#, "read = []")),
        ("app", "node-1.toml", toml.replace(r#"{ name = "app", role"#, r#"{ name = "b", role"#)),
        ("app", "app.token", "another-password-altogether".into()),
        ("alice", "clients.crt", secured.text("other.crt")),
    ];
    for (user, file, text) in withdrawals {
        let mut watchers = [Api::Binary, Api::Etcd].map(|api| secured.client(0, api, user));
        for watcher in &mut watchers {
            until("the right is back", || can_read(&secured, user));
            watcher.watch(WatchCreate::prefix("map/")).unwrap();
        }
        secured.write(file, &text);
        secured.cluster.nodes[0].signal(Signal::HUP).unwrap();
        until("the reload", || can_read(&secured, user).is_none().then_some(()));
        root.put("map/a", file).unwrap();
        assert_eq!(root.next_events(TIMEOUT).unwrap().events.len(), 1, "other users go on");
        for watcher in &mut watchers {
            // A client whose certificate is no longer trusted cannot reconnect, so it is never told
            // that its watch was cancelled.
            let wait = if user == "alice" { Duration::from_millis(200) } else { TIMEOUT };
            let last = watcher.next_events(wait);
            let has_ended = last.as_ref().map_or(user == "alice", |it| it.canceled);
            assert!(has_ended, "{file}: {last:?}");
        }
        secured.write("node-1.toml", &toml);
        secured.write("app.token", "app-0123456789abcdef");
        secured.write("clients.crt", &ca);
        secured.cluster.nodes[0].signal(Signal::HUP).unwrap();
    }
}

fn can_read(secured: &Secured, user: &str) -> Option<()> {
    let mut config = secured.config(0, Api::Binary, user);
    config.timeout = Duration::from_millis(500);
    Directory::new(config).get("map/a").ok().map(drop)
}

#[test]
fn etcdctl_the_verbs_and_a_matching_node_log_in() {
    let secured = Secured::start(1);
    let at = secured.cluster.nodes[0].addr();
    let run = |line: &str| {
        let line = format!("directory {line} --endpoints https://{at} --cacert ca.crt");
        succeed(gavel(&line).current_dir(&secured.dir))
    };
    run("symbols assign 1 east --user app --password-file app.token");
    let dir = secured.dir.path().display();
    let section = format!(
        "{SMALL}[book]\norders_max = 65536\n[directory]\nendpoints = [\"https://{at}\"]\n\
         cluster = \"east\"\nca = \"{dir}/ca.crt\"\nuser = \"app\"\ntoken_file = \"{dir}/app.token\"\n"
    );
    secured.write("engine.toml", &section);
    let [config, data] = ["engine.toml", "engine"].map(|name| Some(secured.dir.path().join(name)));
    let engine = PrivateNode::start_as(GAVEL.into(), &Setup { config, data, ..Setup::default() });
    let engine = engine.unwrap();
    let map = "symbols map --cert alice.crt --key alice.key";
    until("a registration", || (run(map) == format!("1 east {}\n", engine.addr())).then_some(()));
    if !is_installed("etcdctl") {
        return;
    }
    succeed(&mut secured.etcdctl("--user=root:root-0123456789abcdef put map/a 1"));
    assert_eq!(
        succeed(&mut secured.etcdctl("--cert=alice.crt --key=alice.key get map/a")),
        "map/a\n1\n"
    );
    succeed(&mut secured.etcdctl("--user=app:app-0123456789abcdef endpoint health"));
    succeed(&mut secured.etcdctl("--user=app:app-0123456789abcdef member list"));
    succeed(&mut secured.etcdctl("--cert=alice.crt --key=alice.key endpoint health --cluster"));
    let mut watch = secured.etcdctl("--user=app:app-0123456789abcdef watch map/a --rev=1");
    let mut watch = Running(watch.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    let mut events = BufReader::new(watch.0.stdout.take().unwrap()).lines();
    assert_eq!(events.next().unwrap().unwrap(), "PUT");
    secured.write("app.token", "another-password-altogether");
    secured.cluster.nodes[0].signal(Signal::HUP).unwrap();
    until("the watch's end", || watch.0.try_wait().unwrap());
    let mut said = String::new();
    watch.0.stderr.take().unwrap().read_to_string(&mut said).unwrap();
    assert!(said.contains("invalid auth token"), "{said}");
}

#[test]
fn a_refused_handshake_or_certificate_is_an_event_that_says_what_to_do() {
    let mut secured = Secured::start(1);
    secured.cluster.nodes[0].stop().unwrap();
    let at = secured.cluster.nodes[0].addr().to_string();
    let mut serve = Command::new(GAVEL);
    serve.args("directory serve --config node-1.toml --data node-1 --listen".split(' ')).arg(&at);
    let log = fs::File::create(secured.dir.path().join("node-1.log")).unwrap();
    let _node = Running(serve.current_dir(&secured.dir).stderr(log).spawn().unwrap());
    until("the node serves", || can_read(&secured, "alice"));
    let words = ["s_client", "-tls1_2", "-connect", &at];
    assert!(!Command::new("openssl").args(words).output().unwrap().status.success());
    secured.write("alice.crt", &secured.text("node.crt"));
    secured.write("alice.key", &secured.text("node.key"));
    assert_eq!(secured.client(0, Api::Binary, "alice").get("a"), refused(Error::PermissionDenied));
    for said in ["set it to TLS 1.3", "is not in client_ca"] {
        until(said, || secured.text("node-1.log").contains(said).then_some(()));
    }
}
