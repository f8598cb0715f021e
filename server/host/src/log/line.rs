//! One line of the log: time, level, spans, the logger's name and the message.

use std::fmt;

use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{self, FormatTime as _};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, FormattedFields};
use tracing_subscriber::registry::LookupSpan;

use super::names;

/// The usual format of `tracing`, which cannot show any other name than the module's.
pub(super) struct Line;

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
        time::SystemTime.format_time(&mut line)?;
        let level = *event.metadata().level();
        if line.has_ansi_escapes() {
            write!(line, " \x1b[{}m{level:>5}\x1b[0m ", colour(level))?;
        } else {
            write!(line, " {level:>5} ")?;
        }
        if let Some(scope) = context.event_scope() {
            for span in scope.from_root() {
                match span.extensions().get::<FormattedFields<N>>().filter(|it| !it.is_empty()) {
                    Some(fields) => write!(line, "{}{{{fields}}}:", span.name())?,
                    None => write!(line, "{}:", span.name())?,
                }
            }
            line.write_char(' ')?;
        }
        let (logger, below) = names::logger(event.metadata().target());
        write!(line, "{logger}{below}: ")?;
        context.format_fields(line.by_ref(), event)?;
        writeln!(line)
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
            .event_format(Line);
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
}
