//! Handles "Add a machine". The token is only in the body of the one answer that shows it.

use axum::Json;
use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use console_data::forms::Accepted;
use kit::boot::Boot;
use kit::i18n::AccountWords;
use web::auth::Caller;
use web::machines::Machines;
use wire::machines::{NewToken, Scope};

use super::{Fields, is_scripted, reject};
use crate::{Site, pages};

/// Handles a form whose origin has already been checked.
pub(super) async fn post(
    machines: &Machines,
    site: Site,
    boot: Boot,
    head: Parts,
    fields: &Fields,
) -> Response {
    let is_ticked = |name: &str| fields.get(name) == "true";
    let scope = if is_ticked("master") { Scope::Master } else { Scope::Agent };
    let new = NewToken { scope, valid_for_seconds: None };
    let mut command = match machines.create_token(&Caller::of(&head.extensions), new).await {
        Ok(created) => created.command.0,
        Err(error) => {
            let why = match error.status {
                StatusCode::FORBIDDEN => AccountWords::of(boot.lang).forbidden.to_owned(),
                _ => error.message,
            };
            return reject(site, boot, head, error.status, why.into()).await;
        }
    };
    command.extend(["lb", "dns"].into_iter().filter(|it| is_ticked(it)).flat_map(|it| [" --", it]));
    let accepted = Accepted { token: Some(command), ..Accepted::default() };
    if is_scripted(&head) {
        return Json(accepted).into_response();
    }
    let boot = Boot { accepted: Some(accepted), ..boot };
    pages::render(site, boot, Request::from_parts(head, Body::empty())).await
}
