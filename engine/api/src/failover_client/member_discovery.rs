//! Follows a cluster's members. A *survey* asks every known node for its view of them.
//!
//! Invariants: an address is used only if it was given, or while the cluster names it. A node that
//! was asked over https cannot name an http URL. A loopback address counts only if the members run
//! on this host. A view of a cluster with another name is ignored.
//! Limits: one added place for each node id.

use super::Nodes;
use crate::client::Client;
use crate::model::Replication;
use crate::{is_loopback, lock};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Where one node's admin API is.
#[derive(Clone, Default)]
pub(super) struct Membership {
    /// An admin URL or a data directory.
    pub(super) name: String,
    pub(super) client: Option<Arc<Client>>,
    /// The id of the node there, once it is known.
    node: Option<u8>,
    /// The place was given, and its node is no member any more.
    is_removed: bool,
    /// The place was added by a survey, and must not be asked now.
    pub(super) is_withdrawn: bool,
}

/// The addresses that the cluster names for one member.
#[derive(Serialize, Deserialize)]
struct Addresses {
    orders: String,
    admin_url: Option<String>,
}

/// One node's answer to a survey.
struct Answer {
    place: usize,
    has_tls: bool,
    is_on_loopback: bool,
    view: Replication,
}

#[derive(Default)]
pub(super) struct Members {
    /// The given places, and then the added ones.
    pub(super) places: Vec<Membership>,
    given_count: usize,
    /// The members that hold the log, by node id.
    named: BTreeMap<u8, Addresses>,
    /// The cluster's name and the commit index in the view that `named` came from.
    cluster: Option<String>,
    commit_index: u64,
}

impl Nodes {
    /// Asks all nodes at once who the members are. Later requests also go to members that were not
    /// given. A silent node makes this call last for the whole timeout.
    pub fn survey(&self) {
        let ask = &|place: usize| {
            let client = self.client(place).ok()?;
            let view = self.read_at(place, "replication_status").ok()?;
            let has_tls = client.has_tls();
            let is_on_loopback = client.is_on_loopback();
            Some(Answer { place, has_tls, is_on_loopback, view })
        };
        let answers: Vec<Answer> = std::thread::scope(|scope| {
            let mut threads = Vec::new();
            for place in 0..self.count() {
                let builder = std::thread::Builder::new();
                threads.extend(builder.spawn_scoped(scope, move || ask(place)).ok());
            }
            threads.into_iter().filter_map(|thread| thread.join().ok().flatten()).collect()
        });
        lock(&self.known).members.learn(answers);
    }

    /// The members as a text for [`Nodes::recall`]; `None` if the given places have always led to
    /// all of them.
    #[must_use]
    pub fn learned(&self) -> Option<String> {
        lock(&self.known).members.learned()
    }

    /// Uses the members that an earlier process has learned, if it was given the same places and
    /// none of those has answered a survey.
    pub fn recall(&self, learned: &str) {
        lock(&self.known).members.recall(learned);
    }

    /// The members' order addresses as HOST:PORT, as the surveys have found them.
    #[must_use]
    pub fn order_addresses(&self) -> Vec<String> {
        lock(&self.known).members.named.values().map(|it| it.orders.clone()).collect()
    }

    /// The index and the name of each place that is worth asking. Those of removed nodes are left
    /// out, unless there is no other.
    #[must_use]
    pub fn places(&self) -> Vec<(usize, String)> {
        let known = lock(&self.known);
        let places = &known.members.places;
        let mut turns = known.members.turns(0);
        if turns.iter().any(|at| !places[*at].is_removed) {
            turns.retain(|at| !places[*at].is_removed);
        }
        turns.into_iter().map(|at| (at, places[at].name.clone())).collect()
    }
}

impl Members {
    pub(super) fn new(given: Vec<String>) -> Self {
        let places: Vec<_> =
            given.into_iter().map(|name| Membership { name, ..Membership::default() }).collect();
        Self { given_count: places.len(), places, ..Self::default() }
    }

