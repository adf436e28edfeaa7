//! The `[cluster]` section: peers, timings and the acknowledgement rule.
//!
//! Inputs -> outputs: the section as it is written -> [`ClusterSettings`]; nothing for a single
//! node.
//! Invariants: every node of a cluster reads the same list of peers, and finds itself in it.
//! Limits: [`PEERS_MAX`] nodes.
//! Not here: reading the key file (gavel-io); checking that an address is local (bind fails if
//! not).

use crate::ConfigError;
use crate::raw_config::{Cluster, File, Peer};
use crate::validated_config::Check;
use gavel_contract::{
    AckBounds, Address, ClusterPlan, ClusterTiming, CopyRule, MemberAddress, MemberPlan,
    MemberRole, VerifyPlan,
};
use gavel_types::{NodeId, RulesVersion};
use std::net::SocketAddr;
use std::path::PathBuf;

/// Most nodes of a cluster; also the highest id.
pub const PEERS_MAX: usize = 31;

/// The disk id of a founding member's data directory. Members added later get other ids.
pub const FOUNDING_DISK: u32 = 1;

/// One node of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerSettings {
    pub id: NodeId,
    /// The address at which the other nodes reach this peer.
    pub address: Address,
    /// The address at which clients reach this peer.
    pub orders: Address,
}

/// The validated `[cluster]` section of one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterSettings {
    /// The cluster's name: nodes of another one are refused.
    pub name: String,
    /// The file that holds the cluster's shared secret key.
    pub key: PathBuf,
    /// The address on which this node listens for peers, overriding its entry in `peers`.
    pub listen: Option<SocketAddr>,
    /// All nodes, this one included.
    pub peers: Vec<PeerSettings>,
    /// The members, timings, acknowledgement rule and limits.
    pub plan: ClusterPlan,
}

impl ClusterSettings {
    /// A node's entry.
    #[must_use]
    pub fn peer(&self, id: NodeId) -> Option<&PeerSettings> {
        self.peers.iter().find(|peer| peer.id == id)
    }

    /// This node's entry.
    ///
    /// # Panics
    /// Never: the configuration was checked.
    #[must_use]
    pub fn own(&self) -> &PeerSettings {
        self.peer(self.plan.node).expect("a node is one of its cluster's")
    }

    /// Where clients are sent while this node does not lead. Host names are looked up later.
    #[must_use]
    pub fn member_addresses(&self) -> Vec<MemberAddress> {
        let address =
            |peer: &PeerSettings| Some(MemberAddress { node: peer.id, orders: peer.orders.ip()? });
        self.peers.iter().filter_map(address).collect()
    }

    /// A warning for settings that are valid but probably unintended.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let nodes = self.peers.len();
        let ack = self.plan.ack;
        if nodes.is_multiple_of(2) {
            return Some(format!(
                "{nodes} nodes vote: the cluster survives no more failures than with {}, and \
                 stops when half of them are down. Use an odd number",
                nodes - 1
            ));
        }
        let asked = ack.durable.among(nodes).max(ack.held.among(nodes));
        (asked > nodes / 2 + 1).then(|| {
            format!(
                "cluster.ack = \"{ack}\" asks for {asked} of {nodes} nodes: while more than {} are \
                 down, no order is answered",
                nodes - asked
            )
        })
    }
}

