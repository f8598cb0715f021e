//! Maps request paths to endpoints.

use percent_encoding::percent_decode_str;
use web::libprocess;

/// The endpoint that handles a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Endpoint {
    /// `/api/v1`.
    Operator,
    /// `/api/v1/scheduler`.
    Scheduler,
    /// A message of libprocess.
    Message,
    /// `/teardown`.
    Teardown,
    /// An endpoint for operator controls: weights, quota, reservations, volumes, maintenance and drains.
    Control(Control),
    /// One of the classic endpoints.
    Classic(Classic),
}

impl Endpoint {
    /// Whether the response depends on which master is the leader. If so, a leader whose lease has expired may delay
    /// the response while it waits for a renewal.
    pub(super) fn depends_on_leader(self) -> bool {
        match self {
            Self::Operator
            | Self::Scheduler
            | Self::Message
            | Self::Teardown
            | Self::Control(_) => true,
            Self::Classic(endpoint) => match endpoint {
                Classic::State
                | Classic::StateSummary
                | Classic::Slaves
                | Classic::Frameworks
                | Classic::Tasks
                | Classic::Roles
                | Classic::Registry
                | Classic::Redirect => true,
                Classic::Flags
                | Classic::Health
                | Classic::Version
                | Classic::Metrics
                | Classic::Prometheus
                | Classic::System
                | Classic::Logging
                | Classic::Help
                | Classic::Files(_) => false,
            },
        }
    }
}

/// The endpoints for operator controls: weights, quota, reservations, volumes, maintenance and drains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Control {
    Weights,
    Quota,
    Convert(Convert),
    Schedule,
    Status,
    Down,
    Up,
    AddWindow,
    CancelMaintenance,
    Agents,
    CancelDrain,
}

/// The endpoints that change reservations and volumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Convert {
    Reserve,
    Unreserve,
    Create,
    Destroy,
}

/// The classic Mesos endpoints outside the v1 API, such as `/state`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Classic {
    State,
    StateSummary,
    Slaves,
    Frameworks,
    Tasks,
    Roles,
    Flags,
    Health,
    Version,
    Redirect,
    Metrics,
    Prometheus,
    Registry,
    System,
    Logging,
    Help,
    Files(Files),
}

/// The endpoints below `/files`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Files {
    Browse,
    Read,
    Download,
    Debug,
}

/// Returns the endpoint whose path is the longest prefix of `path`. A leading `/master` is optional.
///
/// Compat: Mesos 1.8 removed the aliases that end in `.json`, but old tools still use them.
pub(super) fn endpoint(path: &str) -> Option<Endpoint> {
    if libprocess::name_in(path, libprocess::MASTER).is_some() {
        return Some(Endpoint::Message);
    }
    let path = percent_decode_str(path).decode_utf8_lossy();
    if path.split('/').any(|part| part == "..") {
        return None;
    }
    let path = path.trim_matches('/');
    let path = path.trim_prefix("master/");
    let mut prefix = path;
    loop {
        if let Some(endpoint) = exact(prefix) {
            // Mesos serves nothing below `/redirect`.
            let is_below = prefix != path.trim_end_matches('/');
            let is_redirect = endpoint == Endpoint::Classic(Classic::Redirect);
            return (!(is_redirect && is_below)).then_some(endpoint);
        }
        prefix = prefix.rsplit_once('/')?.0;
    }
}

