//! The task group of a pod.
//!
//! Its executor has what the containers share: the network with the host ports, and the persistent volumes.

use model::Scalar;
use model::v1::resources_to_v1;
use proto::mesos::v1;
use proto::mesos::v1::offer::operation::LaunchGroup;

use crate::{Launch, container, labels, of_workload, share};

/// Builds the operation that launches a pod; `None` for an app.
pub fn task_group(launch: &Launch, framework: Option<&v1::FrameworkId>) -> Option<LaunchGroup> {
    let spec = launch.spec();
    let pod = spec.pod()?;
    let (mut rest, mut tasks) = (launch.resources.clone(), Vec::new());
    for (task, workload) in launch.tasks.iter().zip(spec.workloads()) {
        let wanted = matching::scalars([workload.cpus, workload.mem, workload.disk]);
        let own = share(&rest, &wanted.with_scalar("gpus", Scalar::from_units(workload.gpus)))?;
        rest = rest.checked_sub(&own)?;
        tasks.push(of_workload(launch, (task, workload), &own));
    }
    let executor = v1::ExecutorInfo {
        r#type: Some(v1::executor_info::Type::Default.into()),
        executor_id: v1::ExecutorId { value: launch.pod_executor() },
        framework_id: framework.cloned(),
        container: Some(container::of_pod(launch, pod)),
        resources: resources_to_v1(&rest, Some(&launch.role)),
        labels: Some(labels(spec.labels())),
        ..v1::ExecutorInfo::default()
    };
    Some(LaunchGroup { executor, task_group: v1::TaskGroupInfo { tasks } })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use model::v1::resources_from_v1;
    use model::{InstanceId, Resources, identity};
    use serde_json::{Value, json};

    use super::*;
    use crate::tests::launch;
    use run_spec::{RunSpec, VersionedRunSpec};

    /// The operation for a bridged pod of a server and a command, which share a folder.
    fn operation() -> LaunchGroup {
        let mount = |path| json!([{"name": "site", "mountPath": path}]);
        let pod = json!({
            "id": "/shop/site", "networks": [{"mode": "container/bridge"}], "volumes": [{"name": "site"}],
            "labels": {"team": "shop"}, "secrets": {"hub": {"source": "hub"}},
            "containers": [
                {"name": "web", "resources": {"cpus": 0.5, "mem": 64, "gpus": 1}, "volumeMounts": mount("/www"),
                 "image": {"id": "nginx", "forcePull": true, "pullConfig": {"secret": "hub"}},
                 "endpoints": [{"name": "main-http", "containerPort": 80}], "healthCheck": {"tcp": {"endpoint": "main-http"}}},
                {"name": "side", "resources": {"cpus": 0.2, "mem": 16}, "volumeMounts": mount("out"),
                 "exec": {"command": {"argv": ["write", "out"]}}, "labels": {"part": "side"}},
            ],
        });
        let mut launch = launch(json!({"id": "/shop/site", "cmd": "x"}), &[31_000]);
        let spec = RunSpec::parse_pod(serde_json::from_value(pod).unwrap()).unwrap();
        launch.definition = Arc::new(VersionedRunSpec::new(spec, launch.definition.version));
        launch.resources = matching::wanted(&launch.definition, &[31_000]);
        launch.instance = InstanceId::from("shop_site.instance-1");
        launch.tasks =
            ["web", "side"].map(|it| identity::task_of_container(&launch.instance, it, 1)).into();
        task_group(&launch, None).unwrap()
    }

    #[test]
    fn the_executor_has_the_network_and_each_task_its_own_resources() {
        let LaunchGroup { executor, task_group } = operation();
        let all =
            [&executor.resources, &task_group.tasks[0].resources, &task_group.tasks[1].resources];
        let wanted = [
            "cpus:0.1;mem:32;disk:10;ports:[31000-31000]",
            "cpus:0.5;mem:64;gpus:1",
            "cpus:0.2;mem:16",
        ];
        assert_eq!(
            all.map(|it| resources_from_v1(it).unwrap()),
            wanted.map(|it| Resources::parse(it).unwrap())
        );
        assert_eq!(executor.executor_id.value, "marathon-shop_site.instance-1._pod.1");
        let mappings = json!([{"host_port": 31_000, "container_port": 80, "protocol": "tcp"}]);
        assert_eq!(
            json!(executor.container)["network_infos"],
            json!([{"name": "mesos-bridge", "port_mappings": mappings}])
        );
    }

    #[test]
    fn each_task_has_its_own_image_command_check_and_name() {
        let tasks = json!(operation().task_group.tasks);
        for (path, wanted) in [
            ("/0/container/mesos/image/docker/config/reference/name", json!("/hub")),
            ("/0/container/mesos/image/cached", json!(false)),
            (
                "/0/container/volumes/0/source/sandbox_path",
                json!({"type": "PARENT", "path": "site"}),
            ),
            ("/0/health_check/tcp/port", json!(80)),
            ("/0/discovery/name", json!("site.shop")),
            ("/0/discovery/ports/ports/0/number", json!(31_000)),
            ("/1/command/value", json!("write")),
            ("/1/container/mesos", Value::Null),
            ("/1/health_check", Value::Null),
            ("/1/discovery/name", json!("side.site.shop")),
        ] {
            assert_eq!(tasks.pointer(path).unwrap_or(&Value::Null), &wanted, "{path}");
        }
    }

    #[test]
    fn a_container_learns_its_name_and_the_endpoints_of_the_others() {
        let command = operation().task_group.tasks.remove(1).command.unwrap();
        let all = command.environment.unwrap().variables;
        let all: Vec<_> = all.iter().map(|it| format!("{}={}", it.name, it.value())).collect();
        for wanted in [
            "ENDPOINT_MAIN_HTTP=80",
            "EP_CONTAINER_MAIN_HTTP=80",
            "EP_HOST_MAIN_HTTP=31000",
            "MARATHON_APP_LABELS=PART TEAM",
            "MARATHON_CONTAINER_ID=side",
            "MARATHON_CONTAINER_RESOURCE_MEM=16.0",
            "MESOS_TASK_ID=shop_site.instance-1.side.1",
        ] {
            assert!(all.iter().any(|it| it == wanted), "{wanted} is not in {all:?}");
        }
    }
}
