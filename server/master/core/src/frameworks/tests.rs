use model::TaskState;
use proto::link::master_frame;
use proto::mesos::v1 as pb;
use proto::mesos::v1::scheduler::{Call, call};

use crate::effect::Refusal;
use crate::fixture::{
    cluster, events, frames, framework_info, offers, persisted_at, reply, sent_updates, task,
    updates, uuid,
};
use crate::{Command, Effect, Reply, StreamId};

const TOTAL: &str = "cpus:4;mem:1000;ports:[31000-31009]";

fn info_with_id(name: &str) -> pb::FrameworkInfo {
    let id = Some(pb::FrameworkId { value: "m-0000".into() });
    pb::FrameworkInfo { id, ..framework_info(name) }
}

fn call_of(r#type: call::Type) -> Call {
    Call { r#type: Some(r#type.into()), ..Call::default() }
}

fn error_of(effects: &[Effect]) -> String {
    let mut errors = events(effects).into_iter().filter_map(|event| event.error.as_ref());
    errors.next().expect("no ERROR was sent").message.clone()
}

#[test]
fn a_framework_is_persisted_before_subscribed_is_sent() {
    let mut cluster = cluster();
    let effects = cluster.subscribe(framework_info("F"));
    let sent = effects.iter().position(|e| matches!(e, Effect::SendEvent { .. })).unwrap();
    assert!(persisted_at(&effects) < sent);
    let subscribed = events(&effects)[0].subscribed.as_ref().unwrap();
    assert_eq!(subscribed.framework_id.value, "m-0000");
    assert_eq!(subscribed.heartbeat_interval_seconds, Some(15.0));
    assert_eq!(subscribed.master_info.as_ref().unwrap().id, "m");
    assert!(cluster.records.contains_key("/master/frameworks/m-0000"));
}

#[test]
fn a_new_framework_is_offered_the_free_resources() {
    let mut cluster = cluster().agent(TOTAL);
    let effects = cluster.subscribe(framework_info("F"));
    let offers = offers(&effects);
    assert_eq!(offers.len(), 1);
    assert_eq!(offers[0].id.value, "m-O0");
    assert_eq!(offers[0].url.as_ref().unwrap().path.as_deref(), Some("/slave(1)"));
    assert!(offers[0].allocation_info.is_none(), "the framework does not support several roles");
}

#[test]
fn the_second_connection_of_a_framework_takes_over() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let effects = cluster.subscribe(info_with_id("F"));
    assert_eq!(error_of(&effects), "Framework failed over");
    assert!(effects.contains(&Effect::CloseStream { stream: StreamId::new("stream-0") }));
    assert_eq!(offers(&effects).len(), 1, "its resources are offered again");
    cluster.close_stream(0);
    assert!(cluster.get_framework().is_connected(), "closing the old stream has no effect");
}

#[test]
fn calls_need_the_current_stream() {
    let mut cluster = cluster().framework("F");
    let refused = |effects: &[Effect]| match reply(effects) {
        Reply::Refused(refusal) => refusal.to_string(),
        Reply::Accepted | Reply::Done | Reply::Operations(_) => panic!("the call was accepted"),
    };
    let revive = || call_of(call::Type::Revive);
    let other = Some(StreamId::new("other"));
    assert_eq!(
        refused(&cluster.call_as(other.clone(), "x", revive())),
        "Framework cannot be found"
    );
    assert_eq!(
        refused(&cluster.call_as(None, "m-0000", revive())),
        "All non-subscribe calls should include the 'Mesos-Stream-Id' header"
    );
    assert_eq!(
        refused(&cluster.call_as(other.clone(), "m-0000", revive())),
        "The stream ID 'other' included in this request didn't match the stream ID currently \
         associated with framework ID m-0000"
    );
    cluster.close_stream(0);
    assert_eq!(refused(&cluster.call_as(other, "m-0000", revive())), "Framework is not subscribed");
}

