//! `POST /ui/do/{action}`: handles the application console's dialog forms when JavaScript is unavailable.
//!
//! A form is accepted only from a page of this server: the browser must report the same origin, and the form must
//! contain the CSRF token. Each form is translated into requests to Marathon's public API, so it gets the same checks
//! and the same responses. The cluster console's forms are in [`switches`], and those for users in [`accounts`].

mod accounts;
mod alerts;
mod batch;
mod database;
mod domains;
mod jobs;
mod machines;
pub(super) mod secrets;
mod switches;

use apps_kit::api::batch::{Operation, parent_of};
use apps_kit::api::secrets::{DELETE, SET};
use apps_kit::api::{Change, Control, Outcome, scaling};
use apps_kit::strategy_form::StrategyForm;
use axum::body::{Body, Bytes};
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::http::header::{ACCEPT, CONTENT_TYPE, HOST, HeaderMap, HeaderName, ORIGIN};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Json, Router};
use console_data::forms::Rejected;
use console_data::{Side, query_pairs};
use http_body_util::{BodyExt, Limited};
use kit::api::FailedChange;
use kit::backend::ConsoleError;
use kit::boot::{Boot, Lang, Refused};
use model::{AppId, Timestamp};
use subtle::ConstantTimeEq;
use tower::ServiceExt as _;
use volume_pages::api as volumes;
use web::audit::{self, Note};
use web::auth::is_administration;

use super::{Site, api, pages, request};

const SEC_FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
/// Maximum size of a form body, large enough for a URL-encoded app definition.
const MAX_FORM: usize = 4 << 20;
/// Maximum size of a response from Marathon. The largest response is the list of secrets.
const MAX_RESPONSE: usize = 16 << 20;

/// Fields of a form, in order.
struct Fields(Vec<(String, String)>);

impl Fields {
    fn of(body: &[u8]) -> Self {
        Self(query_pairs(&String::from_utf8_lossy(body)).collect())
    }

    fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// The change that the form requests.
    fn change(&self, action: &str, lang: Lang) -> Result<Change, ConsoleError> {
        let is_pod = self.get("pod") == self.get("subject");
        match action {
            "create" => Ok(Change::Create { definition: self.get("definition").to_owned() }),
            "scale" => self.scale(is_pod),
            "suspend" => Ok(Change::Scale { app: self.app()?, is_pod, instances: 0 }),
            "restart" => Ok(Change::Restart { app: self.app()?, is_pod }),
            "reset-delay" => Ok(Change::ResetDelay { app: self.app()? }),
            "strategy" => match StrategyForm::from_pairs(&self.0).map(|form| form.parse()) {
                Some(Ok(strategy)) => Ok(Change::set_strategy(self.app()?, &strategy)),
                Some(Err(_)) | None => {
                    Err(refused("the form contains no valid strategy".to_owned()))
                }
            },
            "destroy" => {
                let (app, typed) = (self.app()?, self.get("typed").trim());
                let name = app.rsplit('/').next().unwrap_or_default();
                if typed == app || typed == name {
                    Ok(Change::Destroy { app, is_pod })
                } else {
                    Err(refused(format!("type `{name}` to destroy {app}")))
                }
            }
            _ if volumes::FORMS.contains(&action) => {
                volumes::change(lang, action, &|name| self.get(name).to_owned())
                    .map_err(|it| refused(it.to_owned()))
            }
            "rollback" => Ok(Change::Rollback { deployment: self.deployment()? }),
            "restore-before" => self.restore(Side::Before),
            "restore-after" => self.restore(Side::After),
            "pause" => self.control(Control::Pause),
            "resume" => self.control(Control::Resume),
            "promote" => self.control(Control::Promote),
            "kill" => Ok(Change::Kill { app: self.app()?, tasks: self.tasks()?, scales: false }),
            "kill-scale" => {
                Ok(Change::Kill { app: self.app()?, tasks: self.tasks()?, scales: true })
            }
            _ => Err(ConsoleError::NotFound { what: format!("`/ui/do/{action}`") }),
        }
    }

