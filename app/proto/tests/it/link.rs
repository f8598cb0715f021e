//! The messages of the agent link.

use proptest::prelude::*;
use prost::Message;
use proto::link::{
    AgentFrame, HeldTask, JoinError, Joiner, MAX_FRAME, MasterFrame, Pong, Reregister, RunTask,
    agent_frame, master_frame, split,
};
use proto::mesos::v1::{AgentId, FrameworkInfo, Task, TaskId, TaskInfo};
use proto::recordio::{self, Decoder};

#[test]
fn a_frame_round_trips_through_recordio() {
    let task = TaskInfo { task_id: TaskId { value: "web.1".into() }, ..TaskInfo::default() };
    let run = RunTask {
        framework: FrameworkInfo::default(),
        task,
        launch_id: "L1".into(),
        executor_launch_id: None,
    };
    let frame =
        MasterFrame { epoch: 7, link: 2, body: Some(master_frame::Body::RunTask(Box::new(run))) };
    let mut decoder = Decoder::new(MAX_FRAME);
    decoder.feed(&recordio::encode(&frame.encode_to_vec()));
    let received = decoder.next_frame().expect("no frame may exceed the limit").unwrap();
    assert_eq!(MasterFrame::decode(received).unwrap(), frame);
}

#[test]
fn an_unknown_body_from_a_newer_version_decodes_as_none() {
    let mut bytes = AgentFrame {
        epoch: 7,
        link: 2,
        body: Some(agent_frame::Body::Pong(Pong { sequence: 1, disk_used_percent: None })),
    }
    .encode_to_vec();
    // Changes the body's tag from field 6 (length-delimited) to the unused field 15.
    let key = bytes.iter().position(|&byte| byte == 6 << 3 | 2).unwrap();
    bytes[key] = 15 << 3 | 2;
    let frame = AgentFrame::decode(bytes.as_slice()).unwrap();
    assert_eq!((frame.epoch, frame.link, frame.body), (7, 2, None));
}

/// Builds a re-registration message with one task for each item of `tasks` and one framework for each item of
/// `frameworks`. Each item sets how many characters of padding the name gets.
fn reregistration(tasks: &[usize], frameworks: &[usize]) -> AgentFrame {
    let name = |(number, length): (usize, &usize)| number.to_string() + &"x".repeat(*length);
    let task = |name| HeldTask { task: Task { name, ..Task::default() }, ..HeldTask::default() };
    let framework = |name| FrameworkInfo { name, ..FrameworkInfo::default() };
    let message = Reregister {
        agent_id: AgentId { value: "S0".into() },
        tasks: tasks.iter().enumerate().map(name).map(task).collect(),
        frameworks: frameworks.iter().enumerate().map(name).map(framework).collect(),
        ..Reregister::default()
    };
    AgentFrame { epoch: 7, link: 0, body: Some(agent_frame::Body::Reregister(message)) }
}

/// Sends a message through the encoder and decoder, and returns what the master receives. Fails if a frame exceeds the
/// limit.
fn transmit(frame: AgentFrame) -> Vec<AgentFrame> {
    let (mut decoder, mut joiner) = (Decoder::new(MAX_FRAME), Joiner::default());
    let mut received = Vec::new();
    for part in split(frame) {
        decoder.feed(&recordio::encode(&part.encode_to_vec()));
        while let Some(bytes) = decoder.next_frame().expect("no frame may exceed the limit") {
            let frame = AgentFrame::decode(bytes).expect("the frame must be valid protobuf");
            received.extend(joiner.take(frame).expect("the parts must form a re-registration"));
        }
    }
    received
}

#[test]
fn a_re_registration_with_ten_thousand_large_tasks_is_split_and_rejoined() {
    let frame = reregistration(&[16 << 10; 10_000], &[100; 1_000]);
    assert!(frame.encoded_len() > 9 * MAX_FRAME);
    assert!(split(frame.clone()).iter().all(|part| part.encoded_len() < 2 << 20));
    assert_eq!(transmit(frame.clone()), [frame]);
}

#[test]
fn small_messages_are_not_split() {
    let short = reregistration(&[1 << 20; 7], &[]);
    assert_eq!(split(short.clone()), [short]);
    let pong = AgentFrame {
        epoch: 7,
        link: 2,
        body: Some(agent_frame::Body::Pong(Pong { sequence: 1, disk_used_percent: None })),
    };
    assert_eq!(split(pong.clone()), [pong]);
}

#[test]
fn interrupted_or_mismatched_parts_are_rejected() {
    let parts = split(reregistration(&[1 << 20; 10], &[]));
    let joined = |frames: &[&AgentFrame]| {
        let mut joiner = Joiner::default();
        frames.iter().map(|frame| joiner.take((*frame).clone())).collect::<Result<Vec<_>, _>>()
    };
    let pong = AgentFrame {
        body: Some(agent_frame::Body::Pong(Pong { sequence: 1, disk_used_percent: None })),
        ..parts[0].clone()
    };
    assert_eq!(joined(&[&parts[0], &pong]), Err(JoinError::Interrupted));
    assert_eq!(joined(&[&parts[0], &reregistration(&[], &[])]), Err(JoinError::Interrupted));
    let from_another_link = AgentFrame { link: 3, ..parts[1].clone() };
    assert_eq!(joined(&[&parts[0], &from_another_link]), Err(JoinError::Mixed));
    let mut from_another_agent = parts[1].clone();
    if let Some(agent_frame::Body::ReregisterPart(part)) = &mut from_another_agent.body {
        part.part.agent_id.value = "S1".into();
    }
    assert_eq!(joined(&[&parts[0], &from_another_agent]), Err(JoinError::Mixed));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 30, ..ProptestConfig::default() })]

    #[test]
    fn a_re_registration_of_any_size_arrives_intact_exactly_once(
        tasks in prop::collection::vec(prop_oneof![1_usize..100, 1_usize..3_000_000], 0..20),
        frameworks in prop::collection::vec(prop_oneof![1_usize..100, 1_usize..3_000_000], 0..5),
    ) {
        let frame = reregistration(&tasks, &frameworks);
        prop_assert_eq!(transmit(frame.clone()), [frame]);
    }
}
