//! Handles the forms that change accounts. Each becomes one call of the [`Registrar`].
//!
//! Invariant: no answer contains a password, and a new token is only in the body of the one answer that shows it.

use account_pages::i18n::objections;
use account_pages::{Form, user_url};
use axum::Json;
use axum::body::Body;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use console_data::accounts::Problem;
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use kit::boot::{Boot, Lang};
use kit::i18n::AccountWords;
use web::ApiError;
use web::audit::{self, Note};
use web::auth::users::{NewPassword, NewRole, NewUser, TokenRequest};
use web::auth::{Caller, Redacted, Refusal, Registrar, Stored};
use wire::accounts::{SIGN_IN_PAGE, USERS_PAGE};

use super::{Fields, is_scripted, reject};
use crate::{Site, pages};

/// Handles a form whose origin has already been checked.
pub(super) async fn post(
    registrar: &Registrar,
    site: Site,
    boot: Boot,
    head: Parts,
    form: Form,
    fields: &Fields,
) -> Response {
    let page = if form == Form::Add { USERS_PAGE.to_owned() } else { user_url(fields.get("user")) };
    let boot = Boot { refused_form: Some(format!("{page}?modal={}", form.name())), ..boot };
    if let Some(why) = slip(boot.lang, form, fields) {
        audit::note(Note::default().with_subjects((form != Form::Add).then(|| fields.get("user"))));
        return reject(site, boot, head, StatusCode::UNPROCESSABLE_ENTITY, why).await;
    }
    let next = destination(form, fields, &Caller::of(&head.extensions), registrar.count());
    let (stored, token) = match apply(registrar, &head, form, fields).await {
        Ok(done) => done,
        Err(refusal) => {
            let (status, why) = explained(boot.lang, refusal);
            return reject(site, boot, head, status, why).await;
        }
    };
    let accepted = Accepted { token: token.map(|it| it.0), ..next };
    let response = match &accepted {
        _ if is_scripted(&head) => Json(accepted).into_response(),
        Accepted { next: Some(next), token: None, .. } => Redirect::to(next).into_response(),
        _ => {
            let boot = Boot { accepted: Some(accepted), ..boot };
            pages::render(site, boot, Request::from_parts(head, Body::empty())).await
        }
    };
    (stored, response).into_response()
}

/// Checks the inputs that only guard against a slip of the hand.
fn slip(lang: Lang, form: Form, fields: &Fields) -> Option<Rejected> {
    let name = fields.get("user");
    match form {
        Form::Add | Form::Password if fields.get("password") != fields.get("repeated") => {
            Some(objections::passwords_differ(lang))
        }
        Form::Remove if fields.get("typed").trim() != name => {
            Some(objections::unconfirmed(lang, name))
        }
        _ => None,
    }
}

async fn apply(
    registrar: &Registrar,
    head: &Parts,
    form: Form,
    fields: &Fields,
) -> Result<(Stored, Option<Redacted>), Refusal> {
    let (caller, name, label) =
        (Caller::of(&head.extensions), fields.get("user").trim(), fields.get("label").trim());
    let secret = |field| Redacted(fields.get(field).to_owned());
    // The API has the label in its path, which the audit trail records.
    audit::note(
        Note::default().with_subjects((!label.is_empty()).then(|| format!("label={label}"))),
    );
    let stored = match form {
        Form::Add => {
            let NewRole { role, groups } = role(fields);
            registrar
                .add(
                    &caller,
                    NewUser { name: name.to_owned(), password: secret("password"), role, groups },
                )
                .await?
        }
        Form::Role => registrar.set_role(&caller, name, &role(fields)).await?,
        Form::Password => {
            let old_password = Some(secret("old_password")).filter(|it| !it.0.is_empty());
            registrar
                .set_password(
                    head,
                    name,
                    NewPassword { password: secret("password"), old_password },
                )
                .await?
        }
        Form::Remove => {
            registrar.remove(&caller, name, fields.get("open_cluster") == "true").await?
        }
        Form::Revoke => registrar.revoke_token(&caller, name, label).await?,
        Form::Token => {
            let seconds = Some(fields.get("valid_for_seconds")).filter(|it| !it.is_empty());
            let valid_for_seconds =
                seconds.map(str::parse).transpose().map_err(|_| Problem::Validity)?;
            let (stored, new) = registrar
                .add_token(head, name, label, &TokenRequest { valid_for_seconds, login: false })
                .await?;
            return Ok((stored, Some(new.token)));
        }
    };
    Ok((stored, None))
}

fn role(fields: &Fields) -> NewRole {
    let role = fields.get("role").to_owned();
    // For other roles the input is hidden, but the browser sends it.
    let typed = if role == "deployer" { fields.get("groups") } else { "" };
    let groups = typed.split(|it: char| it.is_whitespace() || ",;，；、".contains(it));
    NewRole { role, groups: groups.filter(|it| !it.is_empty()).map(str::to_owned).collect() }
}

/// Where the browser goes if the form is accepted. `users` is their number before that.
fn destination(form: Form, fields: &Fields, caller: &Caller, users: usize) -> Accepted {
    let name = fields.get("user").trim();
    let (page, is_own) = (user_url(name), caller.owns(name));
    let sign_in =
        |after: &str, next: &str| format!("{SIGN_IN_PAGE}?after={after}&next={}", escape(next));
    let (next, reloads) = match form {
        Form::Add if users == 0 => (sign_in("first-user", USERS_PAGE), true),
        Form::Password if is_own => (sign_in("new-password", &page), true),
        Form::Remove => (USERS_PAGE.to_owned(), is_own),
        Form::Role => (page, is_own),
        Form::Add | Form::Password | Form::Token | Form::Revoke => (page, false),
    };
    Accepted { next: Some(next), reloads, ..Accepted::default() }
}

fn explained(lang: Lang, refusal: Refusal) -> (StatusCode, Rejected) {
    let words = AccountWords::of(lang);
    let why = match &refusal {
        Refusal::Problem(problem) => objections::to_problem(lang, problem),
        Refusal::Other(error) => Rejected::from(match error.status {
            StatusCode::FORBIDDEN => words.forbidden.to_owned(),
            StatusCode::TOO_MANY_REQUESTS => words.throttled.to_owned(),
            _ => error.message.clone(),
        }),
    };
    (ApiError::from(refusal).status, why)
}
