//! A run in which two of Marathon's three definitions are pods, and one of those has a role.
//!
//! Every other invariant then holds for each of their tasks.

use marathon_core::run_spec::RunSpec;
use serde_json::{Value, json};

use crate::world::World;
use crate::{Failure, Options, Report};

/// Like [`run`](crate::run), with pods. Also returns how many of their tasks have started during the faults.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_pods(seed: u64, options: Options) -> Result<(Report, usize), Box<Failure>> {
    let mut world = World::new(seed, options);
    world.check.has_pods = true;
    world.run_until(world.faults.ends_at);
    let started = world.started_pod_tasks();
    crate::settle(seed, world).map(|report| (report, started))
}

impl World {
    pub(crate) fn started_pod_tasks(&self) -> usize {
        self.check.started.tasks().filter_map(model::identity::container_of).count()
    }
}

/// A pod of two containers that is scheduled like `app`. In a group it has the bridge, and so a holder.
pub(crate) fn like(app: &Value) -> RunSpec {
    let is_grouped = app["id"] == "/group/api";
    let container = |name| json!({"name": name, "resources": {"cpus": 0.2, "mem": 16}, "image": {"id": "docker.io/nginx"}});
    let mut web = container("web");
    web["endpoints"] = json!([{"name": "http", "containerPort": is_grouped.then_some(80)}]);
    if let Some(check) = app["healthChecks"].get(0) {
        web["healthCheck"] = check.clone();
        web["healthCheck"]["http"] = json!({"endpoint": "http"});
    }
    let pod = json!({
        "id": app["id"], "scaling": {"instances": app["instances"]}, "environment": app["env"],
        "containers": [web, container("side")], "onEveryAgent": app["onEveryAgent"],
        "networks": is_grouped.then(|| &app["networks"]), "role": is_grouped.then_some("group"),
        "scheduling": {
            "backoff": {"maxLaunchDelay": app["maxLaunchDelaySeconds"]},
            "upgrade": app["upgradeStrategy"], "unreachableStrategy": app["unreachableStrategy"],
        },
    });
    RunSpec::parse_pod(serde_json::from_value(pod).expect("the JSON is a pod"))
        .expect("the pod is valid")
}
