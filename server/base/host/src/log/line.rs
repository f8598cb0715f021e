//! One line of the log: time, level, spans, the logger's name and the message.

use std::fmt::{self, Write as _};
use std::sync::{Mutex, PoisonError};

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{self, FormatTime as _};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields};
use tracing_subscriber::registry::LookupSpan;

use super::names;
use super::repeats::Repeats;
use crate::clock::Clock;
use crate::text::inert;

/// The usual format of `tracing`, which cannot show any other name than the module's. An event is always one line,
/// whatever users' text is in it.
#[derive(Default)]
pub(super) struct Line {
    is_coloured: bool,
    repeats: Mutex<Repeats>,
}

impl Line {
    pub(super) fn coloured(is_coloured: bool) -> Self {
        Self {
            is_coloured: is_coloured && std::env::var_os("NO_COLOR").is_none(),
            ..Self::default()
        }
    }
}

impl<S, N> FormatEvent<S, N> for Line
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut line: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let (level, mut text) = (*event.metadata().level(), String::new());
        if let Some(scope) = context.event_scope() {
            for span in scope.from_root() {
                match span.extensions().get::<FormattedFields<N>>().filter(|it| !it.is_empty()) {
                    Some(fields) => write!(text, "{}{{{fields}}}:", span.name())?,
                    None => write!(text, "{}:", span.name())?,
                }
            }
            text.push(' ');
        }
        let (start, (logger, below)) = (text.len(), names::logger(event.metadata().target()));
        write!(text, "{logger}{below}: ")?;
        context.format_fields(Writer::new(&mut text), event)?;
        if level <= Level::WARN {
            let mut repeats = self.repeats.lock().unwrap_or_else(PoisonError::into_inner);
            let Some(note) = repeats.admit(&text[start..], Clock.now()) else { return Ok(()) };
            text += &note;
        }
        time::SystemTime.format_time(&mut line)?;
        if self.is_coloured {
            writeln!(line, " \x1b[{}m{level:>5}\x1b[0m {}", colour(level), inert(&text))
        } else {
            writeln!(line, " {level:>5} {}", inert(&text))
        }
    }
}

fn colour(level: Level) -> u8 {
    match level {
        Level::ERROR => 31,
        Level::WARN => 33,
        Level::INFO => 32,
        _ => 34,
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tracing::{info, info_span, warn};
    use tracing_subscriber::layer::SubscriberExt as _;

    use super::*;

    #[test]
    fn a_line_differs_from_the_usual_one_only_in_the_name() {
        let files = [(); 2].map(|()| tempfile::NamedTempFile::new().unwrap());
        let ours = tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .with_writer(files[0].reopen().unwrap())
            .event_format(Line::default());
        let usual = tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .with_writer(files[1].reopen().unwrap());
        let _log =
            tracing::subscriber::set_default(tracing_subscriber::registry().with(ours).with(usual));
        warn!(target: "lb::feed", "no answer");
        info_span!("marathon").in_scope(|| {
            info_span!("driver", epoch = 3).in_scope(|| info!(target: "lb::feed", port = 80, "up"));
        });
        let [ours, usual] = files.map(|file| {
            let text = fs::read_to_string(file).unwrap();
            text.lines().map(|line| line.split_once("Z ").unwrap().1).collect::<Vec<_>>().join("\n")
        });
        assert_eq!(ours, usual.replace("lb::feed", "ekiden::lb::feed"));
        assert_eq!(ours.lines().count(), 2);
    }

    #[test]
    fn users_text_cannot_forge_a_line_and_a_loop_cannot_fill_the_log() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let layer =
            tracing_subscriber::fmt::layer().with_ansi(false).with_writer(file.reopen().unwrap());
        let _log = tracing::subscriber::set_default(
            tracing_subscriber::registry().with(layer.event_format(Line::default())),
        );
        let user = "x\n2026-01-01T00:00:00Z  INFO FORGED\r\x1b[2J\u{202e}";
        info_span!("task", %user).in_scope(|| (0..96).for_each(|_| warn!(%user, "no user {user}")));
        let text = fs::read_to_string(file).unwrap();
        assert_eq!(text.lines().count(), 5, "{text}");
        assert!(
            text.contains(r"no user x\n2026") && !text.contains(['\r', '\x1b', '\u{202e}']),
            "{text}"
        );
    }
}