    /// The indexes of the places to ask, from `first` on, with those of removed nodes last.
    pub(super) fn turns(&self, first: usize) -> Vec<usize> {
        let all = (first..self.places.len()).chain(0..first);
        let mut turns: Vec<_> = all.filter(|at| !self.places[*at].is_withdrawn).collect();
        turns.sort_by_key(|at| self.places[*at].is_removed);
        turns
    }

    fn given(&self) -> Vec<String> {
        self.places[..self.given_count].iter().map(|it| it.name.clone()).collect()
    }

    fn learned(&self) -> Option<String> {
        let has_added = self.places.len() > self.given_count;
        serde_json::to_string(&(self.given(), &self.named)).ok().filter(|_| has_added)
    }

    fn recall(&mut self, learned: &str) {
        let parsed = serde_json::from_str::<(Vec<String>, BTreeMap<u8, Addresses>)>(learned);
        let Ok((given, named)) = parsed else { return };
        if given == self.given() && self.places.iter().all(|it| it.node.is_none()) {
            self.named = named;
            self.add_places(&[]);
        }
    }

    fn learn(&mut self, mut answers: Vec<Answer>) {
        answers.retain(|it| self.cluster.is_none() || it.view.cluster == self.cluster);
        // Single nodes and older builds name no addresses.
        let views = answers.iter().filter(|it| it.view.members.iter().any(|m| m.orders.is_some()));
        let newest = views
            .filter(|it| it.is_current() || it.view.commit_index >= self.commit_index)
            .max_by_key(|it| {
                (it.is_current(), it.view.term, it.view.primary, it.view.commit_index)
            });
        if let Some(answer) = newest {
            self.adopt(answer);
        }
        let mut reached = Vec::new();
        for (at, place) in self.places[..self.given_count].iter_mut().enumerate() {
            if let Some(answer) = answers.iter().find(|it| it.place == at) {
                place.node = Some(answer.view.node);
                place.is_removed = answer.is_removed();
                reached.extend(place.node.filter(|_| !place.is_removed));
            }
            if let Some((node, answer)) = place.node.zip(newest) {
                place.is_removed |= answer.view.member(node).is_none_or(|it| it.state == "removed");
            }
        }
        self.add_places(&reached);
    }

    /// Takes the members' addresses from one node's view.
    fn adopt(&mut self, answer: &Answer) {
        let mut before = std::mem::take(&mut self.named);
        for member in answer.view.members.iter().filter(|it| it.state != "removed") {
            let orders =
                member.orders.clone().filter(|it| answer.is_on_loopback || !is_loopback(it));
            let Some(orders) = orders else { continue };
            let admin_url = match &member.admin_url {
                Some(url) => answer.may_name(url, &orders).then(|| url.clone()),
                // A node that has restarted lacks the URLs of the members that are down.
                None => before
                    .remove(&member.node)
                    .filter(|it| it.orders == orders)
                    .and_then(|it| it.admin_url),
            };
            self.named.insert(member.node, Addresses { orders, admin_url });
        }
        self.cluster = answer.view.cluster.clone();
        self.commit_index = answer.view.commit_index;
    }

    /// Gives each member a place, unless a given one leads to it. `reached` has the ids of the
    /// members that have answered at a given place.
    fn add_places(&mut self, reached: &[u8]) {
        let mut added = self.places.split_off(self.given_count);
        added.iter_mut().for_each(|place| place.is_withdrawn = true);
        for (node, addresses) in &self.named {
            let Some(url) = addresses.admin_url.as_deref() else { continue };
            let mut given = self.places.iter().filter_map(|it| it.client.as_ref());
            if reached.contains(node) || given.any(|it| it.url() == url) {
                continue;
            }
            let name = url.to_owned();
            let node = Some(*node);
            match added.iter_mut().find(|it| it.node == node) {
                Some(place) => (place.name, place.is_withdrawn) = (name, false),
                None => added.push(Membership { name, node, ..Membership::default() }),
            }
        }
        self.places.extend(added);
    }
}

