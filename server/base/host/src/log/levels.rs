//! Changes log levels while the process is running.
//!
//! Loggers are named like modules; see `names`. A logger inherits the level of its parent unless it has one of its own.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::task;
use tokio_util::task::AbortOnDropHandle;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::{EnvFilter, Registry, reload};

use super::names;
use crate::tasks;

/// Display name of the root logger, whose module path is empty.
const ROOT: &str = "ROOT";
/// Loggers that are always listed.
const KNOWN: [&str; 14] = [
    "allocator",
    "coordination",
    "ekiden",
    "ekiden::marathon",
    "ekiden::master",
    "ekiden::web",
    "ekiden::zookeeper",
    "jobs_core",
    "marathon_core",
    "master_core",
    "openraft",
    "store",
    "zookeeper_client",
    "zookeeper_core",
];
/// Loggers controlled by the Mesos verbosity setting.
const MESOS: [&str; 7] = [
    "agent_core",
    "allocator",
    "containerizer",
    "ekiden::agent",
    "ekiden::master",
    "ekiden::web",
    "master_core",
];
const MAX_NAME: usize = 128;
/// Maximum number of loggers whose level can be changed.
const MAX_CHANGED: usize = 256;

/// Why a level cannot be set.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum LevelError {
    #[error(
        "must be `ROOT`, `mesosphere.marathon`, a logger that GET /logging lists, or a module below one"
    )]
    Unknown,
    #[error("cannot change the level of more than {MAX_CHANGED} loggers")]
    TooMany,
}

/// Log levels that can be changed at runtime.
#[derive(Debug)]
pub struct Levels {
    filter: reload::Handle<EnvFilter, Registry>,
    /// The filter directives that were in effect at startup.
    initial: String,
    changed: Mutex<Changed>,
    /// The Mesos verbosity, and the timer that resets it. Lock order: `changed` first, then this mutex.
    verbosity: Mutex<Option<(u32, AbortOnDropHandle<()>)>>,
}

type Changed = BTreeMap<String, Change>;

#[derive(Debug, Default)]
struct Change {
    permanent: Option<LevelFilter>,
    /// A level that overrides `permanent`, and the timer that removes this override.
    temporary: Option<(LevelFilter, AbortOnDropHandle<()>)>,
}

impl Levels {
    /// Makes `filter` changeable at runtime. Install the returned layer instead of the filter.
    pub fn of(filter: &EnvFilter) -> (reload::Layer<EnvFilter, Registry>, Arc<Self>) {
        let initial = filter.to_string();
        let (layer, filter) = reload::Layer::new(EnvFilter::new(names::for_modules(&initial)));
        (
            layer,
            Arc::new(Self {
                filter,
                initial,
                changed: Mutex::default(),
                verbosity: Mutex::default(),
            }),
        )
    }

    /// The level of each logger: `DEBUG`, or `INFO (inherited)`.
    pub fn list(&self) -> BTreeMap<String, String> {
        let directives = self.directives(&self.changed());
        let explicit: BTreeMap<&str, &str> = directives
            .split(',')
            .filter(|it| !it.is_empty())
            .map(|it| it.rsplit_once('=').unwrap_or(("", it)))
            .collect();
        let row = |path: &str| {
            let nearest = explicit.iter().rfind(|(ancestor, _)| path.starts_with(**ancestor));
            let level = nearest.map_or("off", |(_, level)| *level).to_ascii_uppercase();
            match path {
                "" => (ROOT.to_owned(), level),
                _ if explicit.contains_key(path) => (path.to_owned(), level),
                _ => (path.to_owned(), format!("{level} (inherited)")),
            }
        };
        explicit.keys().copied().chain(KNOWN).chain([""]).map(row).collect()
    }

    /// Sets the level of `logger`, for `duration` or until the process ends.
    pub fn set(
        self: &Arc<Self>,
        logger: &str,
        level: LevelFilter,
        duration: Option<Duration>,
    ) -> Result<(), LevelError> {
        let paths = match logger {
            _ if logger.eq_ignore_ascii_case(ROOT) => vec![""],
            // Compat: existing scripts use the original Marathon's package name.
            "mesosphere.marathon" => vec!["ekiden::marathon", "marathon_core"],
            _ if is_module(logger) || self.list().contains_key(logger) => vec![logger],
            _ => return Err(LevelError::Unknown),
        };
        let mut changed = self.changed();
        let new = paths.iter().filter(|path| !changed.contains_key(**path)).count();
        if changed.len() + new > MAX_CHANGED {
            return Err(LevelError::TooMany);
        }
        for path in paths {
            let change = changed.entry(path.to_owned()).or_default();
            match duration {
                Some(duration) => {
                    let timer = tasks::owned(Arc::clone(self).expire(duration));
                    change.temporary = Some((level, timer));
                }
                None => *change = Change { permanent: Some(level), temporary: None },
            }
        }
        self.apply(&changed);
        Ok(())
    }

