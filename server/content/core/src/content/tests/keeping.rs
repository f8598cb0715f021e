//! Names, sweeping, and the off-site repository.

use std::time::Duration;

use model::content::ImageName;
use model::content::messages::{Report, Seeded, Writes};
use model::{PathId, VolumeId};

use super::{A, B, DAY, Machine, World, agent};
use crate::{Change, Refusal, without_machines};

const HOUR: Duration = Duration::from_secs(3_600);
const TOOL: &str = "ekiden.invalid/shop/tool:1";

#[test]
fn only_what_is_neither_needed_nor_pushed_is_swept_after_a_day() {
    let mut world = World::of(&["a", "b"]);
    world.deploy(A);
    world.upload(B, TOOL);
    world.advance(2 * DAY);
    world.needs.roots.clear();
    world.advance(DAY - HOUR);
    assert_eq!(world.holders(A).len(), 2);
    world.advance(2 * HOUR);
    assert_eq!((world.holders(A).len(), world.holders(B).len(), world.records.len()), (0, 2, 1));
}

#[test]
fn a_claim_a_failover_and_a_jump_of_the_clock_each_leave_a_whole_grace() {
    let delays: [fn(&mut World); 2] = [|it| it.upload(A, "site"), |it| it.fail_over(true)];
    for delay in delays {
        let mut world = World::of(&["a", "b"]);
        world.upload(A, "site");
        world.advance(DAY - HOUR);
        delay(&mut world);
        world.skew = 30 * DAY;
        world.advance(DAY - HOUR);
        assert_eq!(world.holders(A).len(), 2);
    }
}

#[test]
fn nothing_is_swept_in_a_read_only_restore_in_a_resync_or_before_all_agents_are_listed() {
    let obstacles: [fn(&mut World); 3] = [
        |it| it.core.get_mut().rehearse(true),
        |it| it.needs.is_resyncing = true,
        |it| it.fail_over(false),
    ];
    for obstacle in obstacles {
        let mut world = World::of(&["a", "b"]);
        world.upload(A, "site");
        obstacle(&mut world);
        world.advance(2 * DAY);
        assert_eq!(world.holders(A).len(), 2);
    }
}

#[test]
fn an_unknown_item_is_kept_like_a_volume_and_not_copied() {
    let mut world = World::of(&["a", "b"]);
    world.machine(&agent("a")).held.insert(B);
    world.deploy(A);
    world.advance(6 * DAY);
    assert_eq!(world.holders(B), [agent("a")]);
    world.advance(DAY + HOUR);
    assert_eq!(world.holders(B), []);
}

#[test]
fn a_tag_moves_to_the_newest_push_also_if_a_failover_comes_between() {
    let mut world = World::of(&["a", "b"]);
    world.upload(B, TOOL);
    let before = world.records.clone();
    world.advance(HOUR);
    world.upload(A, TOOL);
    for _ in 0..2 {
        let state = world.core.snapshot();
        assert_eq!(state.pushed(&ImageName::parse(TOOL).unwrap()), Some(A));
        assert_eq!(
            state.pushed_images(),
            [(PathId::parse("/shop").unwrap(), format!("{TOOL}@{A}"))]
        );
        assert_eq!(state.items[&B].names[0].text, "ekiden.invalid/shop/tool");
        world.records.extend(before.clone());
        world.fail_over(true);
    }
}

#[test]
fn a_removed_image_goes_at_once_unless_a_rollback_needs_it() {
    let mut world = World::of(&["a", "b"]);
    world.needs.roots.insert(B);
    for root in [A, B] {
        world.upload(root, TOOL);
        let mut remove = || {
            world.run(|core, cx, needs| {
                core.change(cx, Change::Remove { root, name: TOOL.to_owned() }, needs)
            })
        };
        assert_eq!([remove(), remove()], [Ok(()), Err(Refusal::NotPushed(TOOL.to_owned()))]);
    }
    assert_eq!((world.holders(A).len(), world.holders(B).len()), (0, 2));
}

fn with_offsite() -> World {
    let mut world = World::of(&["a", "b"]);
    world.location = Some("first".to_owned());
    world.fail_over(true);
    world
}

#[test]
fn what_is_needed_goes_off_site_and_to_each_new_location_until_it_is_swept() {
    let mut world = with_offsite();
    world.deploy(A);
    world.upload(B, "draft");
    assert_eq!(world.offsite, Some([A].into()));
    world.offsite = None;
    world.requests.clear();
    world.run(|core, cx, _| core.offsite_is(cx, Some("second".to_owned())));
    world.advance(HOUR);
    let tries =
        world.requests.iter().filter(|(_, it)| it.jobs.iter().any(|it| it.order.goes_offsite()));
    assert!((5..15).contains(&tries.count()));
    assert!(world.core.snapshot().problem_of(&A).unwrap().contains("restic has failed"));
    world.offsite = Some([].into());
    world.advance(HOUR);
    assert_eq!((&world.offsite, world.core.snapshot().problem_of(&A)), (&Some([A].into()), None));
    world.needs.roots.clear();
    world.advance(DAY + HOUR);
    assert_eq!((world.offsite, world.records.len()), (Some([].into()), 0));
}

#[test]
fn after_the_loss_of_everything_it_comes_back_even_if_the_backup_is_older_than_the_save() {
    let mut world = with_offsite();
    world.core.get_mut().rehearse(true);
    world.deploy(A);
    assert_eq!(world.offsite, Some([].into()));
    let backup = world.records.clone();
    world.run(|core, _, _| core.rehearse(false));
    let restored = backup.iter().map(|(path, value)| {
        (path.clone(), without_machines(path, value).unwrap().value.unwrap().to_vec())
    });
    world.records = restored.collect();
    world.machines = [(agent("x"), Machine::default()), (agent("y"), Machine::default())].into();
    world.fail_over(true);
    assert_eq!(world.holders(A).len(), 2);
}

#[test]
fn an_unwritten_volume_is_remembered_through_a_failover_but_not_through_a_restore() {
    let (mut world, id) = (World::of(&["a"]), VolumeId::named("v").unwrap());
    let volumes = vec![Seeded { id: id.clone(), state: Writes::NoneSoFar }];
    world.run(|core, cx, _| core.wake(cx));
    world.run(|core, cx, _| {
        core.reported(cx, &agent("a"), Report { volumes, ..Report::default() });
    });
    world.lose(&agent("a"));
    for generation in [0, 1] {
        world.restore_generation = generation;
        world.fail_over(true);
        assert_eq!(world.core.snapshot().is_unwritten(&agent("a"), &id), generation == 0);
    }
    assert!(world.records.is_empty());
}
