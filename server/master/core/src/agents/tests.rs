use model::TaskState;
use proto::link::{self, agent_frame, master_frame, refused};
use proto::mesos::v1::resource::RevocableInfo;

use crate::fixture::{
    TestMaster, cluster, description, events, frames, offers, persisted_at, reply, sent_updates,
    task, updates,
};
use crate::{Command, Effect, LinkId, Reply};

const TOTAL: &str = "cpus:4;mem:1000;ports:[31000-31009]";

fn position(effects: &[Effect], wanted: impl Fn(&Effect) -> bool) -> usize {
    effects.iter().position(wanted).expect("no effect matches")
}

#[test]
fn an_agent_is_persisted_before_its_registration_is_confirmed() {
    let mut cluster = cluster();
    let effects = cluster.register(TOTAL);
    let sent_at = position(&effects, |effect| matches!(effect, Effect::SendFrame { .. }));
    assert!(persisted_at(&effects) < sent_at);
    let master_frame::Body::Registered(registered) = frames(&effects)[0] else {
        panic!("expected Registered")
    };
    assert_eq!(registered.agent_id.value, "m-S0");
    assert_eq!((registered.terms.ping_timeout_ms, registered.terms.max_pings), (3_000, 5));
    assert!(cluster.records.contains_key("/master/agents/m-S0"));
}

#[test]
fn an_agent_that_missed_the_registration_reply_keeps_its_id() {
    let mut cluster = cluster().agent(TOTAL);
    cluster.close_link("m-S0");
    let register = link::Register {
        agent: description(5051, TOTAL),
        nonce: "nonce-0".into(),
        ..Default::default()
    };
    let link = cluster.open_link();
    let effects = cluster.first_frame(link, agent_frame::Body::Register(register));
    // The agent never received its id, so it gets the same reply as a new agent.
    let master_frame::Body::Registered(registered) = frames(&effects)[0] else {
        panic!("expected Registered")
    };
    assert_eq!(registered.agent_id.value, "m-S0");
    assert_eq!(cluster.master.agents.registered.len(), 1);
}

#[test]
fn an_agent_stays_connected_while_it_answers_pings() {
    let mut cluster = cluster().agent(TOTAL);
    let effects = cluster.wait_with_pongs(LinkId(0), 60);
    let pings = frames(&effects)
        .into_iter()
        .filter(|frame| matches!(frame, master_frame::Body::Ping(_)))
        .count();
    assert_eq!(pings, 20);
    assert!(cluster.get_agent("m-S0").is_connected());
}

#[test]
fn a_silent_agent_is_unreachable_after_fifteen_seconds() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.wait(14);
    assert!(cluster.get_agent("m-S0").is_connected());
    cluster.wait(4); // Its last frame came with the update, so the fifth unanswered ping is at 15 s.
    assert!(cluster.master.agents.registered.is_empty());
    assert!(cluster.master.agents.unreachable.contains_key("m-S0"));
}

#[test]
fn agent_loss_is_persisted_before_frameworks_are_notified() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    let effects = cluster.wait(15);
    assert_eq!(sent_updates(&effects), ["TASK_UNREACHABLE: Agent m-S0 is unreachable"]);
    let update = position(
        &effects,
        |effect| matches!(effect, Effect::SendEvent { event, .. } if event.update.is_some()),
    );
    let failure = position(
        &effects,
        |effect| matches!(effect, Effect::SendEvent { event, .. } if event.failure.is_some()),
    );
    assert!(persisted_at(&effects) < update && update < failure);
    assert!(updates(&effects)[0].unreachable_time.is_some());
    assert!(updates(&effects)[0].uuid.is_none());
}

#[test]
fn closing_a_link_rescinds_the_agents_offers_immediately() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    let effects = cluster.close_link("m-S0");
    let rescinded: Vec<_> =
        events(&effects).into_iter().filter_map(|event| event.rescind.as_ref()).collect();
    assert_eq!(rescinded[0].offer_id.value, offer.as_str());
    assert!(cluster.master.offers.is_empty());
    assert!(offers(&cluster.wait(14)).is_empty());
}

