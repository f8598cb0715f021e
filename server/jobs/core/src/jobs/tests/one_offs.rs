//! A one-off container runs once, and its job is gone afterwards, whatever becomes of its client.

use super::*;
use model::protocol::OwnLabel;

fn one_off() -> World {
    World::with(json!({"oneOff": "/db"}))
}

fn is_gone(world: &World) -> bool {
    world.core.snapshot().jobs.is_empty()
        && world.records.iter().all(|(path, it)| it.value.is_none() || path.ends_with("framework"))
}

#[test]
fn it_starts_by_itself_and_is_removed_after_its_end_also_by_another_leader() {
    for fails_over in [false, true] {
        let mut world = one_off();
        world.finish(TaskState::Failed);
        assert_eq!((world.states("/a"), world.job("/a").failure()), (vec![State::Failed], None));
        world.wait(5);
        if fails_over {
            world.fail_over(0);
        }
        assert!(!is_gone(&world));
        world.wait(5);
        assert!(is_gone(&world));
    }
}

#[test]
fn it_is_removed_if_no_agent_takes_it_but_not_while_it_runs() {
    let (mut waiting, mut running) = (one_off(), one_off());
    running.start();
    for world in [&mut waiting, &mut running] {
        world.wait(60);
        world.fail_over(0);
        world.wait(70);
    }
    assert!(is_gone(&waiting));
    assert_eq!(running.states("/a"), [State::Running]);
}

#[test]
fn only_its_task_has_the_label_for_the_agent() {
    let forged = World::with(json!({"labels": {OwnLabel::OneOff.key(): "true"}}));
    for (mut world, is_marked) in [(one_off(), true), (forged, false)] {
        assert_eq!(world.run("/a").is_err(), is_marked);
        let labels = world.offer(9).remove(0).labels.unwrap().labels;
        assert_eq!(labels.iter().any(|it| it.key == OwnLabel::OneOff.key()), is_marked);
    }
}

#[test]
fn nothing_makes_it_run_again_or_wait_for_it() {
    let mut world = one_off();
    for job in [json!({}), json!({"oneOff": "/db"}), json!({"id": "/b", "after": ["/a"]})] {
        assert_eq!(world.put(job), Err(Refusal::OneOff(id("/a"))));
    }
    let batch = [(id("/a"), Some(Arc::clone(&world.job("/a").definition)))].into();
    assert_eq!(
        Snapshot::default().check_batch(&batch, world.now.wall),
        Err(Refusal::OneOff(id("/a")))
    );
    for job in [json!({"oneOff": "/db", "retries": 1}), json!({"oneOff": "/bank/db"})] {
        assert!(format!("{:?}", definition(job).unwrap_err()).contains("/oneOff"));
    }
}
