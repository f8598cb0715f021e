//! What frameworks that follow the agents are told, and the tasks that leave last.

use model::protocol::OwnLabel;
use model::roster::Notice;

use super::agents::end_task;
use super::*;

fn labels(keys: &[&str]) -> Option<pb::Labels> {
    Some(pb::Labels {
        labels: keys
            .iter()
            .map(|&key| pb::Label { key: key.into(), value: Some("true".into()) })
            .collect(),
    })
}

fn follow(cluster: &mut TestMaster) -> Vec<Effect> {
    let (id, labels) = (
        Some(pb::FrameworkId { value: "m-0000".into() }),
        labels(&[OwnLabel::FollowsAgents.key(), OwnLabel::MovesTasks.key()]),
    );
    cluster.subscribe(pb::FrameworkInfo { id, labels, ..framework_info("F") })
}

fn told(effects: &[Effect]) -> Vec<String> {
    let messages = events(effects).into_iter().filter_map(|it| it.message.as_ref());
    let notices: Vec<Notice> =
        messages.map(|it| model::copying::decode(&it.data).unwrap()).collect();
    assert!(notices.last().is_none_or(|it| it.is_complete));
    let lines = notices.into_iter().flat_map(|it| it.agents).map(|(id, entry)| {
        match entry.map(|it| it.standing) {
            None => format!("{id} left"),
            Some(it) if it.is_emptying => format!("{id} emptying"),
            Some(it) if it.is_deactivated => format!("{id} deactivated"),
            Some(_) => id.to_string(),
        }
    });
    lines.collect()
}

fn killed(effects: &[Effect]) -> Vec<&str> {
    frames(effects)
        .into_iter()
        .filter_map(
            |it| if let Body::KillTask(kill) = it { Some(&*kill.task_id.value) } else { None },
        )
        .collect()
}

#[test]
fn only_a_follower_hears_of_agents_that_come_change_and_go() {
    let mut cluster = busy();
    assert!(told(&cluster.register(TOTAL)).is_empty());
    assert_eq!(told(&follow(&mut cluster)), ["m-S0", "m-S1"]);
    assert_eq!(told(&cluster.register(TOTAL)), ["m-S2"]);
    assert_eq!(told(&cluster.operate_ok(Switch::Deactivate("m-S1".into()))), ["m-S1 deactivated"]);
    assert_eq!(told(&cluster.operate_ok(Switch::Reactivate("m-S1".into()))), ["m-S1"]);
    assert_eq!(told(&cluster.wait(40)), ["m-S0 left", "m-S1 left", "m-S2 left"]);
}

#[test]
fn a_new_leader_lists_the_agents_that_are_not_back_yet() {
    let mut cluster = busy().fail_over();
    assert_eq!(told(&follow(&mut cluster)), ["m-S0"]);
    assert_eq!(told(&cluster.wait(61)), ["m-S0 left"]);
}

#[test]
fn a_task_leaves_last_even_after_the_drain_has_timed_out() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let last =
        pb::TaskInfo { labels: labels(&[OwnLabel::LeavesLast.key()]), ..task("last", "cpus:1") };
    cluster.accept(&[cluster.offer_on("m-S0")], &[task("t", "cpus:1"), last]);
    follow(&mut cluster);
    cluster.settings().drain_timeout = std::time::Duration::from_secs(2);
    assert_eq!(told(&cluster.operate_ok(drain("m-S0", None, false))), ["m-S0 emptying"]);
    assert_eq!(killed(&cluster.wait(3)), ["t"]);
    let effects = end_task(&mut cluster);
    assert_eq!(told(&effects), ["m-S0 deactivated"]);
    assert_eq!(killed(&effects), ["last"]);
}
