//! Sample tasks and settings for tests.

use std::time::Duration;

use bytes::Bytes;
use proto::link::{AgentDescription, RunGroup};
use proto::mesos::v1::container_info::docker_info::{Network, PortMapping};
use proto::mesos::v1::container_info::{DockerInfo, Type};
use proto::mesos::v1::{
    Address, AgentId, AgentInfo, CommandInfo, ContainerInfo, ExecutorId, ExecutorInfo, FrameworkId,
    FrameworkInfo, Resource, TaskId, TaskInfo, TaskStatus, framework_info, resource, task_status,
    value,
};

use serde_json::json;

use crate::Settings;
use crate::container::Kind;

pub(crate) fn scalar_resource(name: &str, amount: f64) -> Resource {
    Resource {
        name: name.to_owned(),
        r#type: value::Type::Scalar as i32,
        scalar: Some(value::Scalar { value: amount }),
        allocation_info: Some(resource::AllocationInfo { role: Some("*".to_owned()) }),
        ..Resource::default()
    }
}

pub(crate) fn ports(port: u64) -> Resource {
    Resource {
        name: "ports".to_owned(),
        r#type: value::Type::Ranges as i32,
        ranges: Some(value::Ranges { range: vec![value::Range { begin: port, end: port }] }),
        ..Resource::default()
    }
}

/// An nginx container, as Marathon sends it.
pub(crate) fn nginx_task(id: &str, host_port: u32) -> TaskInfo {
    let docker = DockerInfo {
        image: "docker.io/nginx".to_owned(),
        network: Some(Network::Bridge as i32),
        port_mappings: vec![PortMapping {
            host_port,
            container_port: 80,
            protocol: Some("tcp".to_owned()),
        }],
        ..DockerInfo::default()
    };
    TaskInfo {
        name: "nginx".to_owned(),
        task_id: TaskId { value: id.to_owned() },
        agent_id: AgentId { value: "S5".to_owned() },
        resources: vec![
            scalar_resource("cpus", 0.2),
            scalar_resource("mem", 32.0),
            ports(host_port.into()),
        ],
        command: Some(CommandInfo { shell: Some(false), ..CommandInfo::default() }),
        container: Some(ContainerInfo {
            r#type: Type::Docker as i32,
            docker: Some(docker),
            ..ContainerInfo::default()
        }),
        ..TaskInfo::default()
    }
}

/// A shell command, as Marathon sends it.
pub(crate) fn shell_task(id: &str) -> TaskInfo {
    let command = "while [ true ] ; do echo 'Hello hello' >> /mnt/test ; sleep 5 ; done";
    TaskInfo {
        name: "basic-0".to_owned(),
        task_id: TaskId { value: id.to_owned() },
        agent_id: AgentId { value: "S5".to_owned() },
        resources: vec![scalar_resource("cpus", 0.1), scalar_resource("mem", 10.0), ports(31_000)],
        command: Some(CommandInfo {
            shell: Some(true),
            value: Some(command.to_owned()),
            ..CommandInfo::default()
        }),
        ..TaskInfo::default()
    }
}

/// A message from its JSON.
pub(crate) fn parsed<T: serde::de::DeserializeOwned>(json: serde_json::Value) -> T {
    serde_json::from_value(json).unwrap()
}

/// A task for a group: with an image of type MESOS, or a command.
pub(crate) fn member(id: &str, kind: Kind) -> TaskInfo {
    let image = json!({"type": "DOCKER", "docker": {"name": "nginx"}});
    let mesos = (kind == Kind::Docker).then(|| json!({"image": image}));
    TaskInfo {
        resources: vec![scalar_resource("cpus", 0.1), scalar_resource("mem", 64.0)],
        container: Some(parsed(json!({"type": "MESOS", "mesos": mesos}))),
        ..shell_task(id)
    }
}

/// The bridge, with the host's port 31000 mapped to port 80.
pub(crate) fn bridge() -> proto::mesos::v1::NetworkInfo {
    parsed(
        json!({"name": "mesos-bridge", "port_mappings": [{"host_port": 31_000, "container_port": 80}]}),
    )
}

/// The first group of a default executor, on the bridge or in the host's network.
pub(crate) fn group(executor: &str, is_bridged: bool, tasks: Vec<TaskInfo>) -> RunGroup {
    let network_infos = Vec::from_iter(is_bridged.then(bridge));
    let executor = ExecutorInfo {
        r#type: Some(proto::mesos::v1::executor_info::Type::Default.into()),
        executor_id: ExecutorId { value: executor.to_owned() },
        framework_id: marathon().id,
        container: Some(ContainerInfo {
            r#type: Type::Mesos as i32,
            network_infos,
            ..Default::default()
        }),
        resources: vec![scalar_resource("mem", 32.0), ports(31_000)],
        ..ExecutorInfo::default()
    };
    let launch_id = format!("launch of {}", executor.executor_id.value);
    RunGroup {
        framework: marathon(),
        executor,
        tasks,
        executor_launch_id: launch_id.clone(),
        launch_id,
    }
}

