//! The address at which a check reaches a task. This is the agent's hostname and the host port; if there is no host
//! port, it is the container's own address and port.

use matching::ports;

use crate::instance::Run;
use crate::run_spec::{CheckPort, HealthCheck, Networking, Probe, RunSpec};

/// The address that Marathon probes; `None` when the task has no such port.
pub(crate) fn of_check(spec: &RunSpec, run: &Run, check: &HealthCheck) -> Option<(String, u16)> {
    match port_of(check)? {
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

/// The port to which the agent sends a check's probes. If the container has its own network, this is the container
/// port, not the host port.
pub(crate) fn local_port(spec: &RunSpec, run: &Run, port: CheckPort) -> Option<u16> {
    match port {
        CheckPort::Number(number) => Some(number),
        CheckPort::Index(index) => {
            let index = index as usize;
            let (declared, _) = *spec.networking().declared_ports().get(index)?;
            let is_host = matches!(spec.networking(), Networking::Host { .. });
            let own = Some(declared).filter(|port| *port != 0 && !is_host);
            own.or_else(|| {
                ports::effective(spec.networking(), run.lead(), &run.ports).get(index).copied()
            })
        }
    }
}

pub(crate) fn port_of(check: &HealthCheck) -> Option<CheckPort> {
    match &check.probe {
        Probe::Http { port, .. } | Probe::Tcp { port, .. } => Some(*port),
        Probe::Command(_) => None,
    }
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
