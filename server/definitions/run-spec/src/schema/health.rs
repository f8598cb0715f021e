//! Schema rules for health and readiness checks.

use wire::marathon::{PostedApp, PostedHealthCheck, PostedReadinessCheck};

use super::{MAX_INT, NAME_RULE, is_name, not_empty, one_of, within};
use crate::{HealthCheck, IpProtocol, Message, Scheme, Violations};

pub(super) fn check(errors: &mut Violations, posted: &PostedApp) {
    for (index, check) in posted.health_checks.iter().flatten().enumerate() {
        check_health_check(errors, &format!("/healthChecks({index})"), check);
    }
    for (index, check) in posted.readiness_checks.iter().flatten().enumerate() {
        check_readiness_check(errors, &format!("/readinessChecks({index})"), check);
    }
}

fn check_health_check(errors: &mut Violations, path: &str, check: &PostedHealthCheck) {
    let protocols = &HealthCheck::PROTOCOLS;
    one_of(errors, format!("{path}/protocol"), protocols, check.protocol.as_deref());
    let versions = [IpProtocol::V4.name(), IpProtocol::V6.name()];
    one_of(errors, format!("{path}/ipProtocol"), &versions, check.ip_protocol.as_deref());
    check_path(errors, path, check.path.as_deref());
    let command = check.command.as_ref().map(|command| command.value.as_str());
    not_empty(errors, format!("{path}/command/value"), command);
    // Compat: an interval or a time-out of 0 is refused here, although the original Marathon accepts both. There, an
    // interval of 0 probes continuously, and a time-out of 0 makes every probe fail.
    for (name, number, min, max) in [
        ("port", check.port, 1, 65_535),
        ("portIndex", check.port_index, 0, MAX_INT),
        ("gracePeriodSeconds", check.grace_period_seconds, 0, MAX_INT),
        ("intervalSeconds", check.interval_seconds, 1, MAX_INT),
        ("timeoutSeconds", check.timeout_seconds, 1, MAX_INT),
        ("maxConsecutiveFailures", check.max_consecutive_failures, 0, MAX_INT),
        ("delaySeconds", check.delay_seconds, 0, MAX_INT),
    ] {
        within(errors, format!("{path}/{name}"), number, min, max);
    }
}

fn check_readiness_check(errors: &mut Violations, path: &str, check: &PostedReadinessCheck) {
    one_of(errors, format!("{path}/protocol"), &Scheme::PROTOCOLS, check.protocol.as_deref());
    check_path(errors, path, check.path.as_deref());
    not_empty(errors, format!("{path}/name"), check.name.as_deref());
    if let Some(name) = check.port_name.as_deref().filter(|name| !is_name(name, "-")) {
        errors.add(format!("{path}/portName"), Message::no_match(NAME_RULE, name));
    }
    within(errors, format!("{path}/intervalSeconds"), check.interval_seconds, 1, MAX_INT);
    within(errors, format!("{path}/timeoutSeconds"), check.timeout_seconds, 1, MAX_INT);
    let statuses = check.http_status_codes_for_ready.as_ref();
    let name = "httpStatusCodesForReady";
    errors.forbid(statuses.is_some_and(Vec::is_empty), format!("{path}/{name}"), Message::empty());
    for (index, status) in statuses.into_iter().flatten().enumerate() {
        within(errors, format!("{path}/{name}({index})"), Some(*status), 100, 999);
    }
}

/// Checks the path of a probe, which is sent without escaping.
pub(super) fn check_path(errors: &mut Violations, path: &str, given: Option<&str>) {
    let Some(given) = given else { return };
    not_empty(errors, format!("{path}/path"), Some(given));
    if given.bytes().any(|byte| !byte.is_ascii_graphic()) {
        let rule = "printable ASCII without spaces (write a space as %20)";
        errors.add(format!("{path}/path"), Message::no_match(rule, given));
    }
}