/// A task of one CPU and 100 MB for the custom executor `e`, which takes half a CPU and 64 MB.
pub(crate) fn executor_task(id: &str, kind: Kind) -> TaskInfo {
    let TaskInfo { command, mut container, .. } = match kind {
        Kind::Docker => nginx_task(id, 31_000),
        Kind::Process => shell_task(id),
    };
    container.iter_mut().flat_map(|it| &mut it.docker).for_each(|it| it.port_mappings.clear());
    let executor = ExecutorInfo {
        executor_id: ExecutorId { value: "e".to_owned() },
        framework_id: marathon().id,
        command,
        container,
        resources: vec![scalar_resource("cpus", 0.5), scalar_resource("mem", 64.0)],
        ..ExecutorInfo::default()
    };
    TaskInfo {
        resources: vec![scalar_resource("cpus", 1.0), scalar_resource("mem", 100.0)],
        command: None,
        executor: Some(executor.into()),
        data: Some(Bytes::from_static(b"work")),
        ..shell_task(id)
    }
}

/// An update as an executor sends it. Its UUID follows from the task and `number`.
pub(crate) fn reported(task: &str, state: model::TaskState, number: u8) -> TaskStatus {
    let uuid = format!("{task:>12.12}{number:04}");
    TaskStatus {
        task_id: TaskId { value: task.to_owned() },
        state: state.number(),
        source: Some(task_status::Source::Executor.into()),
        uuid: Some(uuid.into()),
        ..TaskStatus::default()
    }
}

/// The calls of the executor `e`.
pub(crate) mod calls {
    use proto::mesos::v1::executor::{Call, call};

    use super::*;

    pub(crate) fn bare(kind: call::Type) -> Call {
        let (executor_id, framework_id) =
            (ExecutorId { value: "e".to_owned() }, marathon().id.unwrap());
        Call { executor_id, framework_id, r#type: Some(kind.into()), ..Call::default() }
    }

    pub(crate) fn subscribe(tasks: &[&str], updates: &[TaskStatus]) -> Call {
        let subscribe = call::Subscribe {
            unacknowledged_tasks: tasks.iter().map(|id| shell_task(id)).collect(),
            unacknowledged_updates: updates
                .iter()
                .map(|it| call::Update { status: it.clone() })
                .collect(),
        };
        Call { subscribe: Some(subscribe), ..bare(call::Type::Subscribe) }
    }

    pub(crate) fn update(status: TaskStatus) -> Call {
        Call { update: Some(call::Update { status }), ..bare(call::Type::Update) }
    }

    pub(crate) fn message(data: Bytes) -> Call {
        Call { message: Some(call::Message { data }), ..bare(call::Type::Message) }
    }
}

/// The framework info of Marathon, which asks for TASK_KILLING updates.
pub(crate) fn marathon() -> FrameworkInfo {
    let capability = framework_info::Capability {
        r#type: Some(framework_info::capability::Type::TaskKillingState as i32),
    };
    FrameworkInfo {
        user: "root".to_owned(),
        name: "marathon".to_owned(),
        id: Some(FrameworkId { value: "F".to_owned() }),
        capabilities: vec![capability],
        ..FrameworkInfo::default()
    }
}

pub(crate) fn settings() -> Settings {
    Settings {
        description: AgentDescription {
            info: AgentInfo { hostname: "node1".to_owned(), ..AgentInfo::default() },
            address: Address { port: 5051, ..Address::default() },
            version: "1.11.0".to_owned(),
            ..AgentDescription::default()
        },
        ip: "127.0.0.11".to_owned(),
        work_dir: "/var/lib/mesos".to_owned(),
        cluster: "test".to_owned(),
        directory_id: "dir-1".to_owned(),
        nonce: Bytes::from_static(b"nonce"),
        runs_docker: true,
        runs_processes: true,
        switches_user: true,
        max_processes: Some(4_096),
        limits_cpu: false,
        executor_environment: Vec::new(),
        java_library: None,
        can_encrypt: false,
        site: overlay::Site::new(([127, 0, 0, 11], 5_051).into()),
        gpus: Vec::new(),
        seccomp_folder: None,
        sandbox_mount: "/mnt/mesos/sandbox".to_owned(),
        kill_grace: Duration::from_secs(5),
        registration_timeout: Duration::from_secs(60),
        reregistration_timeout: Duration::from_secs(30),
        recovery_timeout: Duration::from_secs(900),
        docker_stop_timeout: Duration::ZERO,
        container_dns: Vec::new(),
        volume_removal_delay: Duration::from_secs(7_200),
        remove_delay: Duration::from_secs(60),
        max_completed_executors: 2,
    }
}