    fn app(&self) -> Result<String, ConsoleError> {
        let text = self.get("subject");
        match AppId::parse(text) {
            Ok(app) if app != AppId::root() => Ok(app.to_string()),
            Ok(_) | Err(_) => {
                Err(refused(format!("`{text}` is not an application id such as /shop/web")))
            }
        }
    }

    /// URL of the page that shows the submitted strategy form again. That page keeps the user's input and puts an error
    /// beside each invalid field.
    fn strategy_page(&self) -> Option<String> {
        let typed = StrategyForm::from_pairs(&self.0)?.to_query();
        Some(format!("/ui/apps{}/-/strategy?{typed}", self.app().ok()?))
    }

    /// URL of the app on whose page a deployment was controlled.
    fn app_page(&self) -> Option<String> {
        let app = AppId::parse(self.get("app")).ok().filter(|app| !app.is_root())?;
        Some(format!("/ui/apps{app}"))
    }

    fn scale(&self, is_pod: bool) -> Result<Change, ConsoleError> {
        let (app, instances) = (self.app()?, self.instances());
        match scaling::change(&app, instances.as_ref().ok().copied(), &|it| self.get(it).to_owned())
        {
            Some(change) => Ok(change),
            None => Ok(Change::Scale { app, is_pod, instances: instances? }),
        }
    }

    fn instances(&self) -> Result<u32, ConsoleError> {
        let text = self.get("typed");
        text.trim().parse().map_err(|_| {
            refused(format!("instances is `{text}`, but must be a whole number, 0 or more"))
        })
    }

    fn tasks(&self) -> Result<Vec<String>, ConsoleError> {
        let tasks = self.0.iter().filter(|(key, _)| key == "task");
        let tasks: Vec<String> = tasks.map(|(_, value)| value.clone()).collect();
        if tasks.is_empty() {
            return Err(refused("no instance is selected".to_owned()));
        }
        Ok(tasks)
    }

    fn restore(&self, side: Side) -> Result<Change, ConsoleError> {
        let scope = if self.get("subject") == "/" { "/".to_owned() } else { self.app()? };
        if !apps_kit::i18n::timeline::confirms_restore(&scope, self.get("typed")) {
            return Err(refused("type `Everything` to roll back all applications".to_owned()));
        }
        let text = self.get("version");
        let version = Timestamp::parse(text)
            .map_err(|_| refused(format!("`{text}` is not the version of a change")))?;
        Ok(Change::Restore {
            scope,
            version: version.to_rfc3339_millis(),
            side,
            leaves_data: false,
        })
    }

    fn control(&self, control: Control) -> Result<Change, ConsoleError> {
        Ok(Change::Control { deployment: self.deployment()?, control })
    }

    fn deployment(&self) -> Result<String, ConsoleError> {
        let text = self.get("subject");
        let is_id = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        if text.is_empty() || !text.bytes().all(is_id) {
            return Err(refused(format!("`{text}` is not a deployment id")));
        }
        Ok(text.to_owned())
    }
}

fn refused(message: String) -> ConsoleError {
    ConsoleError::Refused { message }
}

/// Returns the URL to redirect to after a change. It leads to a page that shows the effect of the change.
fn redirect_target(change: &Change, outcome: &Outcome) -> String {
    match change {
        Change::Scale { app, .. }
        | Change::Restart { app, .. }
        | Change::ResetDelay { app }
        | Change::Apply { app, .. }
        | Change::Kill { app, .. } => format!("/ui/apps{app}"),
        Change::SetStrategy { app, .. } => format!("/ui/apps{app}/-/strategy"),
        Change::CreateGroup { group: id }
        | Change::ScaleGroup { group: id, .. }
        | Change::DestroyGroup { group: id, .. }
        | Change::Destroy { app: id, .. } => match parent_of(id) {
            "/" => "/ui/apps".to_owned(),
            group => format!("/ui/apps?group={group}"),
        },
        Change::Create { .. } => format!("/ui/apps{}", outcome.app.as_deref().unwrap_or_default()),
        Change::SetSecret { .. } | Change::DeleteSecret { .. } => "/ui/secrets".to_owned(),
        Change::Volume { id, .. } => format!("/ui/volumes?volume={id}"),
        Change::Rollback { .. } => "/ui/deployments".to_owned(),
        Change::Control { deployment, .. } => format!("/ui/deployments/{deployment}"),
        Change::Restore { scope, .. } => format!("/ui/changes?scope={scope}"),
    }
}

