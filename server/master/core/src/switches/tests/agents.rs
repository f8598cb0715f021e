//! Deactivation, drains, marking gone, and the rate limit on removals.

use std::time::Duration;

use proto::link::{Register, agent_frame};
use proto::mesos::v1::agent_info;
use proto::mesos::v1::task_status::Reason;

use super::*;
use crate::fixture::{description, updates, uuid};

/// The grace period of each kill, in seconds.
fn kills(effects: &[Effect]) -> Vec<Option<i64>> {
    let mut kills = Vec::new();
    for frame in frames(effects) {
        if let Body::KillTask(kill) = frame {
            let period = kill.kill_policy.and_then(|policy| policy.grace_period);
            kills.push(period.map(|period| period.nanoseconds / SECOND));
        }
    }
    kills
}

/// Reports task `t` as killed and acknowledges the update.
pub(super) fn end_task(cluster: &mut TestMaster) -> Vec<Effect> {
    let mut effects = cluster.update("m-S0", "t", TaskState::Killed, 2);
    assert!(!is_drained(cluster), "the update has not been acknowledged yet");
    let acknowledge = Some(call::Acknowledge {
        agent_id: pb::AgentId { value: "m-S0".into() },
        task_id: pb::TaskId { value: "t".into() },
        uuid: uuid(2),
    });
    effects.extend(cluster.call(Call { acknowledge, ..call_of(call::Type::Acknowledge) }));
    effects
}

fn is_drained(cluster: &TestMaster) -> bool {
    cluster.master.switches.drain(&"m-S0".into()).unwrap().is_drained
}

fn reactivate() -> Switch {
    Switch::Reactivate("m-S0".into())
}

#[test]
fn a_deactivated_agent_keeps_its_tasks_and_is_not_offered_by_any_leader() {
    let mut cluster = busy();
    cluster.wait(6);
    let effects = cluster.operate_ok(Switch::Deactivate("m-S0".into()));
    assert_eq!((rescinds(&effects), offers(&effects).len(), kills(&effects).len()), (1, 0, 0));
    let mut cluster = cluster.fail_over();
    cluster.resubscribe();
    assert!(offers(&cluster.reregister_with_task()).is_empty());
    assert_eq!(offers(&cluster.operate_ok(reactivate())).len(), 1);
    assert!(cluster.fail_over().master.switches.deactivated.is_empty());
}

#[test]
fn invalid_agent_operations_are_refused() {
    let mut cluster = busy();
    for (switch, text) in [
        (Switch::MarkGone("x".into()), "Agent 'x' not found"),
        (Switch::Deactivate("x".into()), "Unknown agent"),
        (Switch::Reactivate("x".into()), "Unknown agent"),
        (drain("x", None, false), "Unknown agent"),
        (drain("m-S0", Some(-1), false), "'max_grace_period' is negative"),
        (Switch::CancelDrain("x".into()), "Unknown agent"),
        (Switch::CancelDrain("m-S0".into()), "Agent is not draining"),
        (reactivate(), "Agent is not deactivated"),
    ] {
        assert_eq!(cluster.refusal_of(switch), text);
    }
}

#[test]
fn a_drain_kills_at_once_and_ends_with_the_last_acknowledgement() {
    let mut cluster = busy();
    let effects = cluster.operate_ok(drain("m-S0", None, false));
    assert_eq!((persisted_at(&effects), kills(&effects)), (0, vec![None]));
    assert!(inverse_offers(&effects).is_empty());
    assert_eq!(cluster.refusal_of(reactivate()), "Agent is still in the DRAINING state");
    let effects = end_task(&mut cluster);
    assert_eq!(updates(&effects)[0].reason(), Reason::AgentDraining);
    assert!(offers(&effects).is_empty());
    let mut cluster = cluster.fail_over();
    assert!(is_drained(&cluster));
    cluster.operate_ok(reactivate());
}

#[test]
fn a_drained_agent_is_marked_gone_on_request() {
    let mut cluster = busy();
    cluster.operate_ok(drain("m-S0", None, true));
    let effects = end_task(&mut cluster);
    assert_eq!(sent_updates(&effects), ["TASK_GONE_BY_OPERATOR: "]);
    assert!(is_shut_down(&effects));
    assert!(is_agent_refused(&cluster.fail_over().reregister_with_task()));
}

#[test]
fn the_master_limits_grace_periods_for_an_older_agent() {
    let mut cluster = busy();
    assert_eq!(kills(&cluster.operate_ok(drain("m-S0", Some(7), false))), [Some(7)]);
    for (requested, sent) in [(60, 7), (2, 2)] {
        let mut call = crate::tasks::kill_call("t", None);
        let grace_period = Some(pb::DurationInfo { nanoseconds: requested * SECOND });
        call.kill.as_mut().unwrap().kill_policy = Some(pb::KillPolicy { grace_period });
        assert_eq!(kills(&cluster.call(call)), [Some(sent)]);
    }
}

