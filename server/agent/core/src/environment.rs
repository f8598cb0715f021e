//! The variables in which an executor finds its agent and learns its own ids. Commands get them too, as they do from the
//! command executor of Mesos.

use std::time::Duration;

use crate::launch::Context;

/// The variables in the order in which they are set; a later one overrides an earlier one of the same name.
pub(crate) fn of_executor(context: Context<'_>, shutdown_grace: Duration) -> Vec<(String, String)> {
    let Context { executor, agent, settings, framework, .. } = context;
    let address = &settings.description.address;
    let endpoint = format!("{}:{}", address.ip.as_deref().unwrap_or(&settings.ip), address.port);
    let is_checkpointed = framework.is_some_and(|it| it.checkpoint.unwrap_or(false));
    let mut all = settings.executor_environment.clone();
    let mut set = |name: &str, value: &str| all.push((name.to_owned(), value.to_owned()));
    set("LIBPROCESS_PORT", "0");
    set("MESOS_FRAMEWORK_ID", executor.framework.as_str());
    set("MESOS_EXECUTOR_ID", executor.shown_id().as_str());
    set("MESOS_DIRECTORY", &executor.sandbox);
    set("MESOS_SLAVE_ID", agent.as_str());
    set("MESOS_SLAVE_PID", &format!("slave(1)@{endpoint}"));
    set("MESOS_AGENT_ENDPOINT", &endpoint);
    set("MESOS_CHECKPOINT", if is_checkpointed { "1" } else { "0" });
    set("MESOS_HTTP_COMMAND_EXECUTOR", "0");
    set("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", &duration(shutdown_grace));
    if is_checkpointed {
        set("MESOS_RECOVERY_TIMEOUT", &duration(settings.recovery_timeout));
        set("MESOS_SUBSCRIPTION_BACKOFF_MAX", "2secs");
    }
    all
}

/// Formats a duration as Mesos does, using the largest unit in which the duration is a whole number.
pub(crate) fn duration(time: Duration) -> String {
    let nanos = time.as_nanos();
    let units = [
        ("weeks", 604_800_000_000_000_u128),
        ("days", 86_400_000_000_000),
        ("hrs", 3_600_000_000_000),
        ("mins", 60_000_000_000),
        ("secs", 1_000_000_000),
        ("ms", 1_000_000),
        ("us", 1_000),
    ];
    let fits = |(_, length): &&(&str, u128)| nanos >= *length && nanos.is_multiple_of(*length);
    match units.iter().find(fits) {
        Some((name, length)) => format!("{}{name}", nanos / length),
        None if nanos == 0 => "0ns".to_owned(),
        None => format!("{nanos}ns"),
    }
}
