//! Renders pages on the server; every page is complete, with its data, before it is sent.

use std::sync::Arc;

use app::{Content, Document};
use apps_kit::urls::AppRoute;
use axum::extract::{Extension, Path, Request, State};
use axum::http::header::CONTENT_SECURITY_POLICY;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method};
use axum::response::{IntoResponse, Redirect, Response};
use console_data::{SandboxPathQuery, escape, executor_path, query_pairs};
use kit::backend::Backend;
use kit::boot::{Boot, ConsoleKind};
use kit::link::Link;
use leptos::nonce::Nonce;
use leptos::prelude::*;
use web::auth::Caller;

use super::{Site, api, badges, masters, request, security};
use crate::apps::AppsConsole;
use crate::reads::{self, PageBackend};

/// Serves any page of the console.
pub(super) async fn page(State(site): State<Site>, request: Request) -> Response {
    let boot = request::boot(&site, request.headers());
    render(site, boot, request).await
}

/// `/ui/apps/ID`: the page of an app. The id of a group leads to that group.
pub(super) async fn app_or_group(
    site: State<Site>,
    Extension(console): Extension<Arc<AppsConsole>>,
    request: Request,
) -> Response {
    match AppRoute::from_path(request.uri().path()).filter(|it| console.is_group(&it.id)) {
        Some(route) => {
            let search = request.uri().query().unwrap_or_default();
            Redirect::to(&route.of_group(search)).into_response()
        }
        None => page(site, request).await,
    }
}

/// Renders the page at the request's path.
pub(super) async fn render(site: Site, boot: Boot, request: Request) -> Response {
    let is_sign_in = request.uri().path() == wire::accounts::SIGN_IN_PAGE;
    let boot = if is_sign_in {
        // The sign-in page is public, so it must not reveal the form token or the warning about unauthenticated ports.
        Boot { form_token: String::new(), lock_command: None, trusts_deployers: false, ..boot }
    } else {
        let user = request::user(&request);
        let quorum = masters::quorum(&site).await;
        let masters = masters::origins(&site, &quorum);
        let caller = Caller::of(request.extensions());
        Boot {
            deployments: badges::deployments(&site, request.extensions()).await.unwrap_or(0),
            alerts: badges::alerts(&site, &caller, badges::PAGE_PATIENCE).await,
            user,
            masters,
            quorum,
            ..boot
        }
    };
    let nonce = security::nonce();
    let policy = security::page_policy(&nonce, &boot.masters);
    let bundle = site.bundle.clone();
    let (head, body) = request.into_parts();
    let backend: Arc<dyn Backend> = Arc::new(PageBackend { site, request: head.clone() });
    let request = Request::from_parts(head, body);
    let context = move || {
        provide_context(Nonce::from_value(nonce.as_str()));
        provide_context(Arc::clone(&backend));
    };
    let content = content(&request, is_sign_in);
    let document = move || {
        view! { <Document boot=boot.clone() bundle=bundle.clone() content=content.clone()/> }
    };
    let mut response = leptos_axum::render_app_async_with_context(context, document)(request).await;
    if let Ok(policy) = HeaderValue::from_str(&policy) {
        response.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    }
    response
}

fn content(request: &Request, is_sign_in: bool) -> Content {
    if is_sign_in {
        return Content::SignIn(request::typed_name(request.headers()).unwrap_or_default());
    }
    Content::Console { refreshes: has_no_form(request) }
}

/// Whether the page can be refreshed without losing input. This is true if the page was requested with GET and shows no
/// form.
fn has_no_form(request: &Request) -> bool {
    let query = request.uri().query().unwrap_or_default();
    let tab = request.uri().path().trim_end_matches('/').rsplit_once("/-/");
    request.method() == Method::GET
        && !request.uri().path().starts_with(console_data::manual::ADDRESS)
        && !matches!(tab, Some((_, "strategy" | "configuration")))
        && !query_pairs(query).any(|(name, _)| name == "modal")
}

/// `…/executors/{executor}/browse`: looks up the sandbox and redirects to it.
pub(super) async fn executor_sandbox(
    State(site): State<Site>,
    Path((agent, framework, executor)): Path<(String, String, String)>,
    request: Parts,
) -> Response {
    to_sandbox(&site, &request, SandboxPathQuery { agent, framework, executor }).await
}

/// `…/executors/{executor}/tasks/{task}/browse`: redirects to the executor's sandbox, because a task uses the
/// same sandbox as its executor.
pub(super) async fn task_sandbox(
    State(site): State<Site>,
    Path((agent, framework, executor, _task)): Path<(String, String, String, String)>,
    request: Parts,
) -> Response {
    to_sandbox(&site, &request, SandboxPathQuery { agent, framework, executor }).await
}

/// `/ui/tasks/{task}/executor`: redirects to the task's executor in the cluster console.
pub(super) async fn task_executor(
    State(site): State<Site>,
    Extension(backend): Extension<Arc<AppsConsole>>,
    Path(task): Path<String>,
    headers: HeaderMap,
) -> Response {
    match backend.log_location(task).await {
        Ok(at) => {
            let path = executor_path(&at.agent, &at.framework, &at.executor);
            Redirect::to(
                &Link::to(&request::boot(&site, &headers), ConsoleKind::Cluster, &path).href,
            )
            .into_response()
        }
        Err(error) => api::refusal(&error),
    }
}

async fn to_sandbox(site: &Site, request: &Parts, query: SandboxPathQuery) -> Response {
    let agent = query.agent.clone();
    match reads::answer(site, request, query).await {
        Ok(found) => {
            let target =
                format!("/ui/agents/{}/browse?path={}", escape(&agent), escape(&found.path));
            Redirect::to(&target).into_response()
        }
        Err(error) => api::refusal(&error),
    }
}