#[test]
fn a_capable_agent_is_told_when_its_drain_starts_and_ends() {
    let (mut cluster, mut agent) = (cluster(), description(5051, TOTAL));
    let r#type = Some(agent_info::capability::Type::AgentDraining.into());
    agent.capabilities.push(agent_info::Capability { r#type });
    let link = cluster.open_link();
    cluster.first_frame(
        link,
        agent_frame::Body::Register(Register { agent, nonce: uuid(9), ..Default::default() }),
    );
    for (switch, is_draining) in [(drain("m-S0", Some(7), false), true), (reactivate(), false)] {
        let effects = cluster.operate_ok(switch);
        let Body::UpdateDrain(update) = frames(&effects)[0] else { panic!("{effects:?}") };
        assert_eq!(update.config.is_some(), is_draining);
    }
}

#[test]
fn a_framework_that_moves_its_tasks_keeps_its_inverse_offer_until_the_drain_ends() {
    let mut cluster = busy();
    cluster.settings().offer_timeout = Some(Duration::from_secs(2));
    cluster.subscribe_moving_tasks();
    let effects = cluster.operate_ok(drain("m-S0", None, false));
    let offer = inverse_offers(&effects)[0];
    assert!(kills(&effects).is_empty() && offer.unavailability.duration.is_none());
    cluster.call(answer(offer, true));
    assert!(events(&cluster.wait_with_pongs(LinkId(0), 20)).is_empty());
    let again = cluster.subscribe_moving_tasks();
    assert_eq!(inverse_offers(&again)[0].unavailability, offer.unavailability);
    assert_eq!(inverse_rescinds(&end_task(&mut cluster)), 1);
}

#[test]
fn a_cancelled_drain_neither_kills_nor_marks_gone() {
    let mut cluster = busy();
    cluster.subscribe_moving_tasks();
    cluster.operate_ok(drain("m-S0", None, true));
    let mut effects = cluster.operate_ok(Switch::CancelDrain("m-S0".into()));
    assert_eq!(inverse_rescinds(&effects), 1);
    effects.extend(cluster.wait_with_pongs(LinkId(0), 700));
    assert_eq!((offers(&effects).len(), kills(&effects).len()), (1, 0));
    assert!(!is_shut_down(&effects));
    assert!(cluster.fail_over().master.switches.deactivated.is_empty());
}

#[test]
fn a_failover_does_not_restart_the_drain_time_out() {
    let mut cluster = busy();
    cluster.subscribe_moving_tasks();
    cluster.operate_ok(drain("m-S0", None, false));
    cluster.wait_with_pongs(LinkId(0), 590);
    let mut cluster = cluster.fail_over();
    assert_eq!(inverse_offers(&cluster.subscribe_moving_tasks()).len(), 1);
    assert!(kills(&cluster.reregister_with_task()).is_empty());
    assert!(kills(&cluster.wait(8)).is_empty());
    assert_eq!(kills(&cluster.wait(1)).len(), 1);
}

#[test]
fn an_unreachable_agent_is_drained_when_it_returns() {
    let mut cluster = busy();
    cluster.wait(20);
    assert!(kills(&cluster.operate_ok(drain("m-S0", None, false))).is_empty());
    let mut cluster = cluster.fail_over();
    assert!(!is_drained(&cluster));
    assert_eq!(kills(&cluster.reregister_with_task()).len(), 1);
}

#[test]
fn a_drain_does_not_complete_while_storage_is_full() {
    let mut cluster = busy();
    cluster.operate_ok(drain("m-S0", None, false));
    cluster.apply(Command::Storage { is_full: true });
    end_task(&mut cluster);
    assert!(!is_drained(&cluster));
    cluster.apply(Command::Storage { is_full: false });
    assert!(is_drained(&cluster));
}

#[test]
fn the_switches_of_an_agent_that_an_older_leader_removed_are_dropped() {
    let mut cluster = cluster().agent(TOTAL);
    cluster.operate_ok(Switch::Deactivate("m-S0".into()));
    cluster.records.retain(|path, _| path.starts_with("/master/deactivated/"));
    assert_eq!(cluster.records.len(), 1);
    assert!(cluster.fail_over().records.is_empty());
}

#[test]
fn marking_gone_ends_the_tasks_of_connected_and_unreachable_agents() {
    for silence in [0, 20] {
        let mut cluster = busy();
        cluster.wait(silence);
        let effects = cluster.operate_ok(Switch::MarkGone("m-S0".into()));
        assert_eq!(sent_updates(&effects), ["TASK_GONE_BY_OPERATOR: Agent has been marked gone"]);
        assert_eq!((persisted_at(&effects), is_shut_down(&effects)), (0, silence == 0));
        assert_eq!(cluster.operate_ok(Switch::MarkGone("m-S0".into())).len(), 1);
        assert!(is_agent_refused(&cluster.reregister_with_task()));
    }
}

#[test]
fn a_gone_agent_is_eventually_forgotten() {
    let mut cluster = cluster().agent(TOTAL).fail_over();
    cluster.operate_ok(Switch::MarkGone("m-S0".into()));
    cluster.wait(13 * 86_400);
    assert_eq!(cluster.master.snapshot().gone_agents.len(), 1);
    cluster.wait(2 * 86_400);
    assert!(cluster.records.is_empty());
}

#[test]
fn agent_removals_are_rate_limited_and_cancelled_if_the_agent_returns() {
    let three = || cluster().agent(TOTAL).agent(TOTAL).agent(TOTAL);
    for mut cluster in [three(), three().fail_over()] {
        cluster.settings().removal_interval = Some(Duration::from_secs(100));
        cluster.wait(70);
        assert_eq!(cluster.master.agents.unreachable.len(), 1);
        cluster.reregister("m-S1", TOTAL, &[]);
        cluster.wait_with_pongs(LinkId(3), 300);
        let unreachable = cluster.master.agents.unreachable.keys().map(|id| id.as_str());
        assert_eq!(unreachable.collect::<Vec<_>>(), ["m-S0", "m-S2"]);
        assert_eq!(cluster.master.counters.slave_unreachable_canceled, 1);
    }
}
