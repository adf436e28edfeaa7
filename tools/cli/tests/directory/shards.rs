//! Shards that move between groups while clients write.

use crate::{GAVEL, SMALL, client, config, folder, start, until};
use gavel_directory::keys::{shard_of, shard_prefix};
use gavel_directory_client::etcd::{DeleteRequest, RangeRequest};
use gavel_directory_client::shards::{Change, Sharded};
use gavel_directory_client::{Api, Directory};
use gavel_lab::directory::{DirectorySetup, PrivateDirectory};
use std::time::Duration;

#[test]
fn appends_count_once_while_two_controllers_move_their_shards() {
    let groups = [1; 3].map(start);
    let root = groups[0].1.endpoints();
    let mut controller = client(&root);
    let mut keys = Sharded::new(client(&root));
    for (id, group) in (1..).zip(&groups) {
        controller.add_group(id, &group.1.endpoints()).unwrap();
    }
    assert!(controller.add_group(4, &root).is_err(), "one directory is one group");
    assert_eq!(controller.change_shards(Change::Join(1)), Ok(64));
    let controllers = [2, 3].map(|id| {
        let mut controller = client(&root);
        let changes = [Change::Join(id), Change::Leave(id), Change::Join(id)];
        std::thread::spawn(move || changes.map(|change| controller.change_shards(change).unwrap()))
    });
    let mut rounds = 0;
    while rounds == 0 || controllers.iter().any(|it| !it.is_finished()) {
        (0..40).for_each(|key| keys.append([key], "x").unwrap());
        rounds += 1;
    }
    controllers.into_iter().for_each(|it| _ = it.join().unwrap());
    controller.change_shards(Change::Leave(1)).unwrap();
    for key in 0..40 {
        let kv = keys.get([key]).unwrap().unwrap();
        assert_eq!((kv.value.len() as i64, kv.version), (rounds, rounds));
        let left = controller.range(RangeRequest::prefix(shard_prefix(shard_of(&[key]))));
        assert_eq!(left.unwrap().count, 0, "the old group deletes what it gave away");
    }
}

#[test]
fn a_move_waits_for_a_group_that_is_down_and_another_controller_finishes_it() {
    let (_one, first) = start(1);
    let (_two, mut second) = start(1);
    let root = first.endpoints();
    let mut controller = client(&root);
    let mut keys = Sharded::new(client(&root));
    for (id, group) in [(1, &first), (2, &second)] {
        controller.add_group(id, &group.endpoints()).unwrap();
        controller.change_shards(Change::Join(id)).unwrap();
    }
    let key_in = |shard| (0_u32..).map(u32::to_le_bytes).filter(move |key| shard_of(key) == shard);
    let value = |at| vec![7; if at < 2 { 1_000_000 } else { 10 }];
    key_in(64).zip(0..140).for_each(|(key, at)| keys.put(key, value(at)).unwrap());
    second.nodes[0].kill().unwrap();
    let mut hasty = config(&root, Api::Binary);
    hasty.timeout = Duration::from_millis(300);
    until("an unfinished change", || {
        Directory::new(hasty.clone()).change_shards(Change::Leave(2)).unwrap_err();
        controller.shard_map().unwrap().moving.pop_first()
    });
    keys.put(key_in(1).next().unwrap(), "a shard that does not move is served").unwrap();
    second.nodes[0].restart().unwrap();
    controller.change_shards(Change::Leave(2)).unwrap();
    assert!(
        key_in(64).zip(0..140).all(|(key, at)| *keys.get(key).unwrap().unwrap().value == value(at))
    );
}

#[test]
fn shards_stay_served_when_their_new_group_has_no_room() {
    let (_one, first) = start(1);
    let dir = folder();
    let config = format!("{SMALL}[directory_server]\nquota_mib = 1\n");
    let setup = DirectorySetup { nodes: 1, dir: dir.path().into(), config, ..Default::default() };
    let small = PrivateDirectory::start(GAVEL.as_ref(), &setup).unwrap();
    let root = first.endpoints();
    let mut filler = client(&small.endpoints());
    let mut controller = client(&root);
    let mut keys = Sharded::new(client(&root));
    controller.add_group(1, &root).unwrap();
    controller.add_group(2, &small.endpoints()).unwrap();
    controller.change_shards(Change::Join(1)).unwrap();
    let key = (0_u32..).map(u32::to_le_bytes).find(|key| shard_of(key) == 64).unwrap();
    keys.put(key, vec![7; 600_000]).unwrap();
    filler.put("ballast", vec![0; 600_000]).unwrap();
    let before = controller.shard_map().unwrap();
    let refusal = controller.change_shards(Change::Join(2)).unwrap_err().to_string();
    assert!(refusal.contains("nothing was moved: group 2"), "{refusal}");
    assert_eq!(controller.shard_map().unwrap(), before);

    // The same change, begun while the group still had room.
    let mut begun = before;
    begun.number += 1;
    begun.joined.insert(2);
    begun.owners.insert(64, 2);
    begun.moving.insert(64, Some(1));
    controller.put("/gavel/shards/map", serde_json::json!(begun).to_string()).unwrap();
    assert_eq!(controller.change_shards(Change::Leave(2)), Ok(0));
    assert_eq!(keys.get(key).unwrap().unwrap().value.len(), 600_000);
    filler.delete(DeleteRequest::key("ballast")).unwrap();
    assert_eq!(controller.change_shards(Change::Join(2)), Ok(32));

    // A group that is full to the last byte can still give its shards away.
    for size in [100_000, 5_000, 100, 1] {
        (0_u32..).find(|n| filler.put(format!("{size}-{n}"), vec![0; size]).is_err());
    }
    assert_eq!(controller.change_shards(Change::Leave(2)), Ok(32));
    assert_eq!(keys.get(key).unwrap().unwrap().value.len(), 600_000);
}
