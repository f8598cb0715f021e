//! The log of a process: standard error, and the files in `--log_dir`.
//!
//! The files are named as in Mesos: `mesos-master.HOST.USER.log.INFO.DATE-TIME.PID`. The link `mesos-master.INFO`
//! points to the newest file. There is one file per level, which holds the messages of that level and above.

mod levels;
mod line;
mod names;
mod repeats;
mod severity;

use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

use anyhow::Context as _;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::{Layer as _, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, fmt};

pub use levels::Levels;
pub use severity::{MarathonLevel, MesosLevel};

use self::line::Line;
use crate::clock::Clock;

static LEVELS: OnceLock<Arc<Levels>> = OnceLock::new();

/// Handle for changing this process's log levels; `None` until logging is set up.
pub fn levels() -> Option<Arc<Levels>> {
    LEVELS.get().cloned()
}

/// What to log, and where.
#[derive(Debug, Clone)]
pub struct LogConfig {
    /// Prefix of the file names.
    pub program: &'static str,
    pub folder: Option<PathBuf>,
    pub is_quiet: bool,
    pub level: LevelFilter,
    /// Log level for Marathon's messages, if it is set separately.
    pub marathon: Option<LevelFilter>,
}

impl Default for LogConfig {
    fn default() -> Self {
        let level = LevelFilter::INFO;
        Self { program: "ekiden", folder: None, is_quiet: false, level, marathon: None }
    }
}

impl LogConfig {
    /// The filter to use if `RUST_LOG` is not set.
    fn directives(&self) -> String {
        // Silence `openraft` and `zookeeper_client`, which log every failed attempt. `coordination` and `discovery`
        // already log the underlying problem once.
        let mut directives = format!("{},openraft=off,zookeeper_client=off", self.level);
        if let Some(level) = self.marathon {
            directives += &format!(",ekiden::marathon={level},marathon_core={level}");
        }
        directives
    }

    /// Sets up logging for the whole process.
    pub fn open(&self) -> anyhow::Result<()> {
        let filter =
            EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(self.directives()));
        let (filter, levels) = Levels::of(&filter);
        LEVELS.get_or_init(|| levels);
        let stderr = (!self.is_quiet).then(|| {
            let line = Line::coloured(io::stderr().is_terminal());
            fmt::layer().with_ansi(false).with_writer(io::stderr).event_format(line)
        });
        let files = match &self.folder {
            Some(folder) => {
                let files = files(folder, self.program)
                    .with_context(|| format!("--log_dir: cannot write to {}", folder.display()))?;
                let layers = files.into_iter().map(|(level, file)| {
                    let layer = fmt::layer().with_ansi(false).log_internal_errors(false);
                    // The INFO file is the most detailed log file. Let it accept DEBUG messages too, so that it
                    // receives the messages that `/logging/toggle` enables.
                    let level = if level == LevelFilter::INFO { LevelFilter::DEBUG } else { level };
                    layer
                        .with_writer(Mutex::new(file))
                        .event_format(Line::default())
                        .with_filter(level)
                });
                Some(layers.collect::<Vec<_>>())
            }
            None => None,
        };
        tracing_subscriber::registry().with(filter).with(stderr).with(files).init();
        Ok(())
    }
}

/// Creates one log file for each log level, and a symlink to each file.
///
/// Source: google/glog: src/logging.cc (names of files and links).
fn files(folder: &Path, program: &str) -> io::Result<Vec<(LevelFilter, File)>> {
    fs::create_dir_all(folder)?;
    let host = crate::name::own().unwrap_or_default();
    let user = std::env::var("USER").unwrap_or_else(|_| "invalid-user".to_owned());
    let time = Clock.wall().to_string();
    let (date, time) = time.split_once('T').unwrap_or((&time, ""));
    let digits =
        |text: &str, max| text.chars().filter(char::is_ascii_digit).take(max).collect::<String>();
    let (date, time) = (digits(date, 8), digits(time, 6));
    let create = |(name, level): (&str, LevelFilter)| {
        let pid = std::process::id();
        let file = format!("{program}.{host}.{user}.log.{name}.{date}-{time}.{pid}");
        let opened =
            OpenOptions::new().create(true).append(true).mode(0o640).open(folder.join(&file))?;
        let link = folder.join(format!("{program}.{name}"));
        match fs::remove_file(&link) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => {}
        }
        std::os::unix::fs::symlink(&file, &link)?;
        Ok((level, opened))
    };
    MesosLevel::ALL.into_iter().map(create).collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    #[test]
    fn log_files_and_links_are_named_as_in_mesos() {
        let folder = tempfile::tempdir().unwrap();
        let inside = folder.path().join("logs");
        for round in ["first", "second"] {
            let (_, mut file) = files(&inside, "mesos-master").unwrap().remove(0);
            writeln!(file, "{round}").unwrap();
        }
        let newest = fs::read_link(inside.join("mesos-master.INFO")).unwrap();
        let name = newest.to_string_lossy().into_owned();
        assert!(name.starts_with("mesos-master.") && name.contains(".log.INFO.20"), "{name}");
        assert!(name.ends_with(&format!(".{}", std::process::id())), "{name}");
        assert!(fs::read_to_string(inside.join("mesos-master.INFO")).unwrap().contains("second"));
        assert!(inside.join("mesos-master.ERROR").exists());
    }

    #[test]
    fn filter_directives_follow_the_configured_levels() {
        let config = LogConfig::default();
        assert_eq!(config.directives(), "info,openraft=off,zookeeper_client=off");
        let level = LevelFilter::ERROR;
        let config = LogConfig { level, marathon: Some(LevelFilter::DEBUG), ..config };
        assert_eq!(
            config.directives(),
            "error,openraft=off,zookeeper_client=off,ekiden::marathon=debug,marathon_core=debug"
        );
    }
}
