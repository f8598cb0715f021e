//! What needs attention: `/ekiden/v1/attention`, and the panel of that name in both consoles.
//!
//! Each leader diagnoses what it knows: Marathon its apps, balancers and certificates, and the Mesos master its agents.
//! Either asks the other for the rest, so both ports give the same list. Nothing is stored: a concern is derived from
//! the present state, and so ends with its cause.

pub(crate) mod agents;
pub(crate) mod apps;
pub mod edge;
pub(crate) mod failure;
pub(crate) mod jobs;
mod join;
mod machines;
pub mod masters;
pub(crate) mod network;
mod peer;
pub(crate) mod shortage;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::RawQuery;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::attention::open_and_folded;
use console_data::{Topic, query_pairs};
use kit::backend::{BackendFuture, ConsoleError};
use model::{PathId, Timestamp};
use web::auth::Caller;
use web::auth::policy::Action;
use wire::attention::{Attention, Cause, Concern, PATH, Subject};

pub use self::peer::Peer;
use crate::ChangeFeed;
use crate::api::{public_refusal, refusal, reply};

/// Where a leader offers its own concerns to the other.
const OWN_PATH: &str = "/ui/api/v1/attention/own";
/// How many folded concerns a page gets.
const FOLDED_ROWS: usize = 50;
/// How often the list is checked for changes while a console is open. Some concerns begin and end by the clock alone.
const REVIEW_INTERVAL: Duration = Duration::from_secs(2);

/// A leader that diagnoses.
pub trait Diagnose: Send + Sync + 'static {
    /// Everything that the caller may see about `about`.
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention>;
    /// This leader's own concerns, before they are joined with those of the other.
    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>>;
}

/// Selects concerns.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum About {
    #[default]
    Cluster,
    /// An app, or the apps in a group.
    Apps(PathId),
    Agent(String),
}

/// Who asks, which decides how long the other leader is waited for and how much is returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reader {
    Page,
    Script,
}

impl About {
    fn from_query(query: &str) -> Result<Self, String> {
        let mut about = Self::Cluster;
        for (key, value) in query_pairs(query) {
            about = match key.as_str() {
                _ if about != Self::Cluster => {
                    return Err("give either `app` or `agent`, and only once".to_owned());
                }
                "app" => Self::Apps(PathId::parse(&value).map_err(|error| {
                    format!("`app` is `{value}`, but must be the id of an app or a group: {error}")
                })?),
                "agent" if value.is_empty() => {
                    return Err("`agent` is empty, but must be the id of an agent".to_owned());
                }
                "agent" => Self::Agent(value),
                _ => {
                    return Err(format!(
                        "`{key}` is unknown; the parameters are `app` and `agent`"
                    ));
                }
            };
        }
        Ok(about)
    }

    pub(crate) fn has_app(&self, app: &str) -> bool {
        match self {
            Self::Cluster => true,
            Self::Apps(id) => app
                .strip_prefix(id.as_str().trim_end_matches('/'))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/')),
            Self::Agent(_) => false,
        }
    }

    fn has(&self, concern: &Concern) -> bool {
        match (self, &concern.subject) {
            (Self::Cluster, _) => true,
            (Self::Agent(wanted), subject) => {
                matches!(subject, Subject::Agent { id, .. } if id == wanted)
            }
            (Self::Apps(_), Subject::App { id, .. } | Subject::Job { id }) => self.has_app(id),
            (Self::Apps(_), _) => {
                matches!(&concern.cause, Cause::DrainStuck { apps, .. } | Cause::KeptFree { apps, .. } if apps.iter().any(|app| self.has_app(app)))
            }
        }
    }
}

/// One request for concerns.
pub(crate) struct Request<'a> {
    pub(crate) about: About,
    pub(crate) reader: Reader,
    pub(crate) caller: &'a Caller,
    /// Whether the caller may see apps at all. Its role decides which ones.
    pub(crate) sees_apps: bool,
    pub(crate) now: Timestamp,
}