impl Answer {
    fn is_removed(&self) -> bool {
        self.view.member(self.view.node).is_some_and(|own| own.state == "removed")
    }

    /// True if the node is a member that knows a leader, and so hears of changes.
    fn is_current(&self) -> bool {
        self.view.leader.is_some() && !self.is_removed()
    }

    /// True if credentials may go to the admin `url` of the member whose order address is `orders`.
    fn may_name(&self, url: &str, orders: &str) -> bool {
        url.split_once("://").is_some_and(|(scheme, authority)| {
            let is_as_safe = scheme == "https" || (scheme == "http" && !self.has_tls);
            is_as_safe && (is_loopback(orders) || !is_loopback(authority))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ClusterMember, Link};

    /// The answer of node `place + 1`, over https. `states` are those of the nodes from 1 on.
    fn answer(place: usize, commit_index: u64, states: &[&str]) -> Answer {
        let members = states.iter().zip(1_u8..).map(|(state, node)| ClusterMember {
            node,
            state: (*state).to_owned(),
            link: Link::Unknown,
            orders: Some(format!("n{node}:9010")),
            admin_url: Some(format!("https://n{node}")),
            ..ClusterMember::default()
        });
        let view = Replication {
            node: place as u8 + 1,
            cluster: Some("east".into()),
            leader: Some(2),
            commit_index,
            members: members.collect(),
            ..Replication::default()
        };
        Answer { place, has_tls: true, is_on_loopback: false, view }
    }

    /// The places that are asked after this answer, in their order.
    fn after(members: &mut Members, answer: Answer) -> String {
        members.learn(vec![answer]);
        let names = members.turns(0).into_iter().map(|at| members.places[at].name.clone());
        names.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn new_members_are_asked_before_removed_ones_and_an_outdated_view_changes_nothing() {
        let members = &mut Members::new(vec!["given".into()]);
        assert_eq!(after(members, answer(0, 1, &["active", "joining"])), "given https://n2");
        let outdated = || answer(0, 2, &["removed", "active"]);
        assert_eq!(after(members, outdated()), "https://n2 given");
        let last = answer(1, 3, &["removed", "removed", "active"]);
        assert_eq!(after(members, last), "https://n3 given");
        assert_eq!(after(members, outdated()), "https://n3 given");
        let mut foreign = answer(0, 9, &["active", "active"]);
        foreign.view.cluster = Some("west".into());
        assert_eq!(after(members, foreign), "https://n3 given");
    }

    #[test]
    fn a_node_cannot_name_plain_http_its_own_loopback_or_a_path() {
        for (orders, url) in [
            ("n2:9010", "http://n2"),
            ("n2:9010", "n2:8080"),
            ("n2:9010", "./data"),
            ("n2:9010", "https://127.0.0.1:8080"),
            ("127.0.0.1:9010", "https://127.0.0.1:8080"),
        ] {
            let mut told = answer(0, 1, &["active", "active"]);
            let second = &mut told.view.members[1];
            second.orders = Some(orders.into());
            second.admin_url = Some(url.into());
            assert_eq!(after(&mut Members::new(vec!["given".into()]), told), "given", "{url}");
        }
    }

    #[test]
    fn learned_members_are_recalled_only_if_the_same_given_places_are_all_silent() {
        let earlier = &mut Members::new(vec!["given".into()]);
        after(earlier, answer(0, 1, &["active"]));
        assert_eq!(earlier.learned(), None);
        after(earlier, answer(0, 2, &["removed", "active"]));
        for (given, answers, last) in [
            ("given", vec![], "https://n2"),
            ("other", vec![], "other"),
            ("given", vec![answer(0, 1, &["active"])], "given"),
        ] {
            let mut members = Members::new(vec![given.into()]);
            members.learn(answers);
            members.recall(&earlier.learned().unwrap());
            assert_eq!(members.places.last().unwrap().name, last);
        }
    }
}