impl Check<'_> {
    pub(crate) fn cluster(&self, raw: &File) -> Result<Option<ClusterSettings>, ConfigError> {
        let cluster = &raw.cluster;
        let refuse =
            |key: &str, what: String, fix: &str| Err(self.refuse("cluster", 0, key, what, fix));
        if cluster.name.trim().is_empty() {
            return match cluster.peers.is_empty() {
                true => Ok(None),
                false => refuse(
                    "name",
                    "is empty, and there are peers".into(),
                    "Set the same cluster name on every node, or remove the peers",
                ),
            };
        }
        let peers = self.peers(cluster)?;
        let node = NodeId(cluster.node);
        if !peers.iter().any(|peer| peer.id == node) {
            let what = format!("is {node}, which is none of the peers");
            return refuse("node", what, "Write the id of this node's own entry in cluster.peers");
        }
        let ack =
            cluster.ack.parse().and_then(|ack: CopyRule| ack.check(peers.len()).map(|()| ack));
        let ack = match ack {
            Ok(ack) => ack,
            Err(why) => return refuse("ack", format!("is {:?}", cluster.ack), &why.to_string()),
        };
        let member = |peer: &PeerSettings| MemberPlan {
            node: peer.id,
            disk: FOUNDING_DISK,
            role: MemberRole::Voter,
        };
        let range = |key, value: u64, bounds| self.range(("cluster", key), value, bounds);
        let plan = ClusterPlan {
            node,
            members: peers.iter().map(member).collect(),
            timing: self.timing(cluster)?,
            ack,
            bounds: AckBounds {
                records: range(
                    "local_records_max",
                    cluster.local_records_max,
                    (1, ClusterPlan::WINDOW_RECORDS as u64 / 2),
                )?,
                age_ns: 1_000_000 * range("local_ms_max", cluster.local_ms_max, (1, 10_000))?,
            },
            window_records: ClusterPlan::WINDOW_RECORDS,
            verify: VerifyPlan {
                every_ns: 1_000_000_000 * range("verify_s", cluster.verify_s, (0, 86_400))?,
                every_records: cluster.verify_records,
            },
            retain_bytes: range("retain_mib", cluster.retain_mib, (0, 1 << 30))? << 20,
            rules_max: match cluster.matching_rules_max {
                0 => RulesVersion::CURRENT,
                most => RulesVersion(most).min(RulesVersion::CURRENT),
            },
            trusts_refusal: cluster.trust_refused_port,
        };
        Ok(Some(ClusterSettings {
            name: cluster.name.clone(),
            key: cluster.key.clone().into(),
            listen: self.peer_listen(&cluster.listen)?,
            peers,
            plan,
        }))
    }

    fn peer_listen(&self, text: &str) -> Result<Option<SocketAddr>, ConfigError> {
        let listen = text.parse().ok().filter(|address: &SocketAddr| address.port() != 0);
        if listen.is_none() && !text.is_empty() {
            let fix = "Write an IP address of this host and a port, e.g. 0.0.0.0:9020";
            return Err(self.refuse("cluster", 0, "listen", format!("is {text:?}"), fix));
        }
        Ok(listen)
    }

    fn peers(&self, cluster: &Cluster) -> Result<Vec<PeerSettings>, ConfigError> {
        let refuse = |what: String, fix: &str| self.refuse("cluster", 0, "peers", what, fix);
        if cluster.peers.is_empty() {
            let fix = "List every node of the cluster, this one included";
            return Err(refuse("is empty".into(), fix));
        }
        let mut peers: Vec<PeerSettings> = Vec::with_capacity(cluster.peers.len());
        for Peer { id, address, orders } in &cluster.peers {
            if *id == 0 || usize::from(*id) > PEERS_MAX {
                let fix = format!("Ids lie between 1 and {PEERS_MAX}");
                return Err(refuse(format!("has a node {id}"), &fix));
            }
            let parse = |key: &str, text: &String| {
                let why = match text.parse::<Address>() {
                    Ok(address) if address.can_be_dialled() => return Ok(address),
                    Ok(_) => {
                        "to listen on all interfaces, set cluster.listen or orders.listen".into()
                    }
                    Err(why) => why.to_string(),
                };
                let what = format!(
                    "has {key} = {text:?} for node {id}, which is not a reachable address: {why}"
                );
                Err(refuse(what, "Write the host and its port, e.g. 10.0.0.1:9020 or gavel-1:9020"))
            };
            let peer = PeerSettings {
                id: NodeId(*id),
                address: parse("address", address)?,
                orders: parse("orders", orders)?,
            };
            if peers.iter().any(|other| other.id == peer.id) {
                return Err(refuse(format!("names node {id} twice"), "Give every node its own id"));
            }
            let all = peers
                .iter()
                .flat_map(|other| [(other.id, other.address), (other.id, other.orders)]);
            let all = all.chain([(peer.id, peer.address)]).collect::<Vec<_>>();
            for (key, at) in [("address", peer.address), ("orders", peer.orders)] {
                let is_own = |other: &&(NodeId, Address)| key == "address" && other.0 == peer.id;
                let taken = all.iter().filter(|other| !is_own(other)).find(|other| other.1 == at);
                if let Some((other, _)) = taken {
                    let what =
                        format!("has {key} = {at} for node {id}, which is node {other}'s too");
                    return Err(refuse(what, "Give every node addresses and ports of its own"));
                }
            }
            peers.push(peer);
        }
        Ok(peers)
    }

    fn timing(&self, cluster: &Cluster) -> Result<ClusterTiming, ConfigError> {
        let range = |key, value: u64, bounds| self.range(("cluster", key), value, bounds);
        let heartbeat = range("heartbeat_ms", cluster.heartbeat_ms, (1, 10_000))?;
        let election = range("election_ms", cluster.election_ms, (2 * heartbeat, 60_000))?;
        let most = range("election_ms_max", cluster.election_ms_max, (election, 600_000))?;
        let lease = range("lease_ms", cluster.lease_ms, (2 * heartbeat, election))?;
        let offset = range("clock_offset_ms_max", cluster.clock_offset_ms_max, (0, 3_600_000))?;
        Ok(ClusterTiming {
            election_ns: election * 1_000_000,
            election_max_ns: most * 1_000_000,
            heartbeat_ns: heartbeat * 1_000_000,
            lease_ns: lease * 1_000_000,
            restart_wait_ns: self.restart_wait_ms(&cluster.local_failover)? * 1_000_000,
            clock_offset_max_ns: offset * 1_000_000,
            ..ClusterTiming::default()
        })
    }

    fn restart_wait_ms(&self, text: &str) -> Result<u64, ConfigError> {
        if text == "fast" {
            return Ok(0);
        }
        let digits = text.strip_circumfix("wait_for_restart(", ')');
        let ms = digits.and_then(|digits| digits.trim().parse().ok()).ok_or_else(|| {
            let fix = "Write \"fast\", or \"wait_for_restart(2000)\" with a number of milliseconds";
            self.refuse("cluster", 0, "local_failover", format!("is {text:?}"), fix)
        })?;
        self.range(("cluster", "local_failover"), ms, (1, 600_000))
    }
}

