//! Supplies the data of the Alerts page.

use std::sync::Arc;

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use console_data::alerts::{self as data, AlertsQuery, Case, MuteRow};
use console_data::{ConsoleError, Read as _, escape};
use observe::alerts::Alerts;
use observe::bell::{MUTED_PATH, RINGING_PATH, ringing};
use observe::console_error;
use observe_core::alerts::is_of_machine;
use web::ApiError;
use web::auth::Caller;
use wire::alerts::{Alert, Target};
use wire::attention::{Cause, Subject};

use crate::api::reply;
use crate::reads::Source;
use crate::{ConsoleConfig, Site};

const PAGE_SIZE: usize = 50;
/// A machine counts as lost just before an alert within this time.
const BEFORE_MS: u64 = 600_000;
/// Its own alert may open this much later, since it is given up only after a silence.
const AFTER_MS: u64 = 30_000;
/// The search for it reads at most so many thousands of alerts.
const MAX_PAGES: usize = 5;

/// What the leading master asks Marathon's leader.
pub(super) fn routes() -> Router<Site> {
    Router::new().route(RINGING_PATH, get(for_the_master)).route(MUTED_PATH, get(muted))
}

fn missing() -> ConsoleError {
    ConsoleError::NotFound { what: format!("`{}`", AlertsQuery::PATH) }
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

/// The alerts, mutes and receivers, as one caller may see them.
pub(crate) struct AlertReader {
    alerts: Alerts,
    caller: Caller,
    now_ms: u64,
}

impl Source for AlertReader {
    /// `None` on the cluster console.
    fn for_request(config: &ConsoleConfig, request: &Parts) -> Option<Arc<Self>> {
        let (alerts, caller) = (config.alerts.clone()?, Caller::of(&request.extensions));
        Some(Arc::new(Self { alerts, caller, now_ms: (config.wall_ms)() }))
    }
}

impl AlertReader {
    pub(crate) async fn page(&self, query: AlertsQuery) -> Result<data::Alerts, ConsoleError> {
        self.read(query).await.map_err(console_error)
    }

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
