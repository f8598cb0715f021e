//! The address at which a check reaches a task. This is the agent's hostname and the host port; if there is no host
//! port, it is the container's own address and port.

use matching::ports;

use crate::instance::Run;
use crate::run_spec::{CheckPort, HealthCheck, Networking, RunSpec};

/// The address that Marathon probes; `None` when the task has no such port.
pub(crate) fn of_check(spec: &RunSpec, run: &Run, check: &HealthCheck) -> Option<(String, u16)> {
    match check.port()? {
        CheckPort::Number(number) if has_own_address(spec) => Some((own_address(run)?, number)),
        CheckPort::Number(number) => Some((host(run), number)),
        CheckPort::Index(index) => of_port(spec, run, index as usize),
    }
}

/// The address at which Marathon reaches the declared port with this name.
pub(crate) fn of_port_name(spec: &RunSpec, run: &Run, name: &str) -> Option<(String, u16)> {
    let declared = spec.networking().declared_ports();
    let index = declared.iter().position(|(_, port_name)| *port_name == Some(name))?;
    of_port(spec, run, index)
}

/// The address of a declared port. This uses the host port if there is one, and otherwise the container's own address
/// and port.
pub(crate) fn of_port(spec: &RunSpec, run: &Run, index: usize) -> Option<(String, u16)> {
    if let Some(port) = host_port(run, index) {
        return Some((host(run), port));
    }
    let port = *ports::effective(spec.networking(), run.lead(), &run.ports).get(index)?;
    has_own_address(spec).then(|| own_address(run)).flatten().map(|address| (address, port))
}

fn has_own_address(spec: &RunSpec) -> bool {
    matches!(spec.networking(), Networking::Container { .. })
}

/// The container's own address, which is unknown until the container is running.
fn own_address(run: &Run) -> Option<String> {
    run.addresses.first().map(ToString::to_string)
}

fn host(run: &Run) -> String {
    run.host.to_string()
}

pub(crate) fn host_port(run: &Run, index: usize) -> Option<u16> {
    run.ports.get(index).copied().filter(|port| *port != 0)
}

#[cfg(test)]
mod tests {
    use model::{Role, Timestamp};
    use serde_json::{Value, json};

    use super::*;
    use crate::instance::{Condition, Task};

    #[test]
    fn marathon_probes_the_container_address_if_there_is_no_host_port() {
        let check = |more: Value| {
            let mut check = json!({"protocol": "TCP"});
            check.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
            check
        };
        let checks = [
            check(json!({"portIndex": 0})),
            check(json!({"portIndex": 1})),
            check(json!({"port": 9})),
        ];
        let posted = json!({"id": "/a", "networks": [{"name": "blue"}], "healthChecks": checks,
            "container": {"docker": {"image": "busybox"},
                "portMappings": [{"containerPort": 80}, {"containerPort": 81, "hostPort": 0}]}});
        let spec = &RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
        let mut run = Run {
            agent: "M-S0".into(),
            host: "10.0.0.11".into(),
            attributes: Default::default(),
            role: Role::any(),
            staged_at: Timestamp::default(),
            standing: Default::default(),
            started_at: None,
            ports: vec![0, 31_500],
            addresses: Vec::new(),
            tasks: vec![Task::new("t".into(), Condition::Running, None, Timestamp::default())],
        };
        assert_eq!(Vec::from_iter(run.host_ports()), [31_500]);
        let endpoints = |run: &Run| -> Vec<Option<(String, u16)>> {
            let checks = spec.health_checks().iter();
            checks.map(|check| of_check(spec, run, check)).collect()
        };
        let on_host = Some(("10.0.0.11".to_owned(), 31_500));
        assert_eq!(endpoints(&run), [None, on_host.clone(), None], "its address is not known yet");
        run.addresses = vec!["172.18.0.2".parse().unwrap()];
        let own = |port| Some(("172.18.0.2".to_owned(), port));
        assert_eq!(endpoints(&run), [own(80), on_host, own(9)]);
    }
}
