//! Tests the JSON documents of the Mesos v0 endpoints.

use serde_json::{Value, json};
use wire::mesos::v0::{
    AgentFramework, AgentState, FileChunk, FileEntry, Framework, Frameworks, MasterState,
    OtherQuantity, ResourceSummary, Slaves, StateSummary, Tasks,
};

use crate::assert_round_trip;

const STATE: &str = include_str!("../golden/v0/state.json");

#[test]
fn the_master_state_round_trips() {
    let state: MasterState = assert_round_trip(STATE);
    assert_eq!(state.leader_info.expect("the state must contain a leader").port, 5050);
    let web = &state.frameworks[0].tasks[0];
    assert_eq!(web.resources.ports.as_deref(), Some("[31030-31030]"));
    let running = web.statuses.last().expect("the task must have a history");
    let status = running.container_status.as_ref().expect("the status must contain a container");
    assert_eq!(status.network_infos[0].ip_addresses[0].ip_address.as_deref(), Some("172.17.0.2"));
}

#[test]
fn the_agent_list_round_trips() {
    let slaves: Slaves = assert_round_trip(include_str!("../golden/v0/slaves.json"));
    assert_eq!(slaves.slaves[0].slave.info.attributes["rack"], "r1");
    assert_eq!(slaves.slaves[0].full.offered_resources_full.len(), 4);
}

#[test]
fn frameworks_and_tasks_responses_use_the_same_objects_as_state() {
    let state: Value = serde_json::from_str(STATE).unwrap();
    let framework = &state["frameworks"][0];
    let frameworks = json!({
        "frameworks": [framework], "completed_frameworks": [], "unregistered_frameworks": []
    });
    assert_round_trip::<Frameworks>(&frameworks.to_string());
    let tasks = json!({ "tasks": [framework["tasks"][0], framework["completed_tasks"][0]] });
    assert_round_trip::<Tasks>(&tasks.to_string());
}

#[test]
fn a_frameworks_pid_is_left_out_rather_than_empty() {
    let framework = serde_json::to_value(Framework::default()).unwrap();
    assert_eq!(framework.get("pid"), None);
    assert_eq!(framework["offer_constraints"], json!({}));
}

#[test]
fn frameworks_in_the_agent_state_round_trip() {
    let part: Value =
        serde_json::from_str(include_str!("../golden/v0/agent_frameworks.json")).unwrap();
    let framework: AgentFramework = assert_round_trip(&part["frameworks"][0].to_string());
    assert_eq!(framework.executors[0].id, framework.executors[0].tasks[0].id);
    let state = AgentState { frameworks: vec![framework], ..AgentState::default() };
    assert_round_trip::<AgentState>(&serde_json::to_string(&state).unwrap());
}

#[test]
fn file_entries_and_chunks_round_trip() {
    assert_round_trip::<Vec<FileEntry>>(
        r#"[{"gid":"root","mode":"-rw-r--r--","mtime":1700000203.0,"nlink":1,
             "path":"/sandbox/stderr","size":0,"uid":"root"}]"#,
    );
    assert_round_trip::<FileChunk>(r#"{"data":"hello","offset":0}"#);
}

#[test]
fn custom_resources_are_kept_alongside_the_standard_ones() {
    let summary: ResourceSummary = assert_round_trip(
        r#"{"cpus":4.0,"gpus":0.0,"mem":2048.0,"disk":10240.0,"ports":"[31000-32000]",
            "zones":"{a, b}","cpus_revocable":2.0}"#,
    );
    assert_eq!(summary.others["cpus_revocable"], OtherQuantity::Scalar(2.0));
    assert_eq!(summary.others["zones"], OtherQuantity::Text("{a, b}".to_owned()));
    assert_eq!(serde_json::to_value(ResourceSummary::default()).unwrap().get("ports"), None);
}

#[test]
fn the_state_summary_keys_task_counts_by_state_name() {
    let state: Value = serde_json::from_str(STATE).unwrap();
    let mut slave = state["slaves"][0].clone();
    let counts = json!({
        "TASK_STAGING": 0, "TASK_STARTING": 0, "TASK_RUNNING": 1, "TASK_KILLING": 0,
        "TASK_FINISHED": 1, "TASK_KILLED": 0, "TASK_FAILED": 0, "TASK_LOST": 0, "TASK_ERROR": 0,
        "TASK_UNREACHABLE": 0, "framework_ids": ["F"],
    });
    slave.as_object_mut().unwrap().extend(counts.as_object().unwrap().clone());
    let summary = json!({ "hostname": "master1", "slaves": [slave], "frameworks": [] });
    let summary: StateSummary = assert_round_trip(&summary.to_string());
    assert_eq!(summary.slaves[0].counts.task_running, 1);
}

#[test]
fn unknown_keys_are_ignored() {
    let mut state: Value = serde_json::from_str(STATE).unwrap();
    state["a_later_key"] = json!({ "with": ["anything"] });
    let state: MasterState = serde_json::from_value(state).unwrap();
    assert_eq!(state.cluster.as_deref(), Some("demo"));
}
