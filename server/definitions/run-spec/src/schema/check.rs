//! Schema rules for an app's `check` field.

use wire::marathon::PostedCheck;

use super::health::check_path;
use super::{MAX_INT, one_of, within};
use crate::{Scheme, Violations};

pub(super) fn check(errors: &mut Violations, check: &PostedCheck) {
    let path = |name: &str| format!("/check/{name}");
    // Compat: we reject an interval of 0. The original Marathon accepts 0 and then runs the check continuously.
    within(errors, path("intervalSeconds"), check.interval_seconds, 1, MAX_INT);
    within(errors, path("timeoutSeconds"), check.timeout_seconds, 0, MAX_INT);
    within(errors, path("delaySeconds"), check.delay_seconds, 0, MAX_INT);
    if let Some(http) = &check.http {
        within(errors, path("http/port"), http.port, 1, 65_535);
        within(errors, path("http/portIndex"), http.port_index, 0, MAX_INT);
        check_path(errors, &path("http"), http.path.as_deref());
        one_of(errors, path("http/scheme"), &Scheme::PROTOCOLS, http.scheme.as_deref());
    }
    if let Some(tcp) = &check.tcp {
        within(errors, path("tcp/port"), tcp.port, 1, 65_535);
        within(errors, path("tcp/portIndex"), tcp.port_index, 0, MAX_INT);
    }
}
