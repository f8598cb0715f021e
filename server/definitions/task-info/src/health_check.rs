//! The health check that Mesos runs for us.

use proto::mesos::v1;
use proto::mesos::v1::health_check::{HttpCheckInfo, TcpCheckInfo, Type};
use run_spec::{HealthCheck, IpProtocol, Probe, Prober, Workload};

use crate::{Launch, check_command};

/// The first of the task's Mesos-run health checks; `None` if there is none.
pub(super) fn of_task(launch: &Launch, workload: &Workload) -> Option<v1::HealthCheck> {
    let own = launch.spec().health_checks().get(workload.health_checks.clone())?;
    let check = own.iter().find(|check| check.prober() == Prober::Mesos)?;
    let port = check.port();
    let port = port.and_then(|port| launch.local_port(port)).map(u32::from);
    let mut info = v1::HealthCheck {
        delay_seconds: Some(check.delay.as_secs_f64()),
        interval_seconds: Some(check.interval.as_secs_f64()),
        timeout_seconds: Some(check.timeout.as_secs_f64()),
        consecutive_failures: Some(check.max_consecutive_failures),
        grace_period_seconds: Some(check.grace_period.as_secs_f64()),
        ..v1::HealthCheck::default()
    };
    match &check.probe {
        Probe::Http { scheme, path, .. } => {
            info.r#type = Some(Type::Http.into());
            info.http = Some(HttpCheckInfo {
                protocol: Some(protocol(check)),
                scheme: Some(scheme.name().to_owned()),
                port: port?,
                path: path.clone(),
                ..HttpCheckInfo::default()
            });
        }
        Probe::Tcp { .. } => {
            info.r#type = Some(Type::Tcp.into());
            info.tcp = Some(TcpCheckInfo { protocol: Some(protocol(check)), port: port? });
        }
        Probe::Command(exec) => {
            info.r#type = Some(Type::Command.into());
            let words = exec.as_json_array().filter(|_| launch.spec().has_docker_defaults());
            info.command = Some(check_command(words.as_ref().unwrap_or(exec)));
        }
    }
    Some(info)
}

fn protocol(check: &HealthCheck) -> i32 {
    match check.ip_protocol {
        IpProtocol::V4 => v1::network_info::Protocol::IPv4.into(),
        IpProtocol::V6 => v1::network_info::Protocol::IPv6.into(),
    }
}
