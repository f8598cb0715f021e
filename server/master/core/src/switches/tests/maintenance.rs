//! The maintenance schedule, its inverse offers, and machines going down and up.

use std::time::Duration;

use proto::mesos::v1::allocator::inverse_offer_status::Status;

use super::*;

fn statuses(cluster: &TestMaster) -> Vec<Status> {
    let status = cluster.master.snapshot().maintenance_status();
    status.draining_machines[0].statuses.iter().map(|answer| answer.status()).collect()
}

#[test]
fn offers_and_inverse_offers_follow_the_schedule() {
    let mut cluster = busy();
    for (seconds, rescinded) in [(60, 0), (90, 1)] {
        let effects = cluster.operate_ok(schedule(vec![node()], seconds));
        assert_eq!((rescinds(&effects), inverse_rescinds(&effects)), (rescinded, rescinded));
        assert_eq!(offers(&effects)[0].unavailability, Some(window(seconds)));
        assert_eq!(inverse_offers(&effects)[0].unavailability, window(seconds));
    }
    assert!(events(&cluster.operate_ok(schedule(vec![node()], 90))).is_empty());
    let effects = cluster.operate_ok(no_schedule());
    assert_eq!((inverse_rescinds(&effects), offers(&effects)[0].unavailability), (1, None));
}

#[test]
fn a_machine_matches_an_agent_only_by_both_hostname_and_ip() {
    let others =
        vec![pb::MachineId { ip: None, ..node() }, pb::MachineId { hostname: None, ..node() }];
    assert!(events(&busy().operate_ok(schedule(others, 60))).is_empty());
}

#[test]
fn an_answer_shows_in_the_status_and_filters_inverse_offers() {
    let mut cluster = busy();
    let first = cluster.operate_ok(schedule(vec![node()], 60));
    cluster.call(answer(inverse_offers(&first)[0], false));
    cluster.call(answer(inverse_offers(&first)[0], true)); // No longer valid.
    assert_eq!(statuses(&cluster), [Status::Decline]);
    assert!(inverse_offers(&cluster.wait(9)).is_empty());
    let second = cluster.wait(1);
    cluster.call(answer(inverse_offers(&second)[0], true));
    assert_eq!(statuses(&cluster), [Status::Accept]);
    assert_eq!(inverse_offers(&cluster.call(call_of(call::Type::Revive))).len(), 1);
    cluster.call(call_of(call::Type::Teardown));
    assert!(statuses(&cluster).is_empty());
}

#[test]
fn an_unanswered_inverse_offer_times_out_and_is_resent() {
    let mut cluster = busy();
    cluster.settings().offer_timeout = Some(Duration::from_secs(4));
    cluster.operate_ok(schedule(vec![node()], 60));
    assert_eq!(inverse_rescinds(&cluster.wait(4)), 1);
    assert_eq!(inverse_offers(&cluster.wait(1)).len(), 1);
}

#[test]
fn the_next_leader_resends_inverse_offers() {
    let mut cluster = busy();
    cluster.operate_ok(schedule(vec![node()], 60));
    let mut cluster = cluster.fail_over();
    cluster.resubscribe();
    assert_eq!(inverse_offers(&cluster.reregister_with_task()).len(), 1);
}

#[test]
fn a_machine_that_is_down_has_no_agents_until_it_is_up() {
    let mut cluster = busy();
    cluster.operate_ok(schedule(vec![node()], 60));
    let effects = cluster.operate_ok(Switch::MachinesDown(vec![node()]));
    assert_eq!((persisted_at(&effects), inverse_rescinds(&effects)), (0, 1));
    assert!(is_shut_down(&effects) && sent_updates(&effects)[0].starts_with("TASK_LOST"));
    let mut cluster = cluster.fail_over();
    let status = cluster.master.snapshot().maintenance_status();
    assert_eq!((status.draining_machines.len(), status.down_machines.len()), (0, 1));
    assert!(
        is_agent_refused(&cluster.register(TOTAL))
            && is_agent_refused(&cluster.reregister_with_task())
    );
    assert!(cluster.refusal_of(no_schedule()).ends_with("cannot be removed from the schedule"));
    assert!(
        cluster.refusal_of(Switch::MachinesDown(vec![node()])).contains("not in DRAINING mode")
    );
    cluster.operate_ok(Switch::MachinesUp(vec![node()]));
    assert!(cluster.master.switches.maintenance.schedule().windows.is_empty());
    assert!(!is_agent_refused(&cluster.register(TOTAL)));
}

#[test]
fn invalid_schedules_and_machines_are_refused() {
    let mut cluster = busy();
    cluster.operate_ok(schedule(vec![node()], 60));
    let named = |name: &str| pb::MachineId { hostname: Some(name.into()), ..node() };
    for (switch, text) in [
        (schedule(Vec::new(), 1), "in the maintenance window is empty"),
        (schedule(vec![node()], -1), "'duration' is negative"),
        (schedule(vec![pb::MachineId::default()], 1), "for a machine are empty"),
        (schedule(vec![pb::MachineId { ip: Some("x".into()), ..node() }], 1), "parse IP: x"),
        (schedule(vec![node(), named("node")], 1), r#""ip":"10.0.0.21"}' appears more than once"#),
        (schedule(vec![named(&"x".repeat(400_000))], 1), "at most 400000"),
        (Switch::MachinesDown(Vec::new()), "List of machines is empty"),
        (Switch::MachinesDown(vec![node(), node()]), "more than once"),
        (Switch::MachinesDown(vec![node(), named("b")]), "is not part of a maintenance schedule"),
        (Switch::MachinesUp(vec![node()]), "is not in DOWN mode"),
        (drain("m-S0", None, false), "is part of a maintenance schedule"),
    ] {
        let refusal = cluster.refusal_of(switch);
        assert!(refusal.contains(text), "{refusal}");
    }
}