#[cfg(test)]
mod tests {
    use crate::Settings;
    use gavel_contract::{ClusterPlan, CopyRule};
    use gavel_types::NodeId;

    const PEERS: &str = "peers = [\n\
        { id = 1, address = '10.0.0.1:9020', orders = '10.0.0.1:9010' },\n\
        { id = 2, address = '10.0.0.2:9020', orders = '10.0.0.2:9010' },\n\
        { id = 3, address = '10.0.0.3:9020', orders = '10.0.0.3:9010' },\n]\n";

    #[test]
    fn without_a_cluster_name_a_node_runs_alone() {
        assert_eq!(Settings::embedded().cluster, None);
    }

    #[test]
    fn a_member_finds_itself_among_its_peers() {
        let text = format!("[cluster]\nname = 'venue'\nnode = 2\nack = 'held'\n{PEERS}");
        let settings = Settings::parse("my.toml", &text).unwrap();
        let at: Vec<_> = settings.plan.members.iter().map(|at| (at.node, at.orders.ip())).collect();
        assert_eq!(at[2], (NodeId(3), [10, 0, 0, 3].into()), "clients are sent there");
        let cluster = settings.cluster.unwrap();
        assert_eq!(cluster.own().orders.to_string(), "10.0.0.2:9010");
        assert_eq!((cluster.plan.ack, cluster.plan.members.len()), (CopyRule::HELD, 3));
        assert_eq!(cluster.plan.bounds.records, 4_096);
        assert_eq!(cluster.plan.window_records, ClusterPlan::WINDOW_RECORDS);
        assert_eq!(cluster.warning(), None);
        let all =
            Settings::parse("my.toml", &text.replace("'held'", "'durable=2,held=3'")).unwrap();
        assert!(all.cluster.unwrap().warning().unwrap().contains("more than 0 are down"));
        let two =
            text.replace("{ id = 3, address = '10.0.0.3:9020', orders = '10.0.0.3:9010' },\n", "");
        let cluster = Settings::parse("my.toml", &two).unwrap().cluster.unwrap();
        assert!(cluster.warning().unwrap().contains("odd number"));
        assert_eq!(cluster.peer(NodeId(3)), None);
    }

