//! The task group of a pod.
//!
//! Its executor has what the containers share: the network with the host ports, and the persistent volumes.

use model::Scalar;
use model::v1::resources_to_v1;
use proto::mesos::v1;
use proto::mesos::v1::offer::operation::LaunchGroup;

use super::{container, labels, of_workload, share};
use crate::effect::Launch;
use crate::identity::pod_executor_of;
use crate::matching;

/// Builds the operation that launches a pod; `None` for an app, and if the instance has no tasks.
pub fn task_group(launch: &Launch, framework: Option<&v1::FrameworkId>) -> Option<LaunchGroup> {
    let (spec, run) = (&launch.definition.spec, launch.instance.run.as_ref()?);
    let pod = spec.pod()?;
    let (mut rest, mut tasks) = (launch.resources.clone(), Vec::new());
    for (task, workload) in run.tasks.iter().zip(spec.workloads()) {
        let wanted = matching::scalars([workload.cpus, workload.mem, workload.disk]);
        let own = share(&rest, &wanted.with_scalar("gpus", Scalar::from_units(workload.gpus)))?;
        rest = rest.checked_sub(&own)?;
        tasks.push(of_workload(launch, run, (task, workload), &own));
    }
    let executor = v1::ExecutorInfo {
        r#type: Some(v1::executor_info::Type::Default.into()),
        executor_id: v1::ExecutorId { value: pod_executor_of(&launch.instance) },
        framework_id: framework.cloned(),
        container: Some(container::of_pod(spec, run, pod)),
        resources: resources_to_v1(&rest, Some(&run.role)),
        labels: Some(labels(spec.labels())),
        ..v1::ExecutorInfo::default()
    };
    Some(LaunchGroup { executor, task_group: v1::TaskGroupInfo { tasks } })
}
