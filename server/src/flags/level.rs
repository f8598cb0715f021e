//! The values of the `--logging_level` flag. Mesos and Marathon both have this flag, but use different names for the
//! levels.

use tracing_subscriber::filter::LevelFilter;

use super::value::FlagValue;

/// Lowest severity that is logged: `INFO`, `WARNING` or `ERROR`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MesosLevel(pub(crate) LevelFilter);

impl MesosLevel {
    /// Each level name with its log filter, lowest severity first.
    pub(crate) const ALL: [(&str, LevelFilter); 3] = [
        ("INFO", LevelFilter::INFO),
        ("WARNING", LevelFilter::WARN),
        ("ERROR", LevelFilter::ERROR),
    ];
}

impl FlagValue for MesosLevel {
    fn parse(text: &str) -> Result<Self, String> {
        let mut known = Self::ALL.iter();
        let level = known.find(|(name, _)| name.eq_ignore_ascii_case(text));
        level
            .map(|(_, level)| Self(*level))
            .ok_or_else(|| "expected `INFO`, `WARNING` or `ERROR`".to_owned())
    }

    fn shown(&self) -> String {
        let mut known = Self::ALL.iter();
        known.find(|(_, level)| *level == self.0).map(|(name, _)| *name).unwrap_or_default().into()
    }
}

/// The lowest severity at which Marathon's messages are logged. The levels have the same names as in Marathon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MarathonLevel(pub(crate) LevelFilter);

impl MarathonLevel {
    /// Each level name with its log filter.
    pub(crate) const ALL: [(&str, LevelFilter); 8] = [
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

impl FlagValue for MarathonLevel {
    fn parse(text: &str) -> Result<Self, String> {
        let mut known = Self::ALL.iter();
        let level = known.find(|(name, _)| name.eq_ignore_ascii_case(text));
        level.map(|(_, level)| Self(*level)).ok_or_else(|| {
            "expected `off`, `error`, `warn`, `info`, `debug`, `trace` or `all`".to_owned()
        })
    }

    fn shown(&self) -> String {
        self.0.to_string()
    }
}