    /// Runs as the timer task of a temporary log level: waits for `duration`, then removes that level.
    async fn expire(self: Arc<Self>, duration: Duration) {
        tokio::time::sleep(duration).await;
        let mut changed = self.changed();
        changed.retain(|_, change| {
            change.temporary.take_if(|(_, timer)| timer.abort_handle().id() == task::id());
            change.permanent.is_some() || change.temporary.is_some()
        });
        self.apply(&changed);
    }

    /// The verbosity on Mesos' numeric scale.
    pub fn verbosity(&self) -> u32 {
        self.timed_verbosity().as_ref().map_or(0, |(level, _)| *level)
    }

    /// Raises the log verbosity of the master and agent modules for `duration`. Libraries are not affected.
    pub fn set_verbosity(self: &Arc<Self>, level: u32, duration: Duration) {
        let (changed, levels) = (self.changed(), Arc::clone(self));
        let timer = tasks::owned(async move {
            tokio::time::sleep(duration).await;
            let changed = levels.changed();
            levels.timed_verbosity().take_if(|(_, timer)| timer.abort_handle().id() == task::id());
            levels.apply(&changed);
        });
        *self.timed_verbosity() = Some((level, timer));
        self.apply(&changed);
    }

    fn timed_verbosity(&self) -> MutexGuard<'_, Option<(u32, AbortOnDropHandle<()>)>> {
        self.verbosity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Builds the filter directives. If two directives name the same module path, the later one wins.
    fn directives(&self, changed: &Changed) -> String {
        let overrides = changed.iter().filter_map(|(path, change)| {
            let level = change.temporary.as_ref().map(|(level, _)| *level).or(change.permanent)?;
            Some(if path.is_empty() { level.to_string() } else { format!("{path}={level}") })
        });
        // Never enable `trace`, which logs whole commands, including the environment variables of tasks.
        let verbose =
            (self.verbosity() > 0).then(|| MESOS.map(|path| format!("{path}=debug")).join(","));
        std::iter::once(self.initial.clone())
            .chain(overrides)
            .chain(verbose)
            .collect::<Vec<_>>()
            .join(",")
    }

    fn apply(&self, changed: &Changed) {
        // This fails only if the log no longer exists.
        let _ = self.filter.reload(EnvFilter::new(names::for_modules(&self.directives(changed))));
    }

    fn changed(&self) -> MutexGuard<'_, Changed> {
        self.changed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_module(path: &str) -> bool {
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let is_known = path.split("::").next().is_some_and(|first| KNOWN.contains(&first));
    path.len() <= MAX_NAME && is_known && path.split("::").all(is_name)
}

#[cfg(test)]
mod tests {
    use tracing::{Level, enabled};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[tokio::test]
    async fn levels_take_effect_and_a_temporary_level_reverts_to_the_permanent_one() {
        let (layer, levels) = Levels::of(&EnvFilter::new("info,openraft=off"));
        let _log = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer));
        let is_verbose = || enabled!(target: "marathon_service::http", Level::DEBUG);
        assert!(!is_verbose());
        levels.set("root", LevelFilter::DEBUG, None).unwrap();
        assert!(is_verbose());
        assert_eq!(levels.list()["ekiden::marathon"], "DEBUG (inherited)");
        assert_eq!(levels.list()["openraft"], "OFF");

        levels.set("mesosphere.marathon", LevelFilter::WARN, None).unwrap();
        for (level, millis) in [(LevelFilter::TRACE, 60_000), (LevelFilter::DEBUG, 1)] {
            levels.set("ekiden::marathon", level, Some(Duration::from_millis(millis))).unwrap();
            assert!(is_verbose());
        }
        let expired = async {
            while levels.list()["ekiden::marathon"] != "WARN" {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), expired).await.unwrap();
        assert!(!is_verbose());
    }

    #[tokio::test]
    async fn verbosity_takes_effect_and_expires_after_the_most_recent_duration() {
        let (layer, levels) = Levels::of(&EnvFilter::new("info"));
        let _log = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer));
        let is_verbose = || enabled!(target: "master_core::offers", Level::DEBUG);
        for (level, millis) in [(1, 60_000), (0, 60_000), (3, 1)] {
            levels.set_verbosity(level, Duration::from_millis(millis));
            assert_eq!((levels.verbosity(), is_verbose()), (level, level > 0));
        }
        let expired = async {
            while is_verbose() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(10), expired).await.unwrap();
        assert_eq!(levels.verbosity(), 0);
    }

    #[test]
    fn names_that_are_not_module_paths_are_refused() {
        let (_layer, levels) = Levels::of(&EnvFilter::new("info"));
        let before = levels.list();
        for name in ["", "org.eclipse.jetty", "ekiden::", "ekiden::a=off,store"] {
            assert_eq!(
                levels.set(name, LevelFilter::OFF, None),
                Err(LevelError::Unknown),
                "{name}"
            );
        }
        assert_eq!(levels.list(), before);
    }
}
