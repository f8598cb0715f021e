//! Lists alerts for a caller: the open ones from the leader's book, and those that have ended from the history.

use std::cmp::Reverse;

use axum::http::StatusCode;
use console_data::query_pairs;
use model::PathId;
use observe_core::alerts::{Book, narrowed, touches};
use observe_core::attention::About;
use store::{PageQuery, ReadError};
use web::ApiError;
use web::auth::Caller;
use wire::alerts::{Alert, List};
use wire::attention::Severity;

use super::Alerts;
use crate::attention::{hide_output, may_see};

const DEFAULT_LIMIT: usize = 100;
const MAX_LIMIT: usize = 1_000;
/// So many rows of the history are read at once, and so many such batches for one page.
const BATCH: u32 = 500;
const MAX_BATCHES: usize = 10;

/// The place of an alert in a list. Open ones have their severity in place of an end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Open(u8, Reverse<u64>),
    Ended(Reverse<u64>, Reverse<u64>),
}

impl Place {
    fn of(alert: &Alert) -> Self {
        match alert.ended_ms {
            None => Self::Open(alert.concern.severity as u8, Reverse(alert.id)),
            Some(at) => Self::Ended(Reverse(at), Reverse(alert.id)),
        }
    }

    fn parse(cursor: &str) -> Option<Self> {
        let (first, id) = cursor.split_once('-')?;
        let id = Reverse(id.parse::<i64>().ok()?.try_into().ok()?);
        Some(match first.strip_prefix("open") {
            Some(severity) => Self::Open(severity.parse().ok()?, id),
            None => Self::Ended(Reverse(first.parse::<i64>().ok()?.try_into().ok()?), id),
        })
    }

    fn cursor(self) -> String {
        match self {
            Self::Open(severity, Reverse(id)) => format!("open{severity}-{id}"),
            Self::Ended(Reverse(at), Reverse(id)) => format!("{at}-{id}"),
        }
    }
}

#[derive(Debug)]
struct Query {
    about: About,
    /// `None` for both.
    is_open: Option<bool>,
    since_ms: u64,
    limit: usize,
    after: Option<Place>,
}

impl Query {
    fn parse(text: &str) -> Result<Self, String> {
        let (about, limit) = (About::Cluster, DEFAULT_LIMIT);
        let mut query = Self { about, is_open: None, since_ms: 0, limit, after: None };
        for (key, value) in query_pairs(text) {
            let wrong = |wanted: &str| format!("`{key}` is `{value:.80}`, but must be {wanted}");
            match (key.as_str(), value.as_str()) {
                ("app", _) => {
                    let id =
                        PathId::parse(&value).map_err(|_| wrong("an app, a job or a group"))?;
                    query.about = if id.is_root() { About::Cluster } else { About::Apps(id) };
                }
                ("state", "open" | "ended") => query.is_open = Some(value == "open"),
                ("state", _) => return Err(wrong("`open` or `ended`")),
                ("since_ms", _) => query.since_ms = value.parse().map_err(|_| wrong("a time"))?,
                ("limit", _) => {
                    let limit = value.parse().ok().filter(|it| *it <= MAX_LIMIT);
                    query.limit = limit.ok_or_else(|| wrong("0 to 1000"))?;
                }
                ("cursor", _) => {
                    query.after =
                        Some(Place::parse(&value).ok_or_else(|| wrong("a page's `next`"))?);
                }
                _ => {
                    return Err(format!(
                        "`{key:.80}` is unknown; the parameters are `app`, `state`, `since_ms`, `limit` and `cursor`"
                    ));
                }
            }
        }
        Ok(query)
    }

    /// The alert as `caller` sees it, if it is about what was asked for.
    fn select(&self, alert: &Alert, caller: &Caller) -> Option<Alert> {
        let is_about = |it: &Alert| {
            self.about == About::Cluster || touches(it, &|app| self.about.has_app(app))
        };
        visible(alert, caller).filter(is_about)
    }

    fn has(&self, alert: &Alert) -> bool {
        self.is_open.is_none_or(|it| it == alert.ended_ms.is_none())
            && alert.ended_ms.is_none_or(|at| at >= self.since_ms)
            && self.after.is_none_or(|it| it < Place::of(alert))
    }
}

/// Whether the bell counts an alert that is open.
pub(crate) fn rings(alert: &Alert) -> bool {
    alert.muted_until_ms.is_none() && alert.concern.severity != Severity::Notice
}

