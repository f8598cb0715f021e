//! Turns the agents' reports into the points of one step.

use std::collections::BTreeMap;

use master_core::Snapshot;
use master_service::UseByLink;
use model::identity::{app_of, container_of, instance_of};
use model::{AppId, InstanceId, Resources, TaskId};
use proto::link::{Amounts, ContainerUse};

use super::layout::Points;
use super::point::{Key, Point, app_of_task};

/// What an agent without containers uses.
const NOTHING: Amounts = Amounts { millicpus: Some(0), mem_kib: Some(0), disk_kib: Some(0) };

/// The sum of the containers of each instance of a pod, by framework.
type Pods<'a> = BTreeMap<(&'a str, InstanceId), Point>;

/// Only the links of registered agents count.
pub(super) fn points(snapshot: &Snapshot, reports: &UseByLink) -> Points {
    let mut points = Points::new();
    for agent in snapshot.agents.values() {
        let Some(report) = agent.link.and_then(|link| reports.get(&link)) else { continue };
        // The machine's traffic includes that of its containers.
        let mut sum = Point::new(NOTHING, report.traffic);
        let mut pods = Pods::new();
        for container in &report.containers {
            sum.add(&Point::new(container.used, None));
            add_container(&mut points, &mut pods, agent.id.as_str(), container);
        }
        for ((framework, instance), point) in pods {
            app_of(&instance)
                .iter()
                .for_each(|app| add_instance(&mut points, framework, app, &point));
            points.insert(Key::instance(framework, instance.as_str()), point);
        }
        let sum = Point {
            limit: amounts(agent.ledger.total()),
            allocated: amounts(agent.ledger.used()),
            ..sum
        };
        points.entry(Key::cluster()).or_default().add(&sum);
        points.insert(Key::agent(agent.id.as_str()), sum);
    }
    points
}

fn add_container<'a>(
    points: &mut Points,
    pods: &mut Pods<'a>,
    agent: &str,
    container: &'a ContainerUse,
) {
    let bounds =
        |it: Amounts| [it.millicpus, it.mem_kib, it.disk_kib].map(Option::unwrap_or_default);
    let point = Point {
        limit: bounds(container.limit),
        allocated: bounds(container.allocated),
        ..Point::new(container.used, container.traffic)
    };
    let (framework, executor) = (&container.framework_id.value, &container.executor_id.value);
    let task = container.task_id.as_ref().map(|task| task.value.as_str());
    let in_pod = task.and_then(TaskId::named).filter(|it| container_of(it).is_some());
    if let Some((instance, _)) = in_pod.as_ref().and_then(instance_of) {
        pods.entry((framework, instance)).or_default().add_in_same_network(&point);
    } else if let Some(app) = task.and_then(app_of_task) {
        add_instance(points, framework, &app, &point);
    }
    points.insert(Key::container(framework, agent, executor, task), point);
}

fn add_instance(points: &mut Points, framework: &str, app: &AppId, point: &Point) {
    points.entry(Key::app(framework, app.as_str())).or_default().widen(point);
    points.entry(Key::app_total(framework, app.as_str())).or_default().add(point);
}

fn amounts(resources: &Resources) -> [u64; 3] {
    let [cpus, mem, disk] = [resources.cpus(), resources.mem(), resources.disk()]
        .map(|amount| amount.thousandths().unsigned_abs());
    [cpus, mem.saturating_mul(1_024) / 1_000, disk.saturating_mul(1_024) / 1_000]
}
