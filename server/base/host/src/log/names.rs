//! The names of the loggers.
//!
//! Operators name a logger in `RUST_LOG` and at `/logging`, and see the name in every line. So a name must not change
//! when its code moves to another crate. The libraries and cores log under their module paths; the crates in this table
//! log under `ekiden`, or under the core that runs them.

use tracing_subscriber::filter::LevelFilter;

/// Each module with the name of its logger. A module's submodules are named after it.
const LOGGERS: [(&str, &str); 44] = [
    ("agent_service", "ekiden::agent"),
    ("cli", "ekiden::cli"),
    ("console", "ekiden::console"),
    ("content_core", "marathon_core::marathon"),
    ("content_core::content::reports", "marathon_core::marathon::content::agents"),
    ("content_core::snapshot", "marathon_core::marathon::content::placing"),
    ("content_store", "ekiden::agent::content"),
    ("dns", "ekiden::dns"),
    ("driver", "ekiden::driver"),
    ("driver::leader", "ekiden::leader"),
    ("driver::members", "ekiden::members"),
    ("host", "ekiden"),
    ("lb", "ekiden::lb"),
    ("marathon_core::apps", "marathon_core::marathon"),
    ("marathon_core::apps::deployments::stages", "marathon_core::marathon::stages"),
    ("marathon_core::apps::instances", "marathon_core::marathon::vacating::moves"),
    ("marathon_core::apps::instances::draining", "marathon_core::marathon::draining"),
    ("marathon_core::apps::instances::endings", "marathon_core::marathon::blame"),
    ("marathon_core::apps::placement::rebalancing", "marathon_core::marathon::rebalancing"),
    ("marathon_core::apps::scaling", "marathon_core::marathon::autoscaling"),
    ("marathon_core::apps::scaling::sleeping", "marathon_core::marathon::sleeping"),
    ("marathon_core::marathon::volumes", "marathon_core::marathon::projects"),
    ("marathon_service", "ekiden::marathon"),
    ("master_service", "ekiden::master"),
    ("nameserver", "ekiden::dns"),
    ("net", "ekiden"),
    ("net::detector", "ekiden::agent::link::detector"),
    ("network_core", "marathon_core::marathon"),
    ("network_core::network::addresses", "marathon_core::marathon::network"),
    ("network_core::network::auto_encryption", "marathon_core::marathon::network::switching"),
    ("network_core::network::membership", "marathon_core::marathon::network::agents"),
    ("observe", "ekiden::console"),
    ("observe::alerts", "ekiden::alerts"),
    ("observe::history", "ekiden::history"),
    ("program", "ekiden"),
    ("volumes_core::volumes", "marathon_core::marathon::residences"),
    ("volumes_core::volumes::copying", "marathon_core::marathon::copying"),
    ("volumes_core::volumes::lifecycle", "marathon_core::marathon::residences"),
    ("volumes_core::volumes::store", "marathon_core::marathon::copying"),
    ("web", "ekiden::web"),
    ("web::audit", "ekiden::audit"),
    ("web::auth", "ekiden::auth"),
    ("web::history", "ekiden::history::http"),
    ("web::operator", "ekiden::operator"),
];

/// The name of a module's logger, in two parts that are to be joined.
pub(super) fn logger(module: &str) -> (&'static str, &str) {
    let named = |(known, logger): &(&str, &'static str)| {
        let below = module.strip_prefix(known)?;
        (below.is_empty() || below.starts_with("::")).then_some((*logger, below))
    };
    // The table is sorted, so the last match is the nearest.
    LOGGERS.iter().rev().find_map(named).unwrap_or(("", module))
}

/// Extends filter directives that name loggers by those that name their modules.
pub(super) fn for_modules(directives: &str) -> String {
    let mut parsed: Vec<_> = directives.split(',').filter(|it| !it.is_empty()).map(split).collect();
    // Of two directives for the same module the later one wins, so the nearest ancestor has to come last.
    parsed.sort_by_key(|(name, _)| name.len());
    let mut all = directives.to_owned();
    for (module, logger) in LOGGERS {
        // Without this, a module would inherit from the module above it, instead of from the logger above its own.
        all += &format!(",{module}=off");
        for (name, rest) in &parsed {
            if logger.starts_with(name) {
                all += &format!(",{module}{rest}");
            } else if let Some(below) = name.strip_prefix(logger) {
                all += &format!(",{module}{below}{rest}");
            }
        }
    }
    all
}

/// Splits a directive after the logger's name, which is empty if it concerns all loggers.
fn split(directive: &str) -> (&str, String) {
    match directive.find(['[', '=']) {
        Some(at) => (&directive[..at], directive[at..].to_owned()),
        None if directive.parse::<LevelFilter>().is_ok() => ("", format!("={directive}")),
        None => (directive, String::new()),
    }
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::EnvFilter;
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn modules_log_under_the_names_that_operators_know() {
        assert!(LOGGERS.is_sorted());
        for (module, name) in [
            ("marathon_service::http::apps", "ekiden::marathon::http::apps"),
            ("web::auth::gate", "ekiden::auth::gate"),
            ("web::listen", "ekiden::web::listen"),
            ("net::tls", "ekiden::tls"),
            ("program", "ekiden"),
            ("marathon_core::apps::deployments", "marathon_core::marathon::deployments"),
            ("marathon_core::apps::deployments::stages", "marathon_core::marathon::stages"),
            ("network_core::network::membership", "marathon_core::marathon::network::agents"),
            ("webpki", "webpki"),
            ("marathon_core::rollout", "marathon_core::rollout"),
        ] {
            let (logger, below) = logger(module);
            assert_eq!(format!("{logger}{below}"), name);
        }
    }

    #[test]
    fn a_level_reaches_the_modules_of_its_logger_and_no_others() {
        for (directives, expected) in [
            ("info", [false, false, false]),
            ("debug", [true, true, true]),
            ("ekiden", [true, true, true]),
            ("ekiden::web=debug", [true, false, false]),
            ("info,ekiden::auth::gate=debug", [false, true, false]),
            ("ekiden::tls=warn,ekiden=debug,error", [true, true, false]),
            ("ekiden=debug,ekiden=info", [false, false, false]),
        ] {
            let filter = EnvFilter::new(for_modules(directives));
            let _log =
                tracing::subscriber::set_default(tracing_subscriber::registry().with(filter));
            let found = [
                enabled!(target: "web::listen", Level::DEBUG),
                enabled!(target: "web::auth::gate", Level::DEBUG),
                enabled!(target: "net::tls::endpoint", Level::DEBUG),
            ];
            assert_eq!(found, expected, "{directives}");
        }
    }
}
