//! The verbs of `gavel fix`: the gateway, and its sessions in the reference data. The node checks
//! values.
//!
//! Invariants: a password never leaves this process; only its hash does.

use crate::admin_api::args::{ChangeArgs, Connection, ReadArgs};
use crate::admin_api::client::Node;
use crate::admin_api::flags::Flags;
use crate::admin_api::print::{self, Lines, cells, table};
use crate::admin_api::{call, post, send};
use crate::outcome::Outcome;
use anyhow::{Context, Result, anyhow, ensure};
use gavel_api::Problem;
use gavel_api::client::{Client, Credentials, encode};
use gavel_api::model::{FixSession, FixSessionList, FixSessionState};
use gavel_fix_gateway::{ServeArgs, read_numbers};
use gavel_types::{FirmId, SessionUuid};
use gavel_venue::fix_sessions::{DEFAULT_TARGET, PasswordHash, VERSIONS, fix_id};
use serde::Deserialize;
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};

const PASSWORD_BYTES_MAX: usize = 256;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum FixVerb {
    /// Run a FIX gateway until Ctrl-C.
    Serve(ServeArgs),
    /// Have a gateway on this host read its certificates and its token again; fails if it refuses.
    Reload {
        /// The gateway's process id.
        #[arg(value_name = "PID")]
        process: u32,
    },
    /// List the FIX sessions, from any node.
    Sessions {
        /// List those that are connected to this gateway instead, with addresses and numbers.
        #[arg(long, value_name = "METRICS_ADDRESS")]
        gateway: Option<String>,
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Show a session's definition and its sequence numbers, from any node.
    Show {
        /// The session's name or UUID; at an open gateway, its SenderCompID.
        name: String,
        #[command(flatten)]
        connection: Connection,
    },
    /// Add a session.
    Add {
        #[command(flatten)]
        identity: IdentityArgs,
        #[command(flatten)]
        session: SessionArgs,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Change a session. Values that are not named stay; "" removes one.
    Change {
        #[command(flatten)]
        session: SessionArgs,
        /// Log it out, and refuse its Logons. Its resting orders stay.
        #[arg(long, conflicts_with = "enable")]
        disable: bool,
        /// Take its Logons again.
        #[arg(long)]
        enable: bool,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove a session that has no resting orders.
    Remove {
        /// The session's name.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Log a session out. It may log on again.
    Disconnect {
        /// The session's name or UUID; at an open gateway, its SenderCompID.
        name: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Set the sequence numbers with which a session that is logged out goes on.
    #[command(group(clap::ArgGroup::new("numbers").required(true).multiple(true)))]
    SetNumbers {
        /// The session's name.
        name: String,
        /// The MsgSeqNum of the firm's next Logon.
        #[arg(long, value_name = "N", group = "numbers")]
        next_in: Option<u64>,
        /// The MsgSeqNum of the gateway's answer.
        #[arg(long, value_name = "N", group = "numbers")]
        next_out: Option<u64>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Confirm a rollback for every session that it has closed, once you have told the firms.
    ConfirmRollback(ChangeArgs),
    /// Print the hash of a password, for a venue file.
    HashPassword {
        /// A file with the password; by default standard input.
        file: Option<PathBuf>,
    },
}

/// What never changes in a session.
#[derive(Debug, clap::Args)]
pub(crate) struct IdentityArgs {
    /// The firm whose accounts, limits and kill switch it has.
    #[arg(long, value_name = "NAME")]
    firm: Option<String>,
    /// SenderCompID (49) of the firm's messages; by default the name.
    #[arg(long, value_name = "ID")]
    sender_comp_id: Option<String>,
    /// TargetCompID (56) of the firm's messages; by default GAVEL.
    #[arg(long, value_name = "ID")]
    target_comp_id: Option<String>,
    /// BeginString (8); by default FIX.4.4.
    #[arg(long = "fix-version", value_name = "VERSION", value_parser = VERSIONS)]
    fix_version: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct SessionArgs {
    /// The session's name, at most 32 bytes.
    name: String,
    /// A file with its password; - for standard input.
    #[arg(long, value_name = "FILE")]
    password_file: Option<String>,
    /// All accounts that Account (1) may name by a text.
    #[arg(long, value_name = "TEXT=ID,...", value_delimiter = ',')]
    accounts: Option<Vec<String>>,
    #[command(flatten)]
    settings: Flags<FixSession>,
}

impl SessionArgs {
    fn definition(&self) -> Result<FixSession> {
        let hash =
            |file: &String| if file.is_empty() { Ok(String::new()) } else { hash(file.as_ref()) };
        let named = |list: &Vec<String>| list.iter().filter(|it| !it.is_empty()).cloned().collect();
        let account = |text: String| {
            let both =
                text.rsplit_once('=').and_then(|(name, id)| Some((name.into(), id.parse().ok()?)));
            both.with_context(|| format!("--accounts has {text:?}; write TEXT=ID, as in HOUSE=7"))
        };
        let accounts: Option<Vec<String>> = self.accounts.as_ref().map(named);
        Ok(FixSession {
            name: Some(self.name.clone()),
            password_hash: self.password_file.as_ref().map(hash).transpose()?,
            accounts: accounts.map(|all| all.into_iter().map(account).collect()).transpose()?,
            ..self.settings.document()
        })
    }
}

/// Hashes the password in a file (`-` for standard input), ignoring surrounding whitespace.
fn hash(file: &Path) -> Result<String> {
    let is_input = file == Path::new("-");
    if is_input && std::io::stdin().is_terminal() {
        eprintln!("Type the password, then Enter and Ctrl-D.");
    }
    // Keep the file's name out of the error: the operator may have typed the password in its place.
    ensure!(
        is_input || file.exists(),
        "there is no such password file. Name a file, or - for input"
    );
    let text = gavel_text::read(if is_input { Path::new("/dev/stdin") } else { file })?;
    let password = text.trim();
    ensure!(
        (1..=PASSWORD_BYTES_MAX).contains(&password.len()) && !password.contains(char::is_control),
        "{} must have one line with a password of 1 to {PASSWORD_BYTES_MAX} bytes",
        if is_input { "standard input".into() } else { file.display().to_string() }
    );
    let hash = PasswordHash::new(password.as_bytes());
    Ok(hash.context("the system gives no random bytes")?.to_string())
}

pub(crate) fn run(verb: &FixVerb) -> Result<Outcome> {
    let path = |name: &str| format!("/admin/fix/sessions/{}", encode(name));
    match verb {
        FixVerb::Serve(args) => gavel_fix_gateway::serve(args).map(|()| Outcome::Success),
        FixVerb::Reload { process } => {
            println!("{}", gavel_fix_gateway::request_reload(*process)?);
            Ok(Outcome::Success)
        }
        FixVerb::Sessions { gateway: None, read } => read.read("fix/sessions", sessions),
        FixVerb::Sessions { gateway: Some(address), read } => at_gateway(address, &read.connection),
        FixVerb::Show { name, connection } => {
            call(connection, |node| Ok((show(node, name)?, shown)))
        }
        FixVerb::Add { identity, session, change } => {
            let definition = FixSession {
                firm: identity.firm.clone(),
                sender_comp_id: identity.sender_comp_id.clone(),
                target_comp_id: identity.target_comp_id.clone(),
                version: identity.fix_version.clone(),
                ..session.definition()?
            };
            post(change, "fix/sessions", json!(definition))
        }
        FixVerb::Change { session, disable, enable, change } => {
            let disabled = (*disable || *enable).then_some(*disable);
            let body = json!(FixSession { disabled, ..session.definition()? });
            send(change, &format!("PATCH {}", path(&session.name)), body)
        }
        FixVerb::Remove { name, change } => {
            send(change, &format!("DELETE {}", path(name)), json!({}))
        }
        FixVerb::Disconnect { name, change } => call(&change.connection, |node| {
            let (_, state) = find(&list(node)?.sessions, name)?;
            let detail = format!("FIX session {name} has never logged on.");
            ensure!(state.connected || state.away_s.is_some(), Problem::not_found(detail));
            let request = format!("POST /admin/session/{}/disconnect", state.session);
            Ok((node.change(&request, &json!({}), change, None)?, print::applied))
        }),
        FixVerb::SetNumbers { name, next_in, next_out, change } => {
            let body = json!({ "next_in": next_in, "next_out": next_out });
            send(change, &format!("POST {}/numbers", path(name)), body)
        }
        FixVerb::ConfirmRollback(change) => post(change, "fix/confirm_rollback", json!({})),
        FixVerb::HashPassword { file } => {
            println!("{}", hash(file.as_deref().unwrap_or(Path::new("-")))?);
            Ok(Outcome::Success)
        }
    }
}

fn list(node: &Node) -> Result<FixSessionList> {
    Ok(FixSessionList::deserialize(node.read("fix/sessions")?)?)
}

/// Finds a FIX session by name or UUID. One that is not in the reference data is found by
/// SenderCompID.
fn find(all: &[FixSessionState], word: &str) -> Result<(FixSession, FixSessionState)> {
    let has_name = |it: &FixSession| it.name.as_deref() == Some(word);
    let named =
        all.iter().find(|it| it.definition.as_ref().is_some_and(has_name) || it.session == word);
    let named = named.map(|it| (it.definition.clone().unwrap_or_default(), it.clone()));
    let open = VERSIONS.into_iter().find_map(|version| {
        let id = SessionUuid::of_fix(fix_id([version, word, DEFAULT_TARGET], FirmId::NONE, false));
        let state = all.iter().find(|it| it.session == id.to_string())?;
        let [version, sender_comp_id, target_comp_id] =
            [version, word, DEFAULT_TARGET].map(|it| Some(it.to_owned()));
        let definition =
            FixSession { version, sender_comp_id, target_comp_id, ..FixSession::default() };
        Some((definition, state.clone()))
    });
    let detail = format!("There is no FIX session {word:?}. `gavel fix sessions` lists them.");
    Ok(named.or(open).ok_or_else(|| Problem::not_found(detail))?)
}

fn show(node: &Node, word: &str) -> Result<Value> {
    let all = list(node)?;
    let (definition, state) = find(&all.sessions, word)?;
    let is_closed = all.closed.contains(&state.session);
    let numbers = read_numbers(&definition, &state, |path| node.read(path))?;
    let mut answer = json!(FixSessionState { definition: Some(definition), ..state });
    answer["closed"] = json!(is_closed);
    answer["next_in"] = json!(numbers.map(|[next_in, _]| next_in));
    answer["next_out"] = json!(numbers.map(|[_, next_out]| next_out));
    Ok(answer)
}

fn shown(answer: &Value) -> Lines {
    let rows = |object: &Value, keys: Vec<&str>| -> Vec<Vec<String>> {
        keys.into_iter().map(|key| [vec![key.into()], cells(object, key)].concat()).collect()
    };
    let definition = &answer["definition"];
    let keys = definition.as_object().into_iter().flatten().map(|(key, _)| key.as_str()).collect();
    let state =
        rows(answer, vec!["session", "connected", "closed", "live_orders", "next_in", "next_out"]);
    Ok(table("KEY VALUE", rows(definition, keys).into_iter().chain(state)))
}

fn sessions(answer: &Value) -> Lines {
    let FixSessionList { sessions, closed } = FixSessionList::deserialize(answer)?;
    let rows = sessions.into_iter().map(|one| {
        let it = one.definition.unwrap_or_default();
        let state = match (it.disabled, one.connected, one.away_s) {
            (Some(true), ..) => "disabled",
            _ if closed.contains(&one.session) => "closed",
            (_, true, _) => "connected",
            (.., Some(_)) => "away",
            (.., None) => "new",
        };
        let kind = it.drop_copy.map_or("orders".into(), |what| format!("copy of {what}"));
        let names = [it.name, it.firm, it.version, it.sender_comp_id, it.target_comp_id];
        let names = names.map(|it| it.unwrap_or("-".into()));
        [&names[..], &[kind, state.into(), one.live_orders.to_string(), one.session]].concat()
    });
    Ok(table("NAME FIRM VERSION SENDER TARGET KIND STATE ORDERS SESSION", rows))
}

fn at_gateway(address: &str, connection: &Connection) -> Result<Outcome> {
    let response = Client::new(address, &Credentials::default())
        .and_then(|client| client.send("GET /sessions", &[], ""))
        .map_err(|why| anyhow!("no answer from {address}: {why}. Name a gateway's `metrics`"))?;
    ensure!(
        response.status == 200,
        "{address} answers: {}",
        gavel_text::shown(response.body.trim())
    );
    let answer = response.json()?;
    let fields = "name address logged_on has_primary next_in next_out live_orders unsent";
    let rows = answer["sessions"].as_array().into_iter().flatten().map(|it| cells(it, fields));
    let lines = table(&fields.to_uppercase(), rows).join("\n");
    println!("{}", if connection.json { answer.to_string() } else { lines });
    Ok(Outcome::Success)
}