    #[test]
    fn members_have_host_names_and_listen_elsewhere() {
        let peers = PEERS.replace("10.0.0.", "Gavel-");
        let text = format!("[cluster]\nname = 'v'\nnode = 2\nlisten = '0.0.0.0:7'\n{peers}");
        let cluster = Settings::parse("my.toml", &text).unwrap().cluster.unwrap();
        assert_eq!(cluster.own().address.to_string(), "gavel-2:9020");
        assert_eq!(cluster.listen, Some(([0; 4], 7).into()));
    }

    #[test]
    fn the_default_timings_are_those_that_the_simulator_tries() {
        let text = format!("[cluster]\nname = 'v'\nnode = 2\n{PEERS}");
        let cluster = Settings::parse("my.toml", &text).unwrap().cluster.unwrap();
        assert_eq!(cluster.plan.timing, gavel_contract::ClusterTiming::default());
    }

    #[test]
    fn an_invalid_cluster_section_is_refused_with_its_line_and_advice() {
        let head = "[cluster]\nname = 'venue'\nnode = 1\n";
        let cases = [
            (format!("[cluster]\n{PEERS}"), "same cluster name"),
            (head.to_owned(), "List every node"),
            (format!("{head}listen = 'db3:9020'\n{PEERS}"), "cluster.listen is"),
            (format!("{head}{}", PEERS.replace("id = 3", "id = 2")), "node 2 twice"),
            (format!("{head}{}", PEERS.replace("id = 3", "id = 32")), "between 1 and 31"),
            (
                format!("{head}{}", PEERS.replace("'10.0.0.3:9020'", "'10.0.0.300:9020'")),
                "not a reachable",
            ),
            (format!("{head}{}", PEERS.replace("10.0.0.3", "0.0.0.0")), "not a reachable"),
            (format!("{head}{}", PEERS.replace("10.0.0.3", "10.0.0.2")), "is node 2's too"),
            (
                format!("{head}{}", PEERS.replace("10.0.0.3:9020", "10.0.0.3:9010")),
                "is node 3's too",
            ),
            (format!("[cluster]\nname = 'venue'\nnode = 4\n{PEERS}"), "none of the peers"),
            (format!("{head}ack = 'all'\n{PEERS}"), "Choose quorum, held or local"),
            (format!("{head}ack = 'durable=2,held=4'\n{PEERS}"), "Write 3 at most"),
            (format!("{head}ack = 'durable=0,held=1'\n{PEERS}"), "durable=1 at least"),
            (format!("{head}lease_ms = 101\n{PEERS}"), "between 20 and 85"),
            (format!("{head}local_failover = 'wait'\n{PEERS}"), "wait_for_restart(2000)"),
            (format!("{head}local_records_max = 0\n{PEERS}"), "between 1 and"),
        ];
        for (text, part) in cases {
            let error = Settings::parse("my.toml", &text).unwrap_err();
            assert!(error.to_string().contains(part), "{error}");
            assert!(error.to_string().starts_with("my.toml"), "{error}");
        }
    }
}