/// Whether the browser reports that the form comes from a page of this server. Uses the `Sec-Fetch-Site` header if it
/// is present. Browsers do not send that header over plain HTTP, so the fallback is the `Origin` header.
fn is_same_origin(headers: &HeaderMap, origin: &str) -> bool {
    let text = |name: &HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    match text(&SEC_FETCH_SITE) {
        Some(site) => site == "same-origin",
        None => text(&ORIGIN) == Some(origin),
    }
}

/// Handles a submitted form.
pub(super) async fn post(
    State(site): State<Site>,
    Path(action): Path<String>,
    request: Request,
) -> Response {
    let (head, body) = request.into_parts();
    let boot = request::boot(&site, &head.headers);
    let Ok(body) = Limited::new(body, MAX_FORM).collect().await else {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    };
    let fields = Fields::of(&body.to_bytes());
    let is_ours = is_same_origin(&head.headers, &boot.origin)
        && bool::from(fields.get("token").as_bytes().ct_eq(site.config.form_token.as_bytes()));
    if !is_ours {
        let message = "this form does not come from a page of this server, or the server has restarted since: reload the page and try again".to_owned();
        return refuse(site, boot, head, StatusCode::FORBIDDEN, Refused { message, again: None })
            .await;
    }
    let registrar =
        site.config.registrar.clone().filter(|_| is_administration(&head.method, head.uri.path()));
    if let Some((registrar, form)) = registrar.zip(account_pages::Form::named(&action)) {
        return Box::pin(accounts::post(&registrar, site, boot, head, form, &fields)).await;
    }
    if let Some(register) =
        site.config.machines.clone().filter(|_| head.uri.path() == wire::machines::FORM_PATH)
    {
        return Box::pin(machines::post(&register, site, boot, head, &fields)).await;
    }
    if let Some((marathon, form)) =
        site.config.marathon.clone().zip(alert_pages::Form::named(&action))
    {
        return Box::pin(alerts::post(marathon, site, boot, head, form, fields)).await;
    }
    if let Some((marathon, form)) =
        site.config.marathon.clone().zip(domain_pages::Form::named(&action))
    {
        return Box::pin(domains::post(marathon, site, boot, head, form, fields)).await;
    }
    audit::note(
        Note::default().with_subjects(fields.app().ok().filter(|id| id == fields.get("subject"))),
    );
    if let Some(master) = site.config.master.clone() {
        return Box::pin(switches::post(&master, site, boot, head, &action, &fields)).await;
    }
    Box::pin(post_to_marathon(site, boot, head, action, fields)).await
}

