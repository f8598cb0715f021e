//! Maps request paths to endpoints.

/// The endpoint that handles a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Endpoint {
    Calls,
    Executors,
    State,
    Flags,
    Version,
    Health,
    Metrics,
    Prometheus,
    Statistics,
    Containers,
    Logging,
    System,
    ServedFiles,
    Browse,
    List,
    Read,
    Lines,
    Search,
    Download,
    Help,
    Unknown,
}

impl Endpoint {
    /// The endpoint with this canonical path.
    pub(super) fn at(path: &str) -> Self {
        match path {
            "/api/v1" => Self::Calls,
            "/api/v1/executor" => Self::Executors,
            "/api/v1/resource_provider" => Self::Unknown,
            "/state" => Self::State,
            "/flags" => Self::Flags,
            "/version" => Self::Version,
            "/health" => Self::Health,
            "/metrics/snapshot" => Self::Metrics,
            "/metrics" => Self::Prometheus,
            "/monitor/statistics" => Self::Statistics,
            "/containers" => Self::Containers,
            "/logging/toggle" => Self::Logging,
            "/system/stats" => Self::System,
            "/files/debug" => Self::ServedFiles,
            "/files/browse" => Self::Browse,
            "/files/list" => Self::List,
            "/files/read" => Self::Read,
            "/files/lines" => Self::Lines,
            "/files/search" => Self::Search,
            "/files/download" => Self::Download,
            _ if path == "/help" || path.starts_with("/help/") => Self::Help,
            // Compat: Mesos routes a request to the endpoint with the longest matching path prefix, so any path below
            // `/api/v1/` reaches this API. Clients rely on that: pymesos posts to `/api/v1/operator`, and others post
            // to `/api/v1/state`.
            _ if path.starts_with("/api/v1/") => Self::Calls,
            _ => Self::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operator_api_matches_subpaths_except_those_of_other_mesos_apis() {
        for path in ["/api/v1", "/api/v1/operator", "/api/v1/state"] {
            assert_eq!(Endpoint::at(path), Endpoint::Calls, "{path}");
        }
        assert_eq!(Endpoint::at("/api/v1/executor"), Endpoint::Executors);
        for path in ["/api/v1/resource_provider", "/api/v10"] {
            assert_eq!(Endpoint::at(path), Endpoint::Unknown, "{path}");
        }
    }
}