#[test]
fn an_agent_that_reconnects_in_time_keeps_its_tasks() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    cluster.wait(10);
    let held = [(task("t", "cpus:1"), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert!(sent_updates(&effects).is_empty());
    assert_eq!(offers(&effects).len(), 1);
    assert_eq!(cluster.get_task("t").state, TaskState::Running);
    let link = cluster.get_agent("m-S0").link.unwrap();
    cluster.wait_with_pongs(link, 10);
    assert!(cluster.get_agent("m-S0").is_connected(), "the old deadline no longer applies");
}

#[test]
fn a_second_link_replaces_the_first() {
    let mut cluster = cluster().agent(TOTAL);
    let effects = cluster.reregister("m-S0", TOTAL, &[]);
    assert!(effects.contains(&Effect::CloseLink { link: LinkId(0) }));
    cluster.apply(Command::LinkClosed { link: LinkId(0) });
    assert_eq!(cluster.get_agent("m-S0").link, Some(LinkId(1)));
}

#[test]
fn an_unreachable_agent_comes_back_with_its_tasks() {
    let mut cluster =
        cluster().agent(TOTAL).framework("F").running("t", "cpus:1;ports:[31001-31001]");
    cluster.close_link("m-S0");
    cluster.wait(20);
    assert_eq!(cluster.get_framework().unreachable_tasks.len(), 1);
    let held = [(task("t", "cpus:1;ports:[31001-31001]"), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert_eq!(sent_updates(&effects), ["TASK_RUNNING: Agent reregistered"]);
    assert!(cluster.get_framework().unreachable_tasks.is_empty());
    assert_eq!(
        *cluster.get_agent("m-S0").ledger.used(),
        crate::fixture::resources("cpus:1;ports:[31001-31001]")
    );
    assert!(cluster.master.agents.unreachable.is_empty());
}

#[test]
fn a_task_that_never_arrived_is_dropped_when_the_agent_returns() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let offer = cluster.offer_on("m-S0");
    cluster.accept(&[offer], &[task("t", "cpus:1")]);
    cluster.close_link("m-S0");
    let effects = cluster.reregister("m-S0", TOTAL, &[]);
    assert_eq!(
        sent_updates(&effects),
        ["TASK_DROPPED: Reconciliation: Task is unknown to the agent"]
    );
    assert_eq!(offers(&effects).len(), 1, "its resources are offered again");
}

#[test]
fn a_running_task_that_the_agent_no_longer_reports_is_gone() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let effects = cluster.reregister("m-S0", TOTAL, &[]);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Reconciliation: Task is unknown to the agent"]);
    assert_eq!(cluster.get_framework().completed_tasks.len(), 1);
}

#[test]
fn a_reported_task_can_use_the_port_of_a_task_that_the_agent_lost() {
    let port = "cpus:1;ports:[31001-31001]";
    let mut cluster = cluster().agent(TOTAL).framework("F").running("younger", port);
    let held = [(task("older", port), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Reconciliation: Task is unknown to the agent"]);
    assert_eq!(*cluster.get_agent("m-S0").ledger.used(), crate::fixture::resources(port));
}

#[test]
fn a_new_agent_at_the_same_address_replaces_the_old_one() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let register = link::Register {
        agent: description(5051, TOTAL),
        nonce: "other".into(),
        ..Default::default()
    };
    let link = cluster.open_link();
    let effects = cluster.first_frame(link, agent_frame::Body::Register(register));
    assert_eq!(
        sent_updates(&effects),
        ["TASK_LOST: Agent node removed: a new agent registered at the same address"]
    );
    assert_eq!(cluster.master.agents.registered.keys().next().unwrap().as_str(), "m-S1");
    assert!(!cluster.records.contains_key("/master/agents/m-S0"));
}

#[test]
fn an_agent_that_has_seen_a_newer_leader_is_refused() {
    let mut cluster = cluster();
    let register =
        link::Register { agent: description(5051, TOTAL), nonce: "x".into(), ..Default::default() };
    let link = cluster.open_link();
    let body = Some(agent_frame::Body::Register(register));
    let frame = Box::new(link::AgentFrame { epoch: 8, link: 0, body });
    let effects = cluster.apply(Command::AgentFrame { link, frame });
    let master_frame::Body::Refused(refused) = frames(&effects)[0] else {
        panic!("expected Refused")
    };
    assert_eq!(refused.reason(), refused::Reason::NotLeading);
    assert!(effects.contains(&Effect::CloseLink { link }));
    assert!(cluster.master.agents.registered.is_empty());
}

#[test]
fn a_disk_changes_the_state_only_while_it_is_nearly_full() {
    let mut cluster = cluster().agent(TOTAL);
    for (used, expected, is_change) in
        [(50, None, false), (90, Some(90), true), (90, Some(90), false), (89, None, true)]
    {
        let before = cluster.master.snapshot();
        let pong = link::Pong { sequence: 1, disk_used_percent: Some(used) };
        cluster.frame(LinkId(0), agent_frame::Body::Pong(pong));
        let after = cluster.master.snapshot();
        assert_eq!(after.agents.values().next().unwrap().nearly_full_disk, expected);
        assert_eq!(!before.agents.ptr_eq(&after.agents), is_change, "{used}");
    }
}

#[test]
fn frames_of_another_epoch_are_dropped() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let body = Some(agent_frame::Body::Pong(link::Pong { sequence: 1, disk_used_percent: None }));
    let frame = Box::new(link::AgentFrame { epoch: 6, link: 0, body });
    cluster.apply(Command::AgentFrame { link: LinkId(0), frame });
    assert_eq!(cluster.master.counters.dropped_messages, 1);
}

#[test]
fn an_agent_with_unsupported_resources_is_refused() {
    let mut cluster = cluster();
    let mut agent = description(5051, TOTAL);
    agent.info.resources[0].revocable = Some(RevocableInfo::default());
    let link = cluster.open_link();
    let register = link::Register { agent, nonce: "x".into(), ..Default::default() };
    let effects = cluster.first_frame(link, agent_frame::Body::Register(register));
    let master_frame::Body::Refused(refused) = frames(&effects)[0] else {
        panic!("expected Refused")
    };
    assert_eq!(refused.reason(), refused::Reason::Invalid);
    assert!(refused.message.contains("not supported"));
}

#[test]
fn a_kill_for_a_disconnected_agent_is_sent_when_it_reconnects() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    let effects = cluster.call(crate::tasks::kill_call("t", None));
    assert_eq!(reply(&effects), Reply::Accepted);
    assert!(frames(&effects).is_empty());
    let held = [(task("t", "cpus:1"), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert!(
        matches!(frames(&effects)[1], master_frame::Body::KillTask(kill) if kill.task_id.value == "t")
    );
}

#[test]
fn a_task_that_does_not_come_back_with_its_agent_is_gone() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    cluster.wait(20);
    let effects = cluster.reregister("m-S0", TOTAL, &[]);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Reconciliation: Task is unknown to the agent"]);
    assert!(cluster.get_framework().unreachable_tasks.is_empty());
    assert_eq!(cluster.get_framework().completed_tasks[0].state, TaskState::Gone);
    let offer = cluster.offer_on("m-S0");
    cluster.accept(&[offer], &[task("t", "cpus:1")]);
    assert_eq!(cluster.get_task("t").state, TaskState::Staging, "the task id can be reused");
}

#[test]
fn non_partition_aware_frameworks_get_task_lost_and_keep_their_task() {
    let mut cluster = cluster().agent(TOTAL);
    let mut info = crate::fixture::framework_info("F");
    info.capabilities.clear();
    cluster.subscribe(info);
    let mut cluster = cluster.running("t", "cpus:1");
    cluster.close_link("m-S0");
    assert_eq!(sent_updates(&cluster.wait(15)), ["TASK_LOST: Agent m-S0 is unreachable"]);
    assert_eq!(cluster.master.counters.tasks_lost, 1);
    let held = [(task("t", "cpus:1"), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert_eq!(sent_updates(&effects), ["TASK_RUNNING: Agent reregistered"]);
    assert!(!frames(&effects).iter().any(|f| matches!(f, master_frame::Body::KillTask(_))));
    assert_eq!(*cluster.get_agent("m-S0").ledger.used(), crate::fixture::resources("cpus:1"));
}

#[test]
fn an_agent_unreachable_for_too_long_is_forgotten_with_its_tasks() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    std::sync::Arc::make_mut(&mut cluster.master.config).max_unreachable_age =
        std::time::Duration::from_secs(3_600);
    cluster.close_link("m-S0");
    cluster.wait(3_500);
    assert!(cluster.master.agents.unreachable.contains_key("m-S0"));
    let effects = cluster.wait(1_000);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Agent was unreachable for too long"]);
    assert!(cluster.master.agents.unreachable.is_empty());
    assert!(!cluster.records.contains_key("/master/agents/m-S0"));
    assert!(events(&cluster.wait(10_000)).is_empty(), "nothing is left to forget");
}

#[test]
fn the_number_of_unreachable_agents_is_capped() {
    let mut cluster = cluster().agent(TOTAL).agent(TOTAL).framework("F").running("t", "cpus:1");
    std::sync::Arc::make_mut(&mut cluster.master.config).max_unreachable_agents = 1;
    cluster.close_link("m-S0");
    cluster.wait_with_pongs(LinkId(1), 20);
    cluster.close_link("m-S1");
    let effects = cluster.wait(20);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Agent was unreachable for too long"]);
    let kept: Vec<_> = cluster.master.agents.unreachable.keys().map(ToString::to_string).collect();
    assert_eq!(kept, ["m-S1"]);
    assert!(!cluster.records.contains_key("/master/agents/m-S0"));
}

/// Loses two agents, one after the other. The master keeps only one unreachable task, so task `new` evicts task `old`.
fn with_a_forgotten_task() -> TestMaster {
    let cluster = cluster().agent(TOTAL).agent(TOTAL).framework("F");
    let mut cluster = cluster.running("old", "cpus:1").running("new@m-S1", "cpus:1");
    std::sync::Arc::make_mut(&mut cluster.master.config).max_unreachable_tasks = 1;
    cluster.close_link("m-S0");
    cluster.wait_with_pongs(LinkId(1), 20);
    cluster.close_link("m-S1");
    cluster.wait(20);
    cluster
}

fn unreachable_tasks(cluster: &TestMaster) -> Vec<String> {
    let framework = cluster.get_framework();
    framework.unreachable_tasks.values().map(|task| task.id.to_string()).collect()
}

#[test]
fn the_latest_unreachable_tasks_are_remembered() {
    let mut cluster = with_a_forgotten_task();
    assert_eq!(unreachable_tasks(&cluster), ["new"]);
    let effects = cluster.reregister("m-S1", TOTAL, &[]);
    assert_eq!(sent_updates(&effects), ["TASK_GONE: Reconciliation: Task is unknown to the agent"]);
}

#[test]
fn a_returning_agent_does_not_end_a_newer_task_that_reuses_a_forgotten_id() {
    let mut cluster = with_a_forgotten_task();
    cluster.register(TOTAL);
    let mut cluster = cluster.running("old@m-S2", "cpus:1");
    cluster.close_link("m-S2");
    cluster.wait(20);
    assert!(sent_updates(&cluster.reregister("m-S0", TOTAL, &[])).is_empty());
    assert_eq!(unreachable_tasks(&cluster), ["old"], "it may still run on its own agent");
}

#[test]
fn an_empty_nonce_matches_no_agent() {
    let mut cluster = cluster();
    cluster.reregister("x-S5", TOTAL, &[]);
    let mut cluster = cluster.fail_over();
    let register =
        link::Register { agent: description(6000, TOTAL), nonce: "".into(), ..Default::default() };
    let link = cluster.open_link();
    let effects = cluster.first_frame(link, agent_frame::Body::Register(register));
    let master_frame::Body::Registered(registered) = frames(&effects)[0] else {
        panic!("expected Registered")
    };
    assert_ne!(registered.agent_id.value, "x-S5", "the agent is registered as a new one");
}

#[test]
fn an_agent_may_reregister_with_more_or_fewer_resources() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let held = [(task("t", "cpus:1"), TaskState::Running)];
    for (total, free) in [("cpus:8;mem:1000", "cpus:7;mem:1000"), ("cpus:2", "cpus:1")] {
        let effects = cluster.reregister("m-S0", total, &held);
        assert_eq!(crate::fixture::offered(&effects), crate::fixture::resources(free));
    }
    let effects = cluster.reregister("m-S0", "cpus:0.5", &held);
    assert!(offers(&effects).is_empty(), "more is used than the agent has");
    assert_eq!(cluster.get_task("t").state, TaskState::Running);
}

#[test]
fn a_timer_of_an_older_link_does_nothing() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    cluster.close_link("m-S0");
    cluster.wait(10);
    cluster.reregister("m-S0", TOTAL, &[]);
    cluster.close_link("m-S0");
    cluster.wait(10); // 20 s after the first loss, 10 s after the second.
    assert!(cluster.master.agents.registered.contains_key("m-S0"));
    cluster.wait(5);
    assert!(cluster.master.agents.unreachable.contains_key("m-S0"));
}

#[test]
fn an_invalid_reregistration_leaves_the_known_agent_unchanged() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let before = cluster.get_agent("m-S0");
    let mut nameless = description(5051, TOTAL);
    nameless.info.hostname.clear();
    let mut reserved = description(5051, TOTAL);
    reserved.info.resources[0].revocable = Some(RevocableInfo::default());
    for (id, agent) in [("m-S0", nameless), ("m-S0", reserved), ("../x", description(5051, TOTAL))]
    {
        let agent_id = proto::mesos::v1::AgentId { value: id.into() };
        let reregister = link::Reregister { agent_id, agent, ..link::Reregister::default() };
        let link = cluster.open_link();
        let effects = cluster.first_frame(link, agent_frame::Body::Reregister(reregister));
        let [master_frame::Body::Refused(refused)] = frames(&effects)[..] else {
            panic!("expected Refused")
        };
        assert_eq!(refused.reason(), refused::Reason::Invalid);
        assert!(effects.contains(&Effect::CloseLink { link }));
    }
    assert!(std::sync::Arc::ptr_eq(&before, &cluster.get_agent("m-S0")));
    assert_eq!(cluster.get_task("t").state, TaskState::Running);
}
