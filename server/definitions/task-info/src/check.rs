//! Converts an app's `check` field to the Mesos `CheckInfo`.

use proto::mesos::v1;
use proto::mesos::v1::check_info::{Command, Http, Tcp, Type};
use run_spec::{CheckAction, Workload};

use crate::{Launch, check_command};

/// Builds the task's `CheckInfo`; `None` if it has no `check`.
pub(super) fn of_task(launch: &Launch, workload: &Workload) -> Option<v1::CheckInfo> {
    let check = workload.check.as_ref()?;
    let port = check.action.port();
    let port = port.and_then(|port| launch.local_port(port)).map(u32::from);
    let mut info = v1::CheckInfo {
        delay_seconds: Some(check.delay.as_secs_f64()),
        interval_seconds: Some(check.interval.as_secs_f64()),
        timeout_seconds: Some(check.timeout.as_secs_f64()),
        ..v1::CheckInfo::default()
    };
    match &check.action {
        CheckAction::Http { path, .. } => {
            info.r#type = Some(Type::Http.into());
            info.http = Some(Http { port: port?, path: path.clone() });
        }
        CheckAction::Tcp { .. } => {
            info.r#type = Some(Type::Tcp.into());
            info.tcp = Some(Tcp { port: port? });
        }
        CheckAction::Exec(exec) => {
            info.r#type = Some(Type::Command.into());
            info.command = Some(Command { command: check_command(exec) });
        }
    }
    Some(info)
}
