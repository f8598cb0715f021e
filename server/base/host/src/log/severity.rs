//! The names that Mesos and Marathon give to log levels.

use tracing_subscriber::filter::LevelFilter;

/// Lowest severity that is logged: `INFO`, `WARNING` or `ERROR`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MesosLevel(pub LevelFilter);

impl MesosLevel {
    /// Each level name with its log filter, lowest severity first.
    pub const ALL: [(&str, LevelFilter); 3] = [
        ("INFO", LevelFilter::INFO),
        ("WARNING", LevelFilter::WARN),
        ("ERROR", LevelFilter::ERROR),
    ];
}

/// The lowest severity at which Marathon's messages are logged. The levels have the same names as in Marathon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MarathonLevel(pub LevelFilter);

impl MarathonLevel {
    /// Each level name with its log filter.
    pub const ALL: [(&str, LevelFilter); 8] = [
        ("off", LevelFilter::OFF),
        ("error", LevelFilter::ERROR),
        ("warn", LevelFilter::WARN),
        ("info", LevelFilter::INFO),
        ("debug", LevelFilter::DEBUG),
        ("trace", LevelFilter::TRACE),
        ("all", LevelFilter::TRACE),
        ("fatal", LevelFilter::ERROR),
    ];
}
