//! Supplies the data of the Alerts page.

use std::sync::Arc;

use alert_pages::api::AlertsBackend;
use axum::extract::{RawQuery, State};
use axum::http::{Extensions, StatusCode};
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use console_data::alerts::{self as data, AlertsQuery, Case, MuteRow};
use console_data::escape;
use kit::backend::{BackendFuture, ConsoleError};
use observe::alerts::Alerts;
use observe::bell::{MUTED_PATH, RINGING_PATH, ringing};
use observe::console_error;
use observe_core::alerts::is_of_machine;
use web::ApiError;
use web::auth::Caller;
use wire::alerts::{Alert, Target};
use wire::attention::{Cause, Subject};

use crate::Site;
use crate::api::reply;

const PAGE_SIZE: usize = 50;
/// A machine counts as lost just before an alert within this time.
const BEFORE_MS: u64 = 600_000;
/// Its own alert may open this much later, since it is given up only after a silence.
const AFTER_MS: u64 = 30_000;
/// The search for it reads at most so many thousands of alerts.
const MAX_PAGES: usize = 5;

pub(super) fn routes() -> Router<Site> {
    Router::new()
        .route(data::PATH, get(page))
        .route(RINGING_PATH, get(for_the_master))
        .route(MUTED_PATH, get(muted))
}

fn missing() -> ConsoleError {
    ConsoleError::NotFound { what: format!("`{}`", data::PATH) }
}

async fn page(
    State(site): State<Site>,
    extensions: Extensions,
    RawQuery(query): RawQuery,
) -> Response {
    let query = AlertsQuery::from_query(query.as_deref().unwrap_or_default());
    reply(async { backend(&site, &extensions).ok_or_else(missing)?.page(query).await }.await)
}

async fn for_the_master(
    State(site): State<Site>,
    Extension(caller): Extension<Caller>,
) -> Response {
    let answer = async {
        let alerts = site.config.alerts.as_ref().ok_or_else(missing)?;
        ringing(alerts, &caller).await.map_err(console_error)
    };
    reply(answer.await)
}

async fn muted(State(site): State<Site>, Extension(caller): Extension<Caller>) -> Response {
    let answer = async {
        let alerts = site.config.alerts.as_ref().ok_or_else(missing)?;
        Ok(alerts.mutes(&caller).await.map_err(console_error)?.mutes)
    };
    reply(answer.await)
}

/// The backend for the user who has sent a request; `None` on the cluster console.
pub(super) fn backend(site: &Site, extensions: &Extensions) -> Option<Arc<dyn AlertsBackend>> {
    let (alerts, caller) = (site.config.alerts.clone()?, Caller::of(extensions));
    Some(Arc::new(Reading { alerts, caller, now_ms: (site.config.wall_ms)() }))
}

struct Reading {
    alerts: Alerts,
    caller: Caller,
    now_ms: u64,
}

impl AlertsBackend for Reading {
    fn page(&self, query: AlertsQuery) -> BackendFuture<'_, data::Alerts> {
        Box::pin(async move { self.read(query).await.map_err(console_error) })
    }
}

impl Reading {
    async fn read(&self, query: AlertsQuery) -> Result<data::Alerts, ApiError> {
        let Self { alerts, caller, now_ms } = self;
        let since_ms = now_ms.saturating_sub(query.period.ms());
        let mut wanted = format!("since_ms={since_ms}&limit={PAGE_SIZE}");
        if !query.cursor.is_empty() {
            wanted += &format!("&cursor={}", escape(&query.cursor));
        }
        let mutes = alerts.mutes(caller).await?.mutes.into_iter();
        let receivers = match alerts.receivers(caller).await {
            Err(error) if error.status == StatusCode::FORBIDDEN => None,
            found => Some(found?.receivers),
        };
        Ok(data::Alerts {
            period: query.period,
            list: alerts.list(caller, &wanted).await?,
            case: self.case(&query.alert).await?,
            mutes: mutes
                .map(|mute| MuteRow { may_end: self.may_end(&mute.target), mute })
                .collect(),
            receivers,
        })
    }

    async fn case(&self, id: &str) -> Result<Case, ApiError> {
        let missing = Case { is_missing: !id.is_empty(), ..Case::default() };
        let Ok(id) = id.parse() else { return Ok(missing) };
        let alert = match self.alerts.alert(&self.caller, id).await {
            Err(error) if error.status == StatusCode::NOT_FOUND => return Ok(missing),
            found => found?,
        };
        let machine = if is_loss(&alert) { None } else { self.lost_before(&alert).await? };
        Ok(Case { alert: Some(alert), machine, is_missing: false })
    }

    /// The machine whose loss was the last before `alert`.
    async fn lost_before(&self, alert: &Alert) -> Result<Option<Alert>, ApiError> {
        let window = alert.opened_ms.saturating_sub(BEFORE_MS)..=alert.opened_ms + AFTER_MS;
        let (mut lost, mut cursor) = (Vec::new(), String::new());
        for _ in 0..MAX_PAGES {
            let wanted = format!("since_ms={}&limit=1000{cursor}", window.start());
            let page = self.alerts.list(&self.caller, &wanted).await?;
            lost.extend(
                page.alerts.into_iter().filter(|it| is_loss(it) && window.contains(&it.opened_ms)),
            );
            let Some(next) = page.next else { break };
            cursor = format!("&cursor={next}");
        }
        Ok(lost.into_iter().max_by_key(|it| it.opened_ms))
    }

    /// Decides only whether the button is shown.
    fn may_end(&self, target: &Target) -> bool {
        let app = match target {
            Target::Alert {
                subject: Subject::App { id, .. } | Subject::Job { id }, key, ..
            } => (!is_of_machine(key)).then_some(id),
            Target::App { id } => Some(id).filter(|it| *it != "/"),
            Target::Alert { .. } | Target::Host { .. } => None,
        };
        self.caller.check_operator().is_ok()
            || self.caller.role().zip(app).is_some_and(|(role, app)| role.may_deploy(app))
    }
}

fn is_loss(alert: &Alert) -> bool {
    matches!(
        alert.concern.cause,
        Cause::AgentLost { .. }
            | Cause::MasterDown { .. }
            | Cause::Unreachable { .. }
            | Cause::VolumeLost { .. }
    )
}