/// Handles a form of the application console whose origin has already been checked.
async fn post_to_marathon(
    site: Site,
    boot: Boot,
    head: Parts,
    action: String,
    fields: Fields,
) -> Response {
    let Some(marathon) = site.config.marathon.clone() else {
        return api::refusal(&ConsoleError::NotFound { what: format!("`{}`", head.uri.path()) });
    };
    if let Some(operation) = Operation::from_name(&action) {
        return match batch::run(&marathon, operation, &fields, &head, boot.lang).await {
            Ok(address) => Redirect::to(&address).into_response(),
            Err((status, refused)) => refuse(site, boot, head, status, refused).await,
        };
    }
    if action == editor_pages::database::FORM {
        return Box::pin(database::post(marathon, site, boot, head, &fields)).await;
    }
    if job_pages::forms::FORMS.contains(&action.as_str()) {
        return Box::pin(jobs::post(marathon, site, boot, head, &action, &fields)).await;
    }
    if matches!(action.as_str(), SET | DELETE) {
        return match secrets::run(marathon, &action, &fields, &head, boot.lang).await {
            Ok(address) => Redirect::to(&address).into_response(),
            Err((status, refused)) => refuse(site, boot, head, status, refused).await,
        };
    }
    let change = match fields.change(&action, boot.lang) {
        Ok(change) => change,
        Err(error) => {
            if let Some(page) = fields.strategy_page().filter(|_| action == "strategy") {
                audit::note(Note::default().ended(wire::audit::Outcome::Failed));
                return Redirect::to(&page).into_response();
            }
            let refused = Refused { message: error.to_string(), again: None };
            return refuse(site, boot, head, StatusCode::UNPROCESSABLE_ENTITY, refused).await;
        }
    };
    let is_forced = fields.get("force") == "true";
    match submit(marathon, &change, is_forced, &head).await {
        Ok(outcome) => {
            let page = fields.app_page().unwrap_or_else(|| redirect_target(&change, &outcome));
            Redirect::to(&page).into_response()
        }
        Err(refusal) => {
            let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
            // If a deployment blocks the change, offer the user the option to force the change. Forcing it stops the
            // blocking deployment.
            let is_locked = !refusal.locked_by.is_empty();
            let message = refusal_text(refusal);
            refuse(
                site,
                boot,
                head,
                status,
                Refused { message, again: is_locked.then_some(fields.0) },
            )
            .await
        }
    }
}

/// Formats Marathon's error message, followed by all validation errors.
fn refusal_text(refusal: FailedChange) -> String {
    let violations = refusal
        .violations
        .into_iter()
        .map(|violation| format!("{}: {}", violation.path, violation.errors.join(", ")));
    std::iter::once(refusal.message).chain(violations).collect::<Vec<_>>().join("\n")
}

/// Sends the change to Marathon's public API, as a script in the user's browser would.
async fn submit(
    marathon: Router,
    change: &Change,
    is_forced: bool,
    head: &Parts,
) -> Result<Outcome, FailedChange> {
    let (method, path, body) = change.request(is_forced);
    exchange(marathon, method, path, body, head).await.map(|body| Outcome::from_body(&body))
}

/// Sends a request to Marathon on behalf of the user who sent `head`, and returns the response body.
pub(crate) async fn exchange(
    marathon: Router,
    method: &str,
    path: String,
    body: Option<String>,
    head: &Parts,
) -> Result<String, FailedChange> {
    let failed = |message: String| FailedChange { message, ..FailedChange::default() };
    let mut request = Request::builder()
        .method(method)
        .uri(path)
        .body(body.map_or_else(Body::empty, Body::from))
        .map_err(|error| failed(error.to_string()))?;
    let json = HeaderValue::from_static("application/json");
    for name in [HOST, ORIGIN, SEC_FETCH_SITE] {
        if let Some(value) = head.headers.get(&name) {
            request.headers_mut().insert(name, value.clone());
        }
    }
    request.headers_mut().insert(CONTENT_TYPE, json.clone());
    request.headers_mut().insert(ACCEPT, json);
    if let Some(peer) = head.extensions.get::<ConnectInfo<std::net::SocketAddr>>() {
        request.extensions_mut().insert(*peer);
    }
    if let Some(caller) = head.extensions.get::<web::auth::Caller>() {
        request.extensions_mut().insert(caller.clone());
    }
    let response = marathon.oneshot(request).await.unwrap_or_else(|never| match never {});
    let status = response.status();
    let body = Limited::new(response.into_body(), MAX_RESPONSE).collect().await;
    let body: Bytes = body.map_err(|error| failed(error.to_string()))?.to_bytes();
    let body = String::from_utf8_lossy(&body);
    if status.is_success() {
        Ok(body.into_owned())
    } else {
        Err(FailedChange::from_body(status.as_u16(), &body))
    }
}