/// What `caller` may know of an alert, by the rules of "Needs attention".
pub(crate) fn visible(alert: &Alert, caller: &Caller) -> Option<Alert> {
    let sees = |app: &str| PathId::parse(app).is_ok_and(|app| caller.may_see(&app));
    let mut alert = narrowed(alert, &sees)?;
    let touches_apps = touches(&alert, &sees);
    alert.effects.retain(|it| may_see(caller, &it.subject, true));
    hide_output(&mut alert.concern, caller);
    may_see(caller, &alert.concern.subject, touches_apps).then_some(alert)
}

impl Alerts {
    /// One page. `query` has the parameters of [`wire::alerts::PATH`].
    ///
    /// # Errors
    /// If the query is not valid, or this process does not lead.
    pub async fn list(&self, caller: &Caller, query: &str) -> Result<List, ApiError> {
        let query = Query::parse(query).map_err(|it| ApiError::new(StatusCode::BAD_REQUEST, it))?;
        let book = self.book().await?;
        let mut alerts: Vec<_> =
            book.entries.values().filter_map(|it| query.select(&it.alert, caller)).collect();
        let open = || alerts.iter().filter(|it| it.ended_ms.is_none());
        let mut list = List {
            open: open().count(),
            ringing: open().filter(|it| rings(it)).count(),
            ..List::default()
        };
        alerts.retain(|it| query.has(it));
        let mut read_until = None;
        let listed_open = alerts.iter().filter(|it| it.ended_ms.is_none()).count();
        if query.is_open != Some(true) && query.limit > 0 && listed_open <= query.limit {
            match self.add_ended(&mut alerts, &book, &query, caller).await {
                Ok(until) => read_until = until,
                Err(error) => list.problem = Some(error.to_string()),
            }
        }
        alerts.retain(|it| read_until.is_none_or(|until| Place::of(it) <= until));
        alerts.sort_by_key(Place::of);
        let is_cut = alerts.len() > query.limit;
        alerts.truncate(query.limit);
        let last = if is_cut { alerts.last().map(Place::of) } else { read_until };
        Ok(List { alerts, next: last.map(Place::cursor), ..list })
    }

    /// Returns the place up to which it has read, if the history has more.
    async fn add_ended(
        &self,
        alerts: &mut Vec<Alert>,
        book: &Book,
        query: &Query,
        caller: &Caller,
    ) -> Result<Option<Place>, ReadError> {
        let Some(history) = &self.observer.history else { return Ok(None) };
        let after = query.after.filter(|it| matches!(it, Place::Ended(..)));
        let mut page = PageQuery { limit: Some(BATCH), cursor: after.map(Place::cursor) };
        let (since_ms, known) = (i64::try_from(query.since_ms).unwrap_or(i64::MAX), alerts.len());
        for _ in 0..MAX_BATCHES {
            let found = history.alerts(0..=i64::MAX, since_ms, &page).await?;
            let stored =
                found.rows.iter().filter(|it| !book.entries.contains_key(&it.id.cast_unsigned()));
            let stored = stored.filter_map(|it| serde_json::from_str::<Alert>(&it.alert).ok());
            alerts.extend(stored.filter_map(|it| query.select(&it, caller)));
            page.cursor = found.next;
            if page.cursor.is_none() || alerts.len() - known > query.limit {
                break;
            }
        }
        Ok(page.cursor.as_deref().and_then(Place::parse))
    }

    /// # Errors
    /// If there is no such alert that `caller` may see.
    pub async fn alert(&self, caller: &Caller, id: u64) -> Result<Alert, ApiError> {
        let mut alert = self.book().await?.entries.get(&id).map(|it| it.alert.clone());
        if let (None, Some(history), Ok(id)) = (&alert, &self.observer.history, i64::try_from(id)) {
            let found = history.alerts(id..=id, 0, &PageQuery::default()).await;
            let found = found.map_err(|error| super::unavailable(&error.to_string()))?;
            alert = found.rows.first().and_then(|it| serde_json::from_str(&it.alert).ok());
        }
        alert.and_then(|it| visible(&it, caller)).ok_or_else(|| {
            let message =
                format!("there is no alert {id}; `ekiden alert list` shows those that are kept");
            ApiError::new(StatusCode::NOT_FOUND, message)
        })
    }
}
