//! Two copies of everything, and where launches find them.

use std::time::Duration;

use model::content::Digest;
use model::content::messages::Order;

use super::{A, B, DAY, Machine, World, agent};

#[test]
fn an_unused_store_sends_and_stores_nothing() {
    let mut world = World::of(&["a", "b"]);
    world.advance(DAY);
    assert!(
        world.requests.is_empty() && world.records.is_empty() && world.core.next_timer().is_none()
    );
}

#[test]
fn an_upload_is_held_on_two_hosts_and_the_next_of_its_group_on_the_same_agents() {
    let mut world = World::of(&["a1", "a2", "a3", "a4", "b1"]);
    world.upload(A, "site");
    let holders = world.holders(A);
    assert!(holders.len() == 2 && holders.contains(&agent("b1")), "{holders:?}");
    ["c", "d", "e", "f"].iter().for_each(|it| world.add(&agent(it), Machine::default()));
    world.upload(B, "site");
    assert_eq!(world.holders(B), holders);
    assert!(!world.core.snapshot().is_copying(&B));
}

#[test]
fn the_second_copy_follows_when_an_agent_joins() {
    let mut world = World::of(&["a"]);
    world.upload(A, "site");
    world.add(&agent("b"), Machine::default());
    assert_eq!(world.holders(A).len(), 2);
}

#[test]
fn a_lost_emptied_or_drained_holder_is_replaced_and_a_surplus_released() {
    let mut world = World::of(&["a", "b", "c"]);
    world.deploy(A);
    let first = world.holders(A)[0].clone();
    let machine = world.lose(&first);
    assert_eq!(world.holders(A).len(), 2);
    world.add(&first, machine);
    assert_eq!(world.holders(A).len(), 2);

    let emptied = world.holders(A)[0].clone();
    world.machine(&emptied).held.clear();
    world.advance(Duration::from_secs(601));
    assert_eq!(world.holders(A).len(), 2);

    let drained = world.holders(A)[0].clone();
    world.machine(&drained).is_deactivated = true;
    world.list(std::slice::from_ref(&drained), true);
    assert!(world.holders(A).len() == 2 && !world.holders(A).contains(&drained));
}

#[test]
fn a_full_agent_is_passed_over_with_its_reason_and_tried_again_later() {
    let mut world = World::of(&["a"]);
    world.deploy(A);
    world.add(&agent("b"), Machine { host: "b".to_owned(), is_full: true, ..Machine::default() });
    let state = world.core.snapshot();
    assert_eq!(
        (state.problem_of(&A), state.is_copying(&A)),
        (Some("b could not take a copy: the disk is full"), false)
    );
    world.machine(&agent("b")).is_full = false;
    world.advance(Duration::from_secs(31));
    assert_eq!((world.holders(A).len(), world.core.snapshot().problem_of(&A)), (2, None));
}

#[test]
fn a_new_leader_releases_nothing_before_the_holders_are_verified() {
    let mut world = World::of(&["a", "b"]);
    world.deploy(A);
    world.machines.insert(agent("c"), Machine { held: [A].into(), ..Machine::default() });
    world.machine(&agent("a")).loses_requests = true;
    world.fail_over(true);
    world.advance(Duration::from_secs(60));
    assert_eq!(world.holders(A).len(), 3);
    world.machine(&agent("a")).loses_requests = false;
    world.advance(Duration::from_secs(5));
    assert_eq!(world.holders(A).len(), 2);
}

#[test]
fn a_release_that_has_not_arrived_is_cancelled_when_the_others_are_lost() {
    let mut world = World::of(&["a", "b"]);
    world.deploy(A);
    world.machine(&agent("a")).is_deactivated = true;
    world.list(&[agent("a")], true);
    world.machine(&agent("a")).loses_requests = true;
    world.add(&agent("c"), Machine::default());
    let mut jobs = world.requests.iter().flat_map(|(_, it)| &it.jobs);
    assert!(jobs.any(|it| it.order == Order::Release(vec![A])));
    world.lose(&agent("b"));
    world.lose(&agent("c"));
    world.machine(&agent("a")).loses_requests = false;
    world.advance(Duration::from_secs(60));
    assert_eq!(world.holders(A), [agent("a")]);
}

#[test]
fn nothing_is_copied_before_all_agents_are_listed() {
    let mut world = World::of(&["a", "b", "c"]);
    world.deploy(A);
    world.machines.remove(&world.holders(A)[0]);
    world.fail_over(false);
    world.advance(Duration::from_secs(60));
    assert_eq!(world.holders(A).len(), 1);
    world.list(&[], true);
    assert_eq!(world.holders(A).len(), 2);
}

#[test]
fn a_request_stays_short_however_much_has_to_be_copied() {
    let mut world = World::of(&["a"]);
    (0..200).for_each(|it| world.deploy(Digest([it; 32])));
    world.add(&agent("b"), Machine::default());
    assert_eq!(world.machine(&agent("b")).held.len(), 200);
    assert_eq!(world.requests.iter().map(|(_, it)| it.jobs.len()).max(), Some(32));
}

#[test]
fn the_only_holder_gets_an_answer_to_its_own_want() {
    let (mut world, only) = (World::of(&["a"]), agent("a"));
    world.deploy(A);
    world.machine(&only).wants = vec![A];
    world.list(std::slice::from_ref(&only), true);
    let (_, request) = world.requests.last().unwrap();
    assert_eq!(request.sources, [(A, Ok(Vec::new()))]);
}

#[test]
fn a_want_gets_the_holders_or_nothing_while_they_are_unverified_or_else_an_error() {
    let mut world = World::of(&["a", "b"]);
    world.deploy(A);
    let answer = |world: &mut World| {
        world.add(
            &agent("c"),
            Machine { wants: vec![A], is_deactivated: true, ..Machine::default() },
        );
        let (_, request) = world.requests.iter().rfind(|(id, _)| *id == agent("c")).unwrap();
        request.sources.first().map(|(_, it)| it.clone())
    };
    assert_eq!(answer(&mut world), Some(Ok(vec!["a:5051".to_owned(), "b:5051".to_owned()])));
    world.lose(&agent("a"));
    world.machine(&agent("b")).loses_requests = true;
    world.list(&[agent("b")], true);
    assert_eq!(answer(&mut world), None);
    world.lose(&agent("b"));
    assert!(answer(&mut world).unwrap().unwrap_err().contains("run `ekiden deploy`"));
}