/// Whether the page's program has submitted the form, and wants JSON instead of a page.
fn is_scripted(head: &Parts) -> bool {
    head.headers.get(ACCEPT).is_some_and(|accept| accept == "application/json")
}

/// Says why a form was rejected, in the way that its sender wants.
async fn reject(
    site: Site,
    boot: Boot,
    head: Parts,
    status: StatusCode,
    why: Rejected,
) -> Response {
    if is_scripted(&head) {
        return (status, Json(why)).into_response();
    }
    refuse(site, boot, head, status, Refused { message: why.message, again: None }).await
}

/// Renders a page that explains why the change was rejected.
async fn refuse(
    site: Site,
    boot: Boot,
    head: Parts,
    status: StatusCode,
    refused: Refused,
) -> Response {
    let boot = Boot { refused: Some(refused), ..boot };
    let mut response = pages::render(site, boot, Request::from_parts(head, Body::empty())).await;
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_becomes_the_request_that_a_script_would_send() {
        let change =
            |action: &str, body: &str| Fields::of(body.as_bytes()).change(action, Lang::En);
        let app = "/prod/web".to_owned();
        assert_eq!(
            change("scale", "subject=%2Fprod%2Fweb&typed=+3+"),
            Ok(Change::Scale { app: app.clone(), is_pod: false, instances: 3 })
        );
        assert_eq!(
            change("restart", "subject=%2Fprod%2Fweb"),
            Ok(Change::Restart { app: app.clone(), is_pod: false })
        );
        let tasks = vec!["a.1".to_owned(), "a.2".to_owned()];
        assert_eq!(
            change("kill-scale", "subject=%2Fa&task=a.1&task=a.2"),
            Ok(Change::Kill { app: "/a".to_owned(), tasks, scales: true })
        );
        for typed in ["web", "%2Fprod%2Fweb"] {
            let expected = Ok(Change::Destroy { app: app.clone(), is_pod: false });
            assert_eq!(
                change("destroy", &format!("subject=%2Fprod%2Fweb&typed={typed}")),
                expected
            );
        }
    }

    #[test]
    fn incomplete_or_invalid_forms_are_rejected() {
        for (action, body) in [
            ("scale", "subject=%2Fa&typed=many"),
            ("scale", "subject=%2Fa&typed=-1"),
            ("restart", "subject="),
            ("restart", "subject=%2F"),
            ("restart", "subject=%2Fa%3Fforce=true"),
            ("rollback", "subject=..%2Fapps"),
            ("pause", "subject="),
            ("restore-before", "subject=&version=2026-01-31T08:00:00.000Z"),
            ("restore-after", "subject=%2F&typed=everything&version=yesterday"),
            ("restore-after", "subject=%2F&version=2026-01-31T08:00:00.000Z"),
            ("destroy", "subject=%2Fa"),
            ("kill", "subject=%2Fa"),
            ("explode", "subject=%2Fa"),
        ] {
            assert!(
                Fields::of(body.as_bytes()).change(action, Lang::En).is_err(),
                "{action} {body}"
            );
        }
    }

    #[test]
    fn only_same_origin_forms_are_accepted() {
        let is_own = |headers: &[(HeaderName, &'static str)]| {
            let headers =
                headers.iter().map(|(name, value)| (name.clone(), HeaderValue::from_static(value)));
            is_same_origin(&headers.collect(), "http://m:8080")
        };
        assert!(is_own(&[(ORIGIN, "http://m:8080")]));
        assert!(is_own(&[(SEC_FETCH_SITE, "same-origin")]));
        assert!(!is_own(&[(ORIGIN, "http://m:5050")]));
        assert!(!is_own(&[(ORIGIN, "http://m:8080"), (SEC_FETCH_SITE, "cross-site")]));
        assert!(!is_own(&[(ORIGIN, "null")]));
        assert!(!is_own(&[]));
    }
}
