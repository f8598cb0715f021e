use std::collections::BTreeMap;
use std::sync::Arc;

use model::{AgentId, Attributes, Role, TaskId, TaskState, identity};
use serde_json::json;

use super::*;
use crate::deployment::{Action, ActionKind, Deployment, DeploymentPlan, DeploymentStep, Intent};
use crate::identity::DeploymentId;
use crate::instance::{Condition, Goal, Run, Task};
use crate::run_spec::RunSpec;

fn id(app: &str) -> AppId {
    AppId::parse(app).unwrap()
}

#[test]
fn every_path_round_trips() {
    let paths = [
        (Path::Framework, "/marathon/framework"),
        (Path::Root, "/marathon/root"),
        (Path::Pointer(id("/web/nginx")), "/marathon/apps/web_nginx/current"),
        (Path::Failure(id("/web/nginx")), "/marathon/apps/web_nginx/failure"),
        (
            Path::Version(id("/web/nginx"), Timestamp::from_millis(7)),
            "/marathon/apps/web_nginx/versions/7",
        ),
        (Path::Instance(InstanceId::from("a.instance-1")), "/marathon/instances/a.instance-1"),
        (Path::Deployment(DeploymentId::new("d")), "/marathon/deployments/d"),
        (Path::DeploymentPart(DeploymentId::new("d"), 12), "/marathon/deployments/d/12"),
        (Path::Exits(InstanceId::from("a.instance-1")), "/marathon/exits/a.instance-1"),
        (Path::Group(id("/g/h")), "/marathon/groups/g_h"),
        (Path::Change(Timestamp::from_millis(5)), "/marathon/changes/5"),
        (Path::ChangePart(Timestamp::from_millis(5), 1), "/marathon/changes/5/1"),
        (Path::ProjectPart(Timestamp::from_millis(5), 1), "/marathon/changes/5/p1"),
        (Path::Stage(DeploymentId::new("d"), id("/g/a")), "/marathon/stages/d/g_a"),
        (Path::Document(9), "/marathon/documents/9"),
    ];
    for (path, text) in paths {
        assert_eq!(path.to_string(), text);
        assert_eq!(Path::parse(text), Some(path));
    }
    for folder in ["/marathon", "/marathon/apps", "/marathon/apps/a", "/master/root"] {
        assert_eq!(Path::parse(folder), None, "{folder}");
    }
}

#[test]
fn an_instance_round_trips() {
    let id = InstanceId::from("web_nginx.instance-c0caec0a");
    let at = Timestamp::from_millis(1_700_000_000_000);
    let instance = Instance {
        app: identity::app_of(&id).unwrap(),
        version: at,
        goal: Goal::Decommissioned,
        condition: Condition::UnreachableInactive,
        since: at,
        incarnation: 3,
        run: Some(Run {
            agent: AgentId::from("M-S0"),
            host: "10.0.0.11".into(),
            attributes: Arc::new(Attributes::parse("rack:a;level:4").unwrap()),
            role: Role::any(),
            staged_at: at,
            standing: Default::default(),
            started_at: Some(at),
            ports: vec![31_000, 31_001],
            addresses: vec!["172.17.0.2".parse().unwrap(), "::1".parse().unwrap()],
            tasks: vec![Task::new(
                TaskId::from("web_nginx.instance-c0caec0a._app.3"),
                Condition::UnreachableInactive,
                Some(TaskState::Unreachable),
                at,
            )],
        }),
        healthy: Some(true),
        exits: Default::default(),
        checks: Default::default(),
        volumes: Vec::new(),
        data_since: None,
        id: id.clone(),
    };
    let write = put_instance(&instance);
    assert_eq!(read_instance(&write.path, id, &write.value.unwrap()), Ok(instance));
}

