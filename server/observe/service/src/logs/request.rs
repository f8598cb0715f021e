//! The parameters of `/ekiden/v1/logs`.

use std::collections::BTreeSet;

use console_data::{LogQuery, SINCE_DEPLOYMENT};
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId, Timestamp};
use observe_core::attention::millis;
use web::files::LinesRequest;
use web::query::Query;
use wire::logs::LineId;

/// The most tasks that can be named. Each may cost a look into the history.
const MAX_CHOSEN: usize = 100;

/// Which of the lines are wanted if there are more than the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Anchor {
    Start,
    End,
    Around(LineId),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Json,
    Text,
}

/// A request that has been checked.
#[derive(Debug, Clone)]
pub(super) struct Request {
    pub(super) app: AppId,
    /// Tasks of that app; none for all.
    pub(super) tasks: BTreeSet<TaskId>,
    pub(super) after: LineId,
    /// What agents are asked, without the sandboxes.
    pub(super) lines: LinesRequest,
    pub(super) anchor: Anchor,
    pub(super) format: Format,
    pub(super) follows: bool,
    /// When it came.
    pub(super) now: LineId,
}

/// The app that is asked for.
pub(super) fn app(query: &Query) -> Result<AppId, String> {
    let id = query.parsed("app", |id| AppId::parse(id).map_err(|_| "the id of an app"))?;
    id.ok_or_else(|| "app is missing; name one, as in app=/shop/web".to_owned())
}

impl Request {
    pub(super) fn parse(
        query: &Query,
        app: AppId,
        now: Timestamp,
        deployed: Timestamp,
    ) -> Result<Self, String> {
        let known =
            [&LogQuery::FILTERS[..], &LogQuery::ANCHORS, &["app", "limit", "follow", "format"]]
                .concat();
        if let Some(name) = query.names().find(|name| !known.contains(name)) {
            return Err(format!("there is no parameter `{name}`; use {}", known.join(", ")));
        }
        let time = |name| query.parsed(name, |text| moment(text, now, deployed).map(id_at));
        let (since, until) = (time("since")?, time("until")?);
        if since.zip(until).is_some_and(|(since, until)| since > until) {
            return Err("since is later than until; swap them".to_owned());
        }
        let mut lines = LinesRequest::parse_filters(query)?;
        lines.before = lines.before.min(until.unwrap_or(LineId::MAX));
        let follows = query.bool("follow", false).map_err(|error| error.to_string())?;
        if follows && lines.before < LineId::MAX {
            return Err("follow has no end, so it does not go with until or before".to_owned());
        }
        let format = query.parsed("format", |name| match name {
            "json" => Ok(Format::Json),
            "text" => Ok(Format::Text),
            _ => Err("json or text"),
        });
        let format = format?.unwrap_or(Format::Json);
        let after = query.parsed("after", str::parse::<LineId>)?;
        let is_stream = follows || format == Format::Text;
        let has_limit = query.get("limit").is_some_and(|limit| !limit.is_empty());
        let anchor = match query.parsed("line", str::parse)? {
            Some(_) if is_stream => {
                return Err(
                    "line chooses a page, so it does not go with follow or format=text".to_owned()
                );
            }
            Some(line) => Anchor::Around(line),
            None if is_stream && has_limit => Anchor::End,
            None if after.is_some() || (is_stream && (since.is_some() || !follows)) => {
                Anchor::Start
            }
            None => Anchor::End,
        };
        let (tasks, after) = (tasks(query, &app)?, after.max(since).unwrap_or(LineId::MIN));
        Ok(Self { app, tasks, after, lines, anchor, format, follows, now: id_at(now) })
    }
}

fn tasks(query: &Query, app: &AppId) -> Result<BTreeSet<TaskId>, String> {
    let is_own =
        |task: &TaskId| instance_of(task).and_then(|(it, _)| app_of(&it)).as_ref() == Some(app);
    let tasks = query.all("task").filter(|id| !id.is_empty()).map(|id| {
        let task = TaskId::named(id).filter(is_own);
        task.ok_or_else(|| format!("task is `{id}`, but must be the id of a task of {app}"))
    });
    let tasks = tasks.collect::<Result<BTreeSet<_>, _>>()?;
    if tasks.len() > MAX_CHOSEN {
        return Err(format!(
            "{} tasks are named, but the limit is {MAX_CHOSEN}; name none to get all",
            tasks.len()
        ));
    }
    Ok(tasks)
}