#[test]
fn a_disconnected_framework_loses_its_offers_and_keeps_its_tasks() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_stream(0);
    assert!(cluster.master.offers.is_empty());
    cluster.wait(10);
    assert_eq!(cluster.get_task("t").state, TaskState::Running);
    let effects = cluster.subscribe(info_with_id("F"));
    assert_eq!(
        sent_updates(&effects),
        ["TASK_RUNNING: "],
        "the update has not been acknowledged yet"
    );
    assert_eq!(cluster.get_framework().tasks.len(), 1);
}

#[test]
fn a_framework_is_removed_with_its_tasks_after_its_failover_timeout() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_stream(0);
    let link = crate::LinkId(0);
    cluster.wait_with_pongs(link, 99);
    assert!(cluster.master.frameworks.get(&"m-0000".into()).is_some());
    let effects = cluster.wait_with_pongs(link, 2);
    let shut_down =
        |frame: &&master_frame::Body| matches!(frame, master_frame::Body::ShutdownFramework(_));
    assert_eq!(frames(&effects).into_iter().filter(shut_down).count(), 1);
    assert!(cluster.get_agent("m-S0").ledger.used().is_empty());
    let completed = &cluster.master.frameworks.completed[0];
    assert_eq!(completed.completed_tasks[0].state, TaskState::Killed);
    let last = completed.completed_tasks[0].statuses.last().unwrap();
    assert_eq!(last.message(), "Framework m-0000 removed");
    assert!(!cluster.records.contains_key("/master/frameworks/m-0000"));
}

#[test]
fn a_framework_without_a_failover_timeout_is_removed_on_disconnect() {
    let mut cluster = cluster().agent(TOTAL);
    cluster.subscribe(pb::FrameworkInfo { failover_timeout: None, ..framework_info("F") });
    cluster.close_stream(0);
    assert_eq!(cluster.master.frameworks.completed.len(), 1);
}

#[test]
fn a_removed_framework_cannot_come_back() {
    let mut cluster = cluster().framework("F");
    let effects = cluster.call(call_of(call::Type::Teardown));
    assert_eq!(reply(&effects), Reply::Accepted);
    let effects = cluster.subscribe(info_with_id("F"));
    assert_eq!(error_of(&effects), "Framework has been removed");
}

#[test]
fn an_operator_tears_down_a_framework_by_id() {
    let mut cluster = cluster().framework("F");
    let teardown = |framework: &str| Command::Teardown {
        request: model::RequestId(9),
        framework: framework.parse().unwrap(),
    };
    let refusal = Reply::Refused(Refusal::NoSuchFramework);
    assert_eq!(reply(&cluster.apply(teardown("x"))), refusal);
    assert_eq!(reply(&cluster.apply(teardown("m-0000"))), Reply::Done);
    assert_eq!(reply(&cluster.apply(teardown("m-0000"))), refusal);
}

#[test]
fn a_returning_agent_is_told_to_shut_down_a_removed_framework() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.close_link("m-S0");
    cluster.call(call_of(call::Type::Teardown));
    let held = [(task("t", "cpus:1"), TaskState::Running)];
    let effects = cluster.reregister("m-S0", TOTAL, &held);
    assert!(matches!(frames(&effects)[1], master_frame::Body::ShutdownFramework(_)));
    assert!(cluster.get_agent("m-S0").tasks.is_empty());
}

#[test]
fn invalid_framework_info_is_refused_with_an_error_event() {
    let mut cluster = cluster();
    let effects = cluster
        .subscribe(pb::FrameworkInfo { failover_timeout: Some(-1.0), ..framework_info("F") });
    assert_eq!(error_of(&effects), "The framework failover_timeout (-1) is invalid");
    assert!(effects.contains(&Effect::CloseStream { stream: StreamId::new("stream-0") }));
    assert!(cluster.records.is_empty());
}

#[test]
fn resubscribing_does_not_change_the_frameworks_user() {
    let mut cluster = cluster().framework("F");
    let info = pb::FrameworkInfo { user: "nobody".into(), name: "G".into(), ..info_with_id("F") };
    cluster.subscribe(info);
    assert_eq!(cluster.get_framework().info.user, "root");
    assert_eq!(cluster.get_framework().info.name, "G");
}

