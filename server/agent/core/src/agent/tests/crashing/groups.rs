//! The same for three groups. One is on the bridge and is killed, one has a task that the engine refuses, and the tasks
//! of the third finish one after the other.

use super::*;
use crate::fixtures::{group, member};

/// Each executor with its network and its tasks.
const GROUPS: [(&str, bool, [&str; 2]); 3] =
    [("killed", true, ["a", "b"]), ("refused", true, ["c", "d"]), ("finishing", false, ["x", "y"])];

impl World {
    /// The request for the group that begins with `task`.
    pub(super) fn run_group(&mut self, task: &str) -> Option<master_frame::Body> {
        let (id, is_bridged, [first, second]) = GROUPS.into_iter().find(|it| it.2[0] == task)?;
        let request =
            group(id, is_bridged, vec![member(first, Kind::Docker), member(second, Kind::Process)]);
        self.booked.insert(id.to_owned(), request.launch_id.clone());
        Some(master_frame::Body::RunGroup(request.into()))
    }
}

fn play(scenario: &Scenario) -> (u32, Vec<u32>) {
    let mut world = launched(scenario, &["a", "b", "c", "d", "x", "y"]);
    for task in ["x", "y"] {
        let state = world.engine.containers.get_mut(world.names[task].first().unwrap());
        assert_eq!(
            state.map(|it| std::mem::replace(it, State::Exited(0))),
            Some(State::Running),
            "{scenario:?}"
        );
        world.settle();
    }
    world.engine.execute_late_calls();
    let steps = world.step;
    (0..3).for_each(|_| world.pass(61));

    let ends: Vec<_> = world.master_tasks.values().map(MasterTask::state).collect();
    let [killed, failed, finished] = [TaskState::Killed, TaskState::Failed, TaskState::Finished];
    assert_eq!(ends, [killed, killed, failed, killed, finished, finished], "{scenario:?}");
    assert_eq!(world.booked, BTreeMap::new(), "still booked after {scenario:?}");
    assert!(world.names.values().all(|names| names.len() == 1), "{scenario:?}");
    assert!(world.engine.starts.values().all(|starts| *starts == 1), "{scenario:?}");
    assert_eq!(world.engine.containers.len(), 0, "left in the engine by {scenario:?}");
    (steps, world.calls)
}

#[test]
fn groups_start_and_end_together_whenever_the_crash_and_the_kill_happen() {
    for (order, fate) in
        ORDERS.into_iter().zip([Fate::Lost, Fate::Late, Fate::VeryLate, Fate::Late])
    {
        let baseline =
            Scenario { has_groups: true, ..Scenario::without_crash(KINDS[0], order, fate) };
        let (steps, _) = play(&baseline);
        for crash in 1..=steps {
            play(&Scenario {
                crashes: vec![crash],
                kill_at: crash * 37 % steps,
                ..baseline.clone()
            });
        }
    }
}
