//! Apps that borrow the volume of another.

use serde_json::json;
use wire::volumes::Protection;

use super::residents::with_volume;
use super::world::{World, id};
use crate::command::AppChange;
use crate::effect::{Call, VolumeRefusal};
use crate::run_spec::RunSpec;

fn borrower(source: &str) -> RunSpec {
    with_volume(
        "/backup",
        2,
        json!({"containerPath": "/data", "hostPath": source, "mode": "RW"}),
        json!({}),
    )
}

fn household(move_on_drain: bool) -> World {
    let mut world = World::protected(Protection { move_on_drain, ..Protection::default() });
    world.roll_out(borrower("volume:db/data"));
    assert_eq!(world.running_on(), ["S0"; 3]);
    world
}

#[test]
fn borrowers_stay_with_their_data_and_move_with_it() {
    for moves in [false, true] {
        let mut world = household(moves);
        world.restart();
        world.rest();
        world.drain("S0");
        world.wait(40);
        let agents = world.running_on();
        assert_eq!((agents[0] != "S0", &agents[..]), (moves, &[agents[0]; 3][..]));
        let lent = world.calls.iter().rev().find_map(|call| {
            let Call::Accept { launches, .. } = call else { return None };
            launches.iter().find_map(|it| it.mounted.as_ref())
        });
        assert_eq!(lent.unwrap().volumes[0].uuid(), world.held());
    }
}

#[test]
fn borrowers_outlast_a_suspension_but_not_the_destruction_of_their_lender() {
    let mut world = household(false);
    world.scale("/db", 0).unwrap();
    world.rest();
    assert_eq!(world.running_on(), ["S0"; 2]);
    world.change(vec![AppChange::Delete(id("/db"))], true).unwrap();
    world.rest();
    assert!(world.running_on().is_empty());
}

#[test]
fn a_borrowed_volume_has_to_exist_exactly_once() {
    let mut world = household(false);
    assert_eq!(world.scale("/db", 2), Err(VolumeRefusal::Lent(id("/backup"), id("/db")).into()));
    let misspelt = AppChange::Put { spec: Box::new(borrower("volume:db/date")), based_on: None };
    let refusal = VolumeRefusal::NotLent(id("/backup"), id("/db"), "date".into());
    assert_eq!(world.change(vec![misspelt], true), Err(refusal.into()));
}