#[test]
fn a_definition_round_trips_and_must_match_the_app_in_its_path() {
    let posted = json!({"id": "/web/nginx", "cpus": 0.2, "labels": {"a": "b"},
        "constraints": [["hostname", "UNIQUE", ""]],
        "container": {"docker": {"image": "nginx", "network": "BRIDGE",
            "portMappings": [{"containerPort": 80, "servicePort": 33180}]}}});
    let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    let definition = VersionedRunSpec::new(spec, Timestamp::from_millis(5));
    let write = put_version(&definition);
    let bytes = write.value.unwrap();
    assert_eq!(read_version(&write.path, &id("/web/nginx"), &bytes), Ok(definition));
    let error = read_version(&write.path, &id("/other"), &bytes).unwrap_err();
    assert!(error.reason.contains("/web/nginx"), "{error}");
}

#[test]
fn a_damaged_record_names_its_path() {
    let error = read::<Pointer>("/marathon/root", &[1]).err().unwrap();
    assert!(error.to_string().starts_with("record `/marathon/root` cannot be read: "));
}

/// Stores a plan in parts and assembles it again.
fn round_trip(plan: DeploymentPlan, current_step: usize, size: usize) -> StoredDeployment {
    let id = plan.id.clone();
    let written = put_parts(&plan, size);
    let mut parts = BTreeMap::new();
    for write in &written {
        let Some(Path::DeploymentPart(owner, number)) = Path::parse(&write.path) else { panic!() };
        assert_eq!(owner, id);
        parts.insert((owner, number), read(&write.path, write.value.as_ref().unwrap()).unwrap());
    }
    let count = u32::try_from(written.len()).unwrap();
    let head = put_head(&Deployment::new(plan, current_step), count);
    let head: Head = read(&head.path, &head.value.unwrap()).unwrap();
    let read = head.assemble(&id, &mut parts).unwrap();
    assert!(parts.is_empty(), "every part is used");
    read
}

proptest::proptest! {
    #[test]
    fn a_deployment_round_trips_with_any_part_size(
        apps in proptest::collection::vec((0..4_u8, 1..4_i64, 0..3_usize), 0..20),
        size in 1..8_usize,
        current_step in 1..5_usize,
    ) {
        let definition = |app: &AppId, version: i64| {
            let posted = json!({"id": app.to_string(),
                "container": {"docker": {"image": "x", "network": "BRIDGE"}}});
            let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
            Arc::new(VersionedRunSpec::new(spec, Timestamp::from_millis(version)))
        };
        // Generate an arbitrary plan: an app may occur in any step, with one or more actions.
        let mut steps = vec![DeploymentStep { actions: Vec::new() }; 4];
        let mut intents = Vec::new();
        for (number, (step, version, more)) in apps.iter().enumerate() {
            let app = id(&format!("/app-{number:02}"));
            let kinds = [ActionKind::Start, ActionKind::Scale, ActionKind::Restart, ActionKind::Stop];
            for (at, kind) in kinds.into_iter().enumerate().take(more + 1) {
                let step = (usize::from(*step) + at) % 4;
                steps[step].actions.push(Action { kind, app: app.clone() });
            }
            let original = (version % 2 == 0).then(|| definition(&app, version - 1));
            let target = (version % 3 != 0).then(|| definition(&app, *version));
            intents.push(Intent { app, original, target });
        }
        while steps.last().is_some_and(|step| step.actions.is_empty()) {
            steps.pop();
        }
        let wanted_steps: Vec<Vec<(String, AppId)>> = steps.iter().map(|step| {
            step.actions.iter().map(|a| (a.kind.name().to_owned(), a.app.clone())).collect()
        }).collect();
        let version = Timestamp::from_millis(9);
        let plan = DeploymentPlan::new(DeploymentId::new("d"), version, steps, intents.clone());
        let read = round_trip(plan, current_step, size);
        proptest::prop_assert_eq!(read.steps, wanted_steps);
        proptest::prop_assert_eq!((read.version, read.current_step), (version, current_step));
        let of = |definition: Option<Arc<VersionedRunSpec>>| definition.map(|d| d.version);
        let wanted: Vec<_> =
            intents.into_iter().map(|i| (i.app, of(i.original), of(i.target))).collect();
        proptest::prop_assert_eq!(read.intents, wanted);
    }
}
