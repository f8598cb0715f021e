//! The environment variables of a task.
//!
//! In increasing order of precedence: the generated variables that describe the app and task, the generated `HOST` and
//! port variables, and the app's own `env`. `--env_vars_prefix` applies only to `HOST` and the port variables.

use std::collections::BTreeMap;

use matching::ports;
use model::TaskId;
use run_spec::{Containerizer, RunSpec, Workload};

use crate::Launch;

/// A label becomes an environment variable only if its value is shorter than this. As in the original Marathon, the
/// length is in UTF-16 code units.
const MAX_LABEL_VALUE: usize = 512;
/// A label becomes an environment variable only if its name is shorter than this: 512 minus the length of
/// `MARATHON_APP_LABEL_`.
const MAX_LABEL_NAME: usize = 493;

/// A task's environment variables, keyed by name. Variables that come from secrets are excluded.
pub(crate) fn variables(
    launch: &Launch,
    task: &TaskId,
    workload: &Workload,
) -> BTreeMap<String, String> {
    let spec = launch.spec();
    let mut variables = context(launch, task, workload);
    add_labels(&mut variables, &spec.labels_of(workload));
    let mut host_and_ports = BTreeMap::from([("HOST".to_owned(), launch.host.to_string())]);
    if spec.is_pod() {
        add_endpoints(&mut host_and_ports, launch);
    } else {
        add_ports(
            &mut host_and_ports,
            spec,
            &ports::effective(spec.networking(), launch.lead(), &launch.ports),
        );
    }
    // Many images listen on `$HOST` and `$PORT`, which are not the container's own.
    let prefix = if spec.has_docker_defaults() { "EKIDEN_" } else { &launch.env_vars_prefix };
    variables
        .extend(host_and_ports.into_iter().map(|(name, value)| (format!("{prefix}{name}"), value)));
    variables.extend(workload.env.clone());
    for secret in &workload.secrets.variables {
        variables.remove(&secret.target);
    }
    variables
}

fn context(launch: &Launch, task: &TaskId, workload: &Workload) -> BTreeMap<String, String> {
    let is_enforced = if launch.has_enforced_role { "TRUE" } else { "FALSE" };
    let mut all = vec![
        ("MESOS_TASK_ID", task.to_string()),
        ("MARATHON_APP_ID", launch.spec().id().to_string()),
        ("MARATHON_APP_VERSION", launch.definition.version.to_string()),
        ("MARATHON_APP_ENFORCE_GROUP_ROLE", is_enforced.to_owned()),
    ];
    if launch.spec().is_attached() {
        all.push((
            "EKIDEN_INSTANCE_NAME",
            overlay::names::of_instance(launch.spec().id(), &launch.instance),
        ));
    }
    if let Some(name) = &workload.name {
        all.push(("MARATHON_CONTAINER_ID", name.clone()));
        all.push(("MESOS_EXECUTOR_ID", launch.pod_executor()));
    }
    let container = workload.container.as_ref();
    let is_docker = container.is_some_and(|it| it.containerizer == Containerizer::Docker);
    if let Some(docker) = workload.image().filter(|_| is_docker) {
        all.push(("MARATHON_APP_DOCKER_IMAGE", docker.image.clone()));
    }
    // Whole numbers keep their `.0`, as in `32.0`.
    let double = |amount: model::Scalar| format!("{:?}", amount.to_f64());
    let amounts = [
        ("CPUS", double(workload.cpus)),
        ("MEM", double(workload.mem)),
        ("DISK", double(workload.disk)),
        ("GPUS", workload.gpus.to_string()),
    ];
    let owner = if workload.name.is_some() { "CONTAINER" } else { "APP" };
    let amounts = amounts.map(|(name, value)| (format!("MARATHON_{owner}_RESOURCE_{name}"), value));
    all.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(amounts).collect()
}

fn add_labels(variables: &mut BTreeMap<String, String>, labels: &BTreeMap<String, String>) {
    let length = |text: &str| text.encode_utf16().count();
    let fits =
        |name: &str, value: &str| length(name) < MAX_LABEL_NAME && length(value) < MAX_LABEL_VALUE;
    let labels = labels.iter().filter(|(name, value)| fits(name, value));
    // If several label names map to the same variable, the last one wins.
    let labels: BTreeMap<String, &String> =
        labels.map(|(name, value)| (sanitised(name), value)).collect();
    let names: Vec<&str> = labels.keys().map(String::as_str).collect();
    variables.insert("MARATHON_APP_LABELS".to_owned(), names.join(" "));
    for (name, value) in labels {
        variables.insert(format!("MARATHON_APP_LABEL_{name}"), value.clone());
    }
}

/// Converts to upper case and replaces each run of characters other than letters, digits and `_` with one `_`.
fn sanitised(name: &str) -> String {
    let mut clean = String::with_capacity(name.len());
    let mut in_run = false;
    for c in name.chars() {
        let is_kept = c.is_ascii_alphanumeric() || c == '_';
        if is_kept {
            clean.push(c.to_ascii_uppercase());
        } else if !in_run {
            clean.push('_');
        }
        in_run = !is_kept;
    }
    clean
}

/// Every container learns the endpoints of its whole pod.
fn add_endpoints(variables: &mut BTreeMap<String, String>, launch: &Launch) {
    let has_own_network = launch.spec().networking().port_mappings().is_some();
    let numbers = ports::effective(launch.spec().networking(), launch.lead(), &launch.ports)
        .into_iter()
        .zip(&launch.ports);
    for ((declared, name), (port, host)) in
        launch.spec().networking().declared_ports().into_iter().zip(numbers)
    {
        let name = sanitised(name.unwrap_or_default());
        let inner = has_own_network.then_some(if declared == 0 { port } else { declared });
        let outer = Some(*host).filter(|port| *port != 0);
        for (kind, port) in
            [("ENDPOINT", inner.or(outer)), ("EP_HOST", outer), ("EP_CONTAINER", inner)]
        {
            variables.extend(port.map(|port| (format!("{kind}_{name}"), port.to_string())));
        }
    }
}

fn add_ports(variables: &mut BTreeMap<String, String>, spec: &RunSpec, ports: &[u16]) {
    let Some(first) = ports.first() else { return };
    for (index, ((number, name), port)) in
        spec.networking().declared_ports().into_iter().zip(ports).enumerate()
    {
        let value = port.to_string();
        variables.insert(format!("PORT{index}"), value.clone());
        let number = if number == 0 { *port } else { number };
        variables.insert(format!("PORT_{number}"), value.clone());
        if let Some(name) = name {
            variables.insert(format!("PORT_{}", name.to_uppercase()), value);
        }
    }
    variables.insert("PORT".to_owned(), first.to_string());
    let all: Vec<String> = ports.iter().map(ToString::to_string).collect();
    variables.insert("PORTS".to_owned(), all.join(","));
}
