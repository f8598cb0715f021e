//! `POST /teardown`: an operator tears down a framework.

use std::sync::Arc;

use axum::extract::Request;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use master_core::{Command, Refusal, Reply};
use model::FrameworkId;
use web::auth::Caller;

use super::super::Shared;
use super::access;
use super::responses::{self, Query};

/// Maximum size of the body in bytes; it holds a single id.
const MAX_BODY: usize = 64 * 1_024;

/// Handles a request to tear down a framework. Like Mesos, this reads `frameworkId=…` from the body regardless of the
/// content type.
pub(super) async fn teardown(shared: Arc<Shared>, request: Request) -> Response {
    let Some(leading) = shared.leading() else {
        let uri = request.uri();
        let path = uri.path_and_query().map_or(uri.path(), |path| path.as_str());
        return responses::not_leading(&shared, path);
    };
    if request.method() != Method::POST {
        return responses::method_not_allowed("POST", request.method());
    }
    let caller = Caller::of(request.extensions());
    let body = match web::read(request.into_body(), MAX_BODY).await {
        Ok(body) => body,
        Err(error) => return responses::text(error.status(), error.to_string()),
    };
    let form = Query::parse(&String::from_utf8_lossy(&body));
    let Some(framework) = form.get("frameworkId") else {
        let problem = "Missing 'frameworkId' query parameter in the request body";
        return responses::text(StatusCode::BAD_REQUEST, problem);
    };
    web::audit::note(web::audit::Note::new("TEARDOWN").with_subject(framework));
    crate::audit::name_of(framework, &leading.snapshot());
    if let Err(forbidden) = access::check_teardown(&caller, framework, &leading.snapshot()) {
        return responses::text(StatusCode::FORBIDDEN, forbidden.to_string());
    }
    let Some(framework) = FrameworkId::named(framework) else {
        return responses::text(StatusCode::BAD_REQUEST, Refusal::NoSuchFramework.to_string());
    };
    match leading.call(|request| Command::Teardown { request, framework }).await {
        Ok(Reply::Accepted | Reply::Done | Reply::Operations(_)) => StatusCode::OK.into_response(),
        Ok(Reply::Refused(refusal)) => {
            responses::text(StatusCode::BAD_REQUEST, refusal.to_string())
        }
        Err(busy) => responses::unavailable(busy),
    }
}