pub(super) fn id_at(time: Timestamp) -> LineId {
    LineId::at(millis(time).saturating_mul(1_000))
}

fn moment(text: &str, now: Timestamp, deployed: Timestamp) -> Result<Timestamp, &'static str> {
    let units = [('s', 1), ('m', 60), ('h', 3_600), ('d', 86_400)];
    let seconds = |part: &str| {
        units.into_iter().find_map(|(unit, seconds)| {
            Some(i64::from(part.strip_suffix(unit)?.parse::<u32>().ok()?) * seconds)
        })
    };
    let age = text
        .split_inclusive(char::is_alphabetic)
        .try_fold(0_i64, |sum, it| sum.checked_add(seconds(it)? * 1_000));
    let ago = age.map(|it| Timestamp::from_millis(now.as_millis() - it));
    // A `+` that was not escaped arrives as a space, and a form without JavaScript sends no zone.
    let spellings =
        [text.to_owned(), text.replace(' ', "+"), format!("{text}Z"), format!("{text}T00:00:00Z")];
    ago.or_else(|| spellings.iter().find_map(|text| Timestamp::parse(text).ok()))
        .or((text == SINCE_DEPLOYMENT).then_some(deployed))
        .ok_or("a time such as 2026-12-24T18:00:00Z, an age such as 30s, 15m, 2h or 7d, or `deployment`")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(query: &str) -> Result<Request, String> {
        let [now, deployed] = [3_600_000, 7_000].map(Timestamp::from_millis);
        Request::parse(&Query::parse(query), AppId::parse("/a").unwrap(), now, deployed)
    }

    #[test]
    fn a_time_is_an_age_a_date_or_the_deployment() {
        for (since, seconds) in [
            ("", 0),
            ("15m", 2_700),
            ("99999d", 0),
            ("deployment", 7),
            ("1970-01-01T00:01", 60),
            ("1970-01-01T08:02+0800", 120),
            ("1970-01-01T00:00:03.000Z", 3),
        ] {
            assert_eq!(
                parse(&format!("since={since}")).unwrap().after.millis(),
                seconds * 1_000,
                "{since}"
            );
        }
    }

    #[test]
    fn a_stream_begins_at_the_start_unless_it_has_a_limit_or_just_follows() {
        for query in ["after=1-1-1&limit=5", "format=text", "follow=true&since=1h"] {
            assert_eq!(parse(query).unwrap().anchor, Anchor::Start, "{query}");
        }
        for query in ["since=1h", "format=text&limit=5", "follow=true&format=text"] {
            assert_eq!(parse(query).unwrap().anchor, Anchor::End, "{query}");
        }
    }

    #[test]
    fn a_wrong_parameter_is_named() {
        for (query, expected) in [
            ("grep=x", "no parameter `grep`"),
            ("since=yesterday", "since is `yesterday`, but must be a time"),
            ("since=1m&until=2m", "later than until"),
            ("limit=5001", "from 1 to 5000"),
            ("stream=both", "stdout or stderr"),
            ("line=7", "the id of a line"),
            ("q=%0A", "control characters"),
            ("task=b.instance-1._app.1", "a task of /a"),
            ("follow=true&until=1m", "follow has no end"),
        ] {
            assert!(parse(query).unwrap_err().contains(expected), "{query}");
        }
    }

    #[test]
    fn an_age_may_have_several_units_and_a_time_may_be_a_day() {
        for same in [["1h30m", "90m"], ["2026-01-02", "2026-01-02T00:00:00Z"]] {
            let [one, other] = same.map(|it| parse(&format!("since={it}")).unwrap().after);
            assert_eq!(one, other);
        }
    }
}