#[test]
fn the_principal_of_a_framework_cannot_change() {
    let mut cluster = cluster().framework("F");
    let info = pb::FrameworkInfo { principal: Some("other".into()), ..info_with_id("F") };
    let effects = cluster.subscribe(info);
    assert_eq!(error_of(&effects), "Changing framework's principal is not allowed.");
    assert!(cluster.get_framework().is_connected());
}

#[test]
fn updated_framework_info_is_sent_to_agents() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let update =
        call::UpdateFramework { framework_info: info_with_id("new name"), ..Default::default() };
    let call = Call { update_framework: Some(update), ..call_of(call::Type::UpdateFramework) };
    let effects = cluster.call(call);
    assert_eq!(reply(&effects), Reply::Done);
    assert!(matches!(
        frames(&effects)[0],
        master_frame::Body::UpdateFramework(update) if update.framework.name == "new name"
    ));
}

#[test]
fn suppressing_and_reviving_turn_offers_off_and_on() {
    let mut cluster = cluster().framework("F");
    cluster.call(call_of(call::Type::Suppress));
    assert!(offers(&cluster.register(TOTAL)).is_empty());
    assert_eq!(offers(&cluster.call(call_of(call::Type::Revive))).len(), 1);
}

#[test]
fn only_agents_that_meet_the_constraints_are_offered() {
    let mut cluster = cluster().agent(TOTAL);
    let subscribe = |hostname: &str, role: &str| {
        let constraints = serde_json::json!({"role_constraints": {role: {"groups": [
            {"attribute_constraints": [{
                "selector": {"pseudoattribute_type": "HOSTNAME"},
                "predicate": {"text_equals": {"value": hostname}}}]}]}}});
        let offer_constraints = Some(serde_json::from_value(constraints).unwrap());
        let framework_info = info_with_id("F");
        Box::new(call::Subscribe { framework_info, offer_constraints, ..Default::default() })
    };
    let mut subscribed = |n: u8, subscribe: Box<call::Subscribe>| {
        let stream = StreamId::new(format!("constrained-{n}"));
        cluster.apply(Command::Subscribe { stream, subscribe, pid: None })
    };
    assert!(offers(&subscribed(0, subscribe("other", "*"))).is_empty());
    assert_eq!(offers(&subscribed(1, subscribe("node", "*"))).len(), 1);
    let refused = subscribed(2, subscribe("node", "web"));
    let error = events(&refused)[0].error.as_ref().unwrap();
    assert!(error.message.contains("the role 'web', which is not contained"), "{error:?}");
}

fn acknowledge(task: &str, n: u8) -> Call {
    let acknowledge = call::Acknowledge {
        agent_id: pb::AgentId { value: "m-S0".into() },
        task_id: pb::TaskId { value: task.into() },
        uuid: uuid(n),
    };
    Call { acknowledge: Some(acknowledge), ..call_of(call::Type::Acknowledge) }
}

#[test]
fn missed_updates_are_resent_when_a_framework_resubscribes() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    cluster.call(acknowledge("t", 1));
    cluster.close_stream(0);
    cluster.update("m-S0", "t", TaskState::Finished, 2);
    let effects = cluster.subscribe(info_with_id("F"));
    assert!(events(&effects)[0].subscribed.is_some(), "SUBSCRIBED comes first");
    let statuses = updates(&effects);
    assert_eq!(statuses.len(), 1, "acknowledged updates are not repeated");
    assert_eq!((statuses[0].state, statuses[0].uuid.clone()), (2, Some(uuid(2))));
    assert_eq!(statuses[0].data.as_deref(), Some(&b"inspect"[..]));
    cluster.call(acknowledge("t", 2));
    assert!(updates(&cluster.subscribe(info_with_id("F"))).is_empty());
    assert!(cluster.get_framework().completed_tasks[0].pending.is_none());
}

