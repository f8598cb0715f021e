//! Tests registration, pings, master epochs, and the resending of unacknowledged updates.

use model::TaskState;
use proto::link::{Ping, Refused, Registered, agent_frame, master_frame, refused};
use proto::mesos::v1;

use super::harness::*;
use crate::{Command, ConnectionId, Effect, Entry, Record};

fn closed(effects: &[Effect]) -> Option<&str> {
    effects.iter().find_map(|e| {
        if let Effect::CloseLink { reason, .. } = e { Some(reason.as_str()) } else { None }
    })
}

#[test]
fn a_new_agent_registers_with_its_nonce_and_keeps_its_id() {
    let mut harness = Harness::new();
    let opened = harness.open();
    let [agent_frame::Body::Register(register)] = &frames(&opened)[..] else {
        panic!("{opened:?}")
    };
    assert_eq!(register.nonce, "nonce");
    let effects = harness.answer(master_frame::Body::Registered(Registered {
        agent_id: v1::AgentId { value: "S5".to_owned() },
        terms: terms(),
        master: None,
    }));
    assert_eq!(
        effects[0],
        Effect::Journal(Record { entry: Entry::Admitted { agent: "S5".into() } })
    );
    harness.restart();
    let opened = harness.open();
    let [agent_frame::Body::Reregister(reregister)] = &frames(&opened)[..] else {
        panic!("{opened:?}")
    };
    assert_eq!(reregister.agent_id.value, "S5");
    assert_eq!(reregister.agent.info.id.as_ref().unwrap().value, "S5");
}

#[test]
fn a_pong_echoes_the_pings_sequence_number_and_says_how_full_the_disk_is() {
    let mut harness = Harness::admitted();
    harness.apply(Command::DiskMeasured { used_percent: 93 });
    let effects = harness.answer(master_frame::Body::Ping(Ping { sequence: 42 }));
    let [agent_frame::Body::Pong(pong)] = &frames(&effects)[..] else { panic!("{effects:?}") };
    assert_eq!((pong.sequence, pong.disk_used_percent), (42, Some(93)));
}

#[test]
fn use_is_reported_when_it_is_measured_and_again_to_the_next_leader() {
    let mut harness = Harness::admitted();
    let traffic = Some(proto::link::Traffic { received: 1, sent: 2 });
    let report = proto::link::UseReport { traffic, ..Default::default() };
    let sent = [agent_frame::Body::UseReport(report.clone())];
    assert_eq!(frames(&harness.apply(Command::UseMeasured(report))), sent);
    harness.close();
    assert_eq!(frames(&harness.reconnect().1), sent);
}

#[test]
fn the_link_is_closed_after_too_many_missed_pings() {
    let mut harness = Harness::admitted();
    harness.now = harness.now + std::time::Duration::from_secs(10);
    harness.answer(master_frame::Body::Ping(Ping { sequence: 1 }));
    assert_eq!(closed(&harness.pass(5)), None, "the last ping was 5 s ago");
    assert!(closed(&harness.pass(10)).unwrap().contains("silent for 15 s"));
}

#[test]
fn the_link_is_closed_if_the_registration_times_out() {
    let mut harness = Harness::new();
    harness.open();
    assert!(closed(&harness.pass(15)).is_some());
}

#[test]
fn a_master_with_an_older_epoch_is_rejected() {
    let mut harness = Harness::admitted();
    harness.close();
    harness.open();
    let answer = master_frame::Body::Reregistered(proto::link::Reregistered {
        agent_id: v1::AgentId { value: "S5".to_owned() },
        terms: terms(),
        master: None,
    });
    let effects = harness.answer_as(EPOCH - 1, answer);
    assert!(closed(&effects).unwrap().contains("epoch 6"));
    assert!(harness.run("nginx.1").is_empty(), "its requests are ignored");
}

#[test]
fn after_a_recovery_former_masters_are_rejected_whatever_their_epoch() {
    let mut harness = Harness::admitted();
    let answer = master_frame::Body::Reregistered(proto::link::Reregistered {
        agent_id: v1::AgentId { value: "S5".to_owned() },
        terms: terms(),
        master: None,
    });
    for step in ["running", "restarted", "compacted"] {
        let opened = harness.open_to_generation(9);
        let Some(Effect::Send(_, frame)) = opened.iter().find(|it| matches!(it, Effect::Send(..)))
        else {
            panic!("{opened:?}")
        };
        assert!(frame.epoch < EPOCH, "{step}: the former epoch would turn the new master away");
        assert_eq!(closed(&harness.answer_as(EPOCH - 1, answer.clone())), None, "{step}");
        harness.close();
        if step == "compacted" {
            harness.journal = harness.agent.checkpoint();
        }
        if step != "running" {
            harness.restart();
        }
        let opened = harness.open_to_generation(8);
        assert!(
            frames(&opened).is_empty() && closed(&opened).unwrap().contains("recovered"),
            "{step}"
        );
        assert!(harness.answer_as(u64::MAX, answer.clone()).is_empty(), "{step}");
    }
}

#[test]
fn the_highest_epoch_survives_a_restart() {
    let mut harness = Harness::admitted();
    harness.restart();
    let opened = harness.open();
    let Effect::Send(_, frame) = &opened[0] else { panic!("{opened:?}") };
    assert_eq!(frame.epoch, EPOCH);
}