impl Request<'_> {
    /// Completes `own` with what `peer` knows, and keeps what was asked for and may be seen.
    pub(crate) async fn answer(
        &self,
        own: impl Future<Output = Vec<Concern>>,
        peer: Option<&Peer>,
    ) -> Attention {
        let asking = async { Some(peer?.ask(self.reader).await) };
        let (mut own, heard) = tokio::join!(own, asking);
        let mut unanswered = None;
        match heard {
            Some(Some(theirs)) => own.extend(theirs.iter().cloned()),
            Some(None) => unanswered = peer.map(Peer::leader),
            None => {}
        }
        let all = join::joined(own, millis(self.now)).into_iter();
        let mut concerns: Vec<_> =
            all.filter_map(|it| self.visible(it)).filter(|it| self.about.has(it)).collect();
        let total = concerns.len();
        if self.reader == Reader::Page {
            let (open, folded) = open_and_folded(concerns);
            concerns = open.into_iter().chain(folded.into_iter().take(FOLDED_ROWS)).collect();
        }
        Attention { concerns, total, unanswered }
    }

    /// Deployers see only what touches their apps. Balancers and certificates are listed only for operators.
    fn visible(&self, mut concern: Concern) -> Option<Concern> {
        let sees = |app: &str| {
            self.sees_apps && PathId::parse(app).is_ok_and(|app| self.caller.may_see(&app))
        };
        let mut touches_apps = false;
        if let Cause::AgentLost { apps, .. }
        | Cause::DrainStuck { apps, .. }
        | Cause::KeptFree { apps, .. } = &mut concern.cause
        {
            let sees_first = apps.first().is_some_and(|app| sees(app));
            apps.retain(|app| sees(app));
            touches_apps = !apps.is_empty();
            if let (Cause::DrainStuck { why, .. }, false) = (&mut concern.cause, sees_first) {
                *why = None;
            }
        }
        hide_output(&mut concern, self.caller);
        let is_visible = match &concern.subject {
            Subject::App { id, .. } | Subject::Job { id } => sees(id),
            Subject::Balancer { .. } | Subject::Certificate { .. } => {
                self.caller.check_operator().is_ok()
            }
            Subject::Role { name } => {
                touches_apps
                    && [Action::ViewRole, Action::GetQuota]
                        .iter()
                        .all(|it| self.caller.check(*it, Some(name)).is_ok())
            }
            Subject::Agent { .. } | Subject::Master { .. } => {
                touches_apps || self.caller.may_see(&PathId::root())
            }
        };
        is_visible.then_some(concern)
    }
}

/// Removes a task's last lines for a caller who may not read its sandbox.
pub(crate) fn hide_output(concern: &mut Concern, caller: &Caller) {
    if let Some(task) = &mut concern.task
        && caller.check_task(Action::AccessSandbox, &task.id, None).is_err()
    {
        task.output = None;
    }
}

pub(crate) fn millis(time: Timestamp) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(0)
}

pub(crate) fn routes() -> Router {
    Router::new().route(PATH, get(list)).route(OWN_PATH, get(own))
}

type Backend = Extension<Arc<dyn Diagnose>>;

async fn list(backend: Backend, RawQuery(query): RawQuery) -> Response {
    let answer = match About::from_query(query.as_deref().unwrap_or_default()) {
        Ok(about) => backend.attention(about, Reader::Script).await,
        Err(message) => Err(ConsoleError::Refused { message }),
    };
    match answer {
        Ok(attention) => Json(attention).into_response(),
        Err(error) => public_refusal(&error),
    }
}

async fn own(backend: Backend, Extension(caller): Extension<Caller>) -> Response {
    match caller.check(Action::Administer, None) {
        Ok(()) => reply(backend.own_concerns().await),
        Err(forbidden) => refusal(&ConsoleError::Forbidden { message: forbidden.to_string() }),
    }
}

/// Tells open consoles when the list changes. Does nothing while none is open.
pub async fn mark_changes(backend: Arc<impl Diagnose>, feed: ChangeFeed) {
    let mut shown = None;
    loop {
        tokio::time::sleep(REVIEW_INTERVAL).await;
        let now = if feed.is_followed() {
            backend.attention(About::Cluster, Reader::Script).await.ok()
        } else {
            None
        };
        if now.is_some() && now != shown {
            feed.mark(&[Topic::Attention]);
        }
        shown = now;
    }
}

#[cfg(test)]
mod tests;