/// Each endpoint with its path, and the aliases of that.
const ENDPOINTS: [(&[&str], Endpoint); 37] = [
    (&["api/v1"], Endpoint::Operator),
    (&["api/v1/scheduler"], Endpoint::Scheduler),
    (&["teardown"], Endpoint::Teardown),
    (&["state", "state.json"], Endpoint::Classic(Classic::State)),
    (&["state-summary"], Endpoint::Classic(Classic::StateSummary)),
    (&["slaves"], Endpoint::Classic(Classic::Slaves)),
    (&["frameworks"], Endpoint::Classic(Classic::Frameworks)),
    (&["tasks", "tasks.json"], Endpoint::Classic(Classic::Tasks)),
    (&["roles", "roles.json"], Endpoint::Classic(Classic::Roles)),
    (&["flags"], Endpoint::Classic(Classic::Flags)),
    (&["health"], Endpoint::Classic(Classic::Health)),
    (&["version"], Endpoint::Classic(Classic::Version)),
    (&["redirect"], Endpoint::Classic(Classic::Redirect)),
    (&["metrics/snapshot"], Endpoint::Classic(Classic::Metrics)),
    (&["metrics"], Endpoint::Classic(Classic::Prometheus)),
    (&["registrar(1)/registry"], Endpoint::Classic(Classic::Registry)),
    (&["system/stats.json"], Endpoint::Classic(Classic::System)),
    (&["logging/toggle"], Endpoint::Classic(Classic::Logging)),
    (&["help"], Endpoint::Classic(Classic::Help)),
    (&["files/browse", "files/browse.json"], Endpoint::Classic(Classic::Files(Files::Browse))),
    (&["files/read", "files/read.json"], Endpoint::Classic(Classic::Files(Files::Read))),
    (
        &["files/download", "files/download.json"],
        Endpoint::Classic(Classic::Files(Files::Download)),
    ),
    (&["files/debug", "files/debug.json"], Endpoint::Classic(Classic::Files(Files::Debug))),
    (&["weights"], Endpoint::Control(Control::Weights)),
    (&["quota"], Endpoint::Control(Control::Quota)),
    (&["reserve"], Endpoint::Control(Control::Convert(Convert::Reserve))),
    (&["unreserve"], Endpoint::Control(Control::Convert(Convert::Unreserve))),
    (&["create-volumes"], Endpoint::Control(Control::Convert(Convert::Create))),
    (&["destroy-volumes"], Endpoint::Control(Control::Convert(Convert::Destroy))),
    (&["maintenance/schedule"], Endpoint::Control(Control::Schedule)),
    (&["maintenance/status"], Endpoint::Control(Control::Status)),
    (&["machine/down"], Endpoint::Control(Control::Down)),
    (&["machine/up"], Endpoint::Control(Control::Up)),
    (&["ekiden/v1/maintenance/add"], Endpoint::Control(Control::AddWindow)),
    (&["ekiden/v1/maintenance/cancel"], Endpoint::Control(Control::CancelMaintenance)),
    (&["ekiden/v1/agents"], Endpoint::Control(Control::Agents)),
    (&["ekiden/v1/drain/cancel"], Endpoint::Control(Control::CancelDrain)),
];

fn exact(path: &str) -> Option<Endpoint> {
    ENDPOINTS.iter().find(|(paths, _)| paths.contains(&path)).map(|(_, endpoint)| *endpoint)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_master_prefix_and_trailing_segments_are_optional() {
        for path in ["/state", "/master/state", "/state/", "/master/state.json", "/state/more"] {
            assert_eq!(endpoint(path), Some(Endpoint::Classic(Classic::State)), "{path}");
        }
        assert_eq!(endpoint("/master/frameworks/"), Some(Endpoint::Classic(Classic::Frameworks)));
        assert_eq!(endpoint("/metrics/snapshot"), Some(Endpoint::Classic(Classic::Metrics)));
    }

    #[test]
    fn every_endpoint_is_described() {
        let description = openapi::Port::Mesos.description();
        let described = Vec::from_iter(
            description
                .operations()
                .filter_map(|it| endpoint(&it.example_target().replace('?', "/"))),
        );
        let missing = Vec::from_iter(ENDPOINTS.iter().filter(|(_, it)| !described.contains(it)));
        assert!(missing.is_empty(), "describe these in server/serving/openapi/parts: {missing:?}");
    }

    #[test]
    fn the_longest_matching_prefix_wins() {
        assert_eq!(endpoint("/api/v1/scheduler/x"), Some(Endpoint::Scheduler));
        assert_eq!(endpoint("/master/api/v1/scheduler"), Some(Endpoint::Scheduler));
        assert_eq!(endpoint("/api/v1/operator"), Some(Endpoint::Operator));
    }

    #[test]
    fn unknown_paths_match_no_endpoint() {
        for path in
            ["/", "/nothing", "/statement", "/state/../flags", "/redirect/x", "/slaves.json"]
        {
            assert_eq!(endpoint(path), None, "{path}");
        }
        assert_eq!(endpoint("/master/redirect"), Some(Endpoint::Classic(Classic::Redirect)));
    }
}