#[test]
fn the_highest_epoch_survives_registering_as_a_new_agent() {
    let mut harness = Harness::admitted();
    disown(&mut harness);
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    let opened = harness.open();
    let Effect::Send(_, frame) = &opened[0] else { panic!("{opened:?}") };
    assert!(matches!(frame.body, Some(agent_frame::Body::Register(_))));
    assert_eq!(frame.epoch, EPOCH);
}

#[test]
fn frames_from_an_older_connection_are_ignored() {
    let mut harness = Harness::admitted();
    harness.reconnect();
    let frame = proto::link::MasterFrame {
        epoch: EPOCH,
        link: 1,
        body: Some(master_frame::Body::Ping(Ping { sequence: 1 })),
    };
    assert!(harness.apply(Command::FrameArrived(ConnectionId(1), Box::new(frame))).is_empty());
}

#[test]
fn a_refusal_sets_the_retry_delay() {
    let mut harness = Harness::admitted();
    harness.close();
    harness.open();
    let effects = harness.answer(master_frame::Body::Refused(Refused {
        reason: Some(refused::Reason::Busy as i32),
        message: "later".to_owned(),
        retry_after_ms: Some(700),
    }));
    let wait = effects.iter().find_map(|e| {
        if let Effect::CloseLink { retry_after, .. } = e { *retry_after } else { None }
    });
    assert_eq!(wait, Some(std::time::Duration::from_millis(700)));
}

/// Reconnects the agent to a master that does not know its id.
fn disown(harness: &mut Harness) -> Vec<Effect> {
    harness.close();
    harness.open();
    harness.answer(master_frame::Body::Refused(Refused {
        reason: Some(refused::Reason::AgentUnknown as i32),
        message: "who are you".to_owned(),
        retry_after_ms: None,
    }))
}

#[test]
fn an_agent_unknown_to_the_master_registers_as_a_new_agent() {
    let mut harness = Harness::admitted();
    harness.running("nginx.1");
    let effects = disown(&mut harness);
    assert!(effects.iter().any(|e| matches!(e, Effect::Stop { .. })), "nobody owns its tasks");
    let opened = harness.open();
    assert!(matches!(&frames(&opened)[..], [agent_frame::Body::Register(_)]));
    harness.restart();
    assert!(harness.agent.id().is_none());
}

#[test]
fn an_update_is_sent_again_until_it_is_acknowledged() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let first = update(&harness.prepared(&launch.container));
    let resent_after = |seconds: u64, harness: &mut Harness| {
        // Pings keep the link alive.
        harness.answer(master_frame::Body::Ping(Ping { sequence: 1 }));
        updates(&harness.pass(seconds))
    };
    assert_eq!(resent_after(9, &mut harness), []);
    assert_eq!(resent_after(1, &mut harness), std::slice::from_ref(&first));
    assert_eq!(resent_after(10, &mut harness), []);
    assert_eq!(resent_after(10, &mut harness), std::slice::from_ref(&first));
    harness.acknowledge_head("nginx.1");
    assert_eq!(resent_after(14, &mut harness), []);
    assert_eq!(resent_after(14, &mut harness), []);
    assert_eq!(state_of(&first), TaskState::Starting);
}

#[test]
fn reregistering_reports_every_task_and_resends_its_oldest_update() {
    let mut harness = Harness::admitted();
    harness.running("a");
    let launch = launch(&harness.run("b"));
    harness.prepared(&launch.container);
    harness.close();
    let container = harness.agent.snapshot().tasks[&key("a")].executor.clone();
    assert!(updates(&harness.ended(&container, 1)).is_empty(), "there is no link");
    let (reregister, effects) = harness.reconnect();
    let tasks: Vec<_> = reregister
        .tasks
        .iter()
        .map(|held| (held.task.task_id.value.as_str(), held.unacknowledged.len()))
        .collect();
    assert_eq!(tasks, [("a", 1), ("b", 1)]);
    assert_eq!(reregister.frameworks.len(), 1);
    let states: Vec<_> = updates(&effects).iter().map(state_of).collect();
    assert_eq!(states, [TaskState::Failed, TaskState::Starting]);
}

#[test]
fn an_acknowledgement_for_another_update_changes_nothing() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    let first = update(&harness.prepared(&launch.container));
    assert!(harness.acknowledge("nginx.1", &[9; 16]).is_empty());
    assert!(harness.acknowledge("stranger", &first.status.uuid.clone().unwrap()).is_empty());
    let uuid = first.status.uuid.unwrap();
    assert_eq!(harness.acknowledge("nginx.1", &uuid).len(), 1);
    assert!(harness.acknowledge("nginx.1", &uuid).is_empty(), "acknowledged twice");
}

#[test]
fn status_data_is_omitted_from_a_reregistration_but_not_from_updates() {
    let mut harness = Harness::admitted();
    let launch = launch(&harness.run("nginx.1"));
    harness.prepared(&launch.container);
    harness.acknowledge_head("nginx.1");
    harness.apply(Command::ContainerLaunched(launch.container, inspection()));
    harness.close();
    let (reregister, effects) = harness.reconnect();
    let [waiting] = &reregister.tasks[0].unacknowledged[..] else { panic!("{reregister:?}") };
    let sent = update(&effects).status;
    assert_eq!((&waiting.data, &waiting.uuid), (&None, &sent.uuid));
    assert!(sent.data.is_some());
}
