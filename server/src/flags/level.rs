//! The values of the `--logging_level` flag. Mesos and Marathon both have this flag, but use different names for the
//! levels.

use host::log::{LogConfig, MarathonLevel, MesosLevel};

use super::value::FlagValue;
use super::{AgentFlags, MarathonNode, MasterNode};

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

impl From<&MasterNode> for LogConfig {
    fn from(node: &MasterNode) -> Self {
        Self {
            program: "mesos-master",
            folder: node.mesos.log_dir.clone(),
            is_quiet: node.mesos.quiet,
            level: node.mesos.logging_level.0,
            marathon: node.marathon.logging_level.map(|level| level.0),
        }
    }
}

impl From<&AgentFlags> for LogConfig {
    fn from(flags: &AgentFlags) -> Self {
        Self {
            program: "mesos-slave",
            folder: flags.log_dir.clone(),
            is_quiet: flags.quiet,
            level: flags.logging_level.0,
            marathon: None,
        }
    }
}

impl From<&MarathonNode> for LogConfig {
    fn from(node: &MarathonNode) -> Self {
        let level = node.marathon.logging_level.map(|level| level.0);
        let default = Self::default();
        Self { level: level.unwrap_or(default.level), ..default }
    }
}