#[test]
fn an_update_sent_to_a_stream_that_broke_is_sent_again() {
    let mut cluster = cluster().agent(TOTAL).framework("F").running("t", "cpus:1");
    let effects = cluster.subscribe(info_with_id("F"));
    assert_eq!(updates(&effects)[0].uuid, Some(uuid(1)));
    cluster.call(acknowledge("t", 9));
    let effects = cluster.subscribe(info_with_id("F"));
    assert_eq!(updates(&effects).len(), 1, "an acknowledgement of another update has no effect");
}

#[test]
fn the_failover_timeout_restarts_with_each_disconnect() {
    let mut cluster = cluster().framework("F");
    cluster.close_stream(0);
    cluster.wait(90);
    cluster.subscribe(info_with_id("F"));
    cluster.close_stream(1);
    cluster.wait(90); // 180 s after the first disconnect, 90 s after the second; the time-out is 100 s.
    assert!(cluster.master.frameworks.get(&"m-0000".into()).is_some());
    cluster.wait(10);
    assert!(cluster.master.frameworks.get(&"m-0000".into()).is_none());
}

#[test]
fn the_number_of_completed_frameworks_is_capped() {
    let mut cluster = cluster();
    std::sync::Arc::make_mut(&mut cluster.master.config).max_completed_frameworks = 2;
    for n in 0..4 {
        cluster.subscribe(pb::FrameworkInfo { failover_timeout: None, ..framework_info("F") });
        cluster.close_stream(n);
    }
    let kept: Vec<_> =
        cluster.master.frameworks.completed.iter().map(|f| f.id.to_string()).collect();
    assert_eq!(kept, ["m-0002", "m-0003"]);
    assert!(cluster.records.is_empty());
}

#[test]
fn a_refused_framework_update_changes_nothing() {
    let mut cluster = cluster().framework("F");
    let before = cluster.get_framework();
    for (framework_info, field) in [
        (pb::FrameworkInfo { user: "x".into(), ..info_with_id("G") }, "user"),
        (pb::FrameworkInfo { checkpoint: Some(false), ..info_with_id("G") }, "checkpoint"),
        (pb::FrameworkInfo { principal: Some("x".into()), ..info_with_id("G") }, "principal"),
    ] {
        let update = call::UpdateFramework { framework_info, ..Default::default() };
        let call = Call { update_framework: Some(update), ..call_of(call::Type::UpdateFramework) };
        let problem = format!("Updating 'FrameworkInfo.{field}' is unsupported");
        assert_eq!(reply(&cluster.call(call)), Reply::Refused(Refusal::Invalid(problem)));
    }
    assert!(std::sync::Arc::ptr_eq(&before, &cluster.get_framework()));
}

#[test]
fn removing_a_role_rescinds_its_offers() {
    let capability = pb::framework_info::Capability {
        r#type: Some(pb::framework_info::capability::Type::MultiRole.into()),
    };
    let with_roles = |roles: &[&str]| pb::FrameworkInfo {
        roles: roles.iter().map(|role| (*role).to_owned()).collect(),
        capabilities: vec![capability],
        ..info_with_id("F")
    };
    let mut cluster = cluster().agent(TOTAL);
    cluster.subscribe(pb::FrameworkInfo { id: None, ..with_roles(&["a"]) });
    let offer = cluster.offer_on("m-S0");
    let update = call::UpdateFramework { framework_info: with_roles(&["b"]), ..Default::default() };
    let effects = cluster
        .call(Call { update_framework: Some(update), ..call_of(call::Type::UpdateFramework) });
    let rescinded: Vec<_> =
        events(&effects).into_iter().filter_map(|e| e.rescind.as_ref()).collect();
    assert_eq!(rescinded[0].offer_id.value, offer.as_str());
    let role = offers(&effects)[0].allocation_info.as_ref().unwrap().role.clone();
    assert_eq!(role.as_deref(), Some("b"), "it is offered again in the new role");
}
