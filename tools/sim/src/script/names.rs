//! Symbolic node names, so that a script need not know an election's winner.

use super::command::Stop;
use super::show::list;
use super::world::World;
use gavel_raft::NodeSet;

/// Options whose values are nodes.
const OF_NODES: &[&str] = &["from", "to", "add", "learner", "witness", "remove"];

/// Replaces `leader` (of the highest term), `others` (the rest) and `everybody` with node numbers.
///
/// `role=leader` and `expect leader=1` are left unchanged.
pub(super) fn resolve(world: &World, command: &str) -> Result<String, Stop> {
    let mut words = command.split_whitespace();
    let mut resolved = Vec::from_iter(words.next().map(String::from));
    for word in words {
        resolved.push(match word.split_once('=') {
            Some((key, _)) if !OF_NODES.contains(&key) => word.to_owned(),
            _ => nodes(world, word)?,
        });
    }
    Ok(resolved.join(" "))
}

fn nodes(world: &World, word: &str) -> Result<String, Stop> {
    let is_end = |c: char| !c.is_ascii_alphanumeric();
    let has = |name: &str| word.split(is_end).any(|part| part == name);
    let word = word.replace("everybody", &list(world.everybody()));
    if !has("leader") && !has("others") {
        return Ok(word);
    }
    let Some(leader) = world.cluster.leader() else {
        return Err(Stop::Disagrees(format!("nobody leads, so that {word} is nobody")));
    };
    let others = list(world.everybody().without(NodeSet::one(leader)));
    Ok(word.replace("leader", &leader.to_string()).replace("others", &others))
}
