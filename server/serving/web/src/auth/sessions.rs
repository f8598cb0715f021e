//! Signing in and out, and the session cookie.
//!
//! The cookie counts only with its [`proof`].
//!
//! A plain page may not replace a `Secure` cookie of the same name, whichever port has set it. So sessions over HTTPS have
//! a cookie of their own.

use axum::extract::{Request, State};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use console_data::escape;
use coordination::Election;
use host::clock::Clock;
use http::header::{COOKIE, SET_COOKIE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode};
use serde_json::{Value, json};
use wire::accounts::{CODES_PATH, TYPED_NAME_COOKIE};
use wire::audit::Outcome;

use super::credentials::Presented;
use super::gate::{Denied, client};
use super::policy::Action;
use super::records::{Basis, Records, SESSION_SECONDS};
use super::{
    Accounts, Caller, Credential, Credentials, Identity, Redacted, Stored, failure, proof,
};
use crate::ApiError;
use crate::audit::{self, Note};
use crate::listen::Encrypted;
use crate::query::Query;
use crate::relay::Relayed;

pub(super) const PAGE: &str = wire::accounts::SIGN_IN_PAGE;
pub(super) const SIGN_IN: &str = "/ui/do/sign-in";
pub(super) const SIGN_OUT: &str = "/ui/do/sign-out";
const HOME: &str = "/ui/";
const COOKIE_PREFIX: &str = "ekiden_session=";
const HTTPS_COOKIE_PREFIX: &str = "__Host-ekiden_session=";
const MAX_FORM: usize = 16 << 10;

/// The accounts, and the election whose leader stores the changes.
type Server = State<(Accounts, Election)>;

/// The session routes, which both consoles use. Requests to these routes must be forwarded to the leader of `election`.
pub fn routes(accounts: Accounts, election: Election) -> Router {
    Router::new()
        .route(SIGN_IN, post(sign_in))
        .route(SIGN_OUT, post(sign_out))
        .route("/ekiden/v1/whoami", get(whoami))
        .route(CODES_PATH, post(add_code))
        .with_state((accounts, election))
}

async fn whoami(
    State((accounts, _)): Server,
    Extension(caller): Extension<Caller>,
    headers: HeaderMap,
) -> Json<Value> {
    let mut body = caller.role().map_or_else(|| json!({}), |role| json!(role));
    body["name"] = json!(caller.name());
    body["kind"] = Value::from(match caller.identity {
        Identity::Anonymous => "anonymous",
        Identity::Principal(_) => "principal",
        Identity::User { .. } => "user",
        Identity::Cluster => "cluster",
    });
    if let Some(at) = Presented::of(&headers).and_then(|it| accounts.token_expires_ms(&it)) {
        body["expires_ms"] = Value::from(at);
    }
    Json(body)
}

async fn sign_in(
    State((accounts, election)): Server,
    request: Request,
) -> Result<Response, ApiError> {
    let (head, body) = request.into_parts();
    let body = crate::read(body, MAX_FORM)
        .await
        .map_err(|error| failure(error.status(), error.to_string()))?;
    let form = Query::parse(&String::from_utf8_lossy(&body));
    let next = form.get("next").filter(|next| is_local(next)).unwrap_or(HOME);
    let with = if form.get("code").is_some() { "&with=code" } else { "" };
    let back_to_form = |problem: &str| {
        let outcome = if problem == "unavailable" { Outcome::Failed } else { Outcome::Refused };
        audit::note(Note::default().ended(outcome));
        let page = Redirect::to(&format!("{PAGE}?next={}&problem={problem}{with}", escape(next)));
        ([(SET_COOKIE, typed_name(form.get("name").unwrap_or_default()))], page).into_response()
    };
    let (cookie, now_ms) = (Redacted::random(), Clock.wall().as_millis());
    let prefix = if is_https(&head) { HTTPS_COOKIE_PREFIX } else { COOKIE_PREFIX };
    let enter = |stored: Stored, cookie: &Redacted| {
        let Some(proof) = proof::of(&accounts, cookie) else { return back_to_form("unavailable") };
        let cookie = [(SET_COOKIE, set_cookie(prefix, &cookie.0, SESSION_SECONDS))];
        (stored, cookie, Redirect::to(&proof::added_to(next, &proof))).into_response()
    };
    if let Some(code) = form.get("code").map(|it| Redacted(it.trim().to_lowercase())) {
        audit::note(Note::new("SIGN_IN"));
        let plan = |records: &Records| {
            Ok(records.enter_code(&code, &cookie, now_ms).ok_or(Denied::Wrong)?)
        };
        return Ok(accounts
            .change(election, plan)
            .await
            .map_or_else(|_| back_to_form("wrong"), |stored| enter(stored, &cookie)));
    }
    let given = Credential::new(
        form.get("name").unwrap_or_default(),
        form.get("password").unwrap_or_default(),
    );
    // Record the name in the audit trail only if it belongs to a known user: an unknown name may be a password typed
    // into the wrong field.
    let known = accounts.records().users.contains_key(&given.principal).then_some(&given.principal);
    audit::note(Note::new("SIGN_IN").with_subjects(known));
    let password = match accounts
        .check(&Presented::Password(given), &Credentials::default(), client(&head))
        .await
    {
        Ok((identity, Basis::Password(password))) => {
            audit::admitted(&identity);
            password
        }
        Err(Denied::Throttled) => return Ok(back_to_form("throttled")),
        Err(Denied::Unavailable) => return Ok(back_to_form("unavailable")),
        Ok(_) | Err(_) => return Ok(back_to_form("wrong")),
    };
    // A new cookie would void the proof that the other console has.
    let is_own = |sent: &Redacted| {
        let owner = accounts.identity(&Basis::Session(sent.digest()));
        matches!(owner, Some(Identity::User { name, .. }) if name == password.name)
    };
    let cookie = sent_cookie(&head.headers, prefix).filter(is_own).unwrap_or(cookie);
    let stored =
        accounts.change(election, |records| Ok(records.sign_in(password, &cookie, now_ms))).await;
    Ok(stored.map_or_else(|_| back_to_form("unavailable"), |stored| enter(stored, &cookie)))
}

/// The gate admits only the owner of a master's machine, or credentials.
async fn add_code(
    State((accounts, election)): Server,
    Extension(caller): Extension<Caller>,
) -> Result<Response, ApiError> {
    audit::note(Note::new("ADD_SIGN_IN_CODE"));
    caller.check(Action::Administer, None)?;
    if accounts.records().has_accounts() {
        return Err(failure(
            StatusCode::CONFLICT,
            "this cluster has accounts, so it takes no code; sign in with a password",
        ));
    }
    let code = Redacted(format!("{:020x}", rand::random::<u128>() >> 48));
    let stored =
        accounts.change(election, |it| Ok(it.add_code(&code, Clock.wall().as_millis()))).await?;
    Ok((StatusCode::CREATED, stored, Json(json!({"code": code}))).into_response())
}

async fn sign_out(State((accounts, election)): Server, head: Parts) -> Result<Response, ApiError> {
    if cookie(&head).is_some_and(|it| !proof::is_given(&accounts, &it, &head.headers)) {
        audit::note(Note::new("SIGN_OUT").ended(Outcome::Refused));
        return Ok(Redirect::to(HOME).into_response());
    }
    // Over HTTPS a browser sends both cookies, and either would keep the user signed in.
    let digests: Vec<_> = sent_cookies(&head.headers).map(|cookie| cookie.digest()).collect();
    let owner =
        digests.iter().find_map(|digest| accounts.identity(&Basis::Session(digest.clone())));
    match &owner {
        Some(owner) => audit::admitted(owner),
        None => audit::note(Note::default().ended(Outcome::Failed)),
    }
    audit::note(Note::new("SIGN_OUT"));
    let stored = accounts
        .change(election, |records| {
            Ok(digests.iter().filter_map(|digest| records.sign_out(digest)).collect())
        })
        .await?;
    let prefixes =
        [COOKIE_PREFIX].into_iter().chain(is_https(&head).then_some(HTTPS_COOKIE_PREFIX));
    let removals = AppendHeaders(prefixes.map(|prefix| (SET_COOKIE, set_cookie(prefix, "", 0))));
    Ok((stored, removals, Redirect::to(PAGE)).into_response())
}

/// Whether the browser uses HTTPS, directly or through a proxy.
fn is_https(head: &Parts) -> bool {
    head.extensions.get::<Encrypted>().is_some() || crate::forwarded(&head.headers).0 == "https"
}

/// Whether a redirect to `target` keeps the browser on this server.
pub(super) fn is_local(target: &str) -> bool {
    target.starts_with('/')
        && !target.starts_with("//")
        && target.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\')
}

fn set_cookie(prefix: &str, value: &str, seconds: i64) -> String {
    let secure = if prefix == HTTPS_COOKIE_PREFIX { "; Secure" } else { "" };
    format!("{prefix}{value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite=Lax{secure}")
}

/// The name may be a password in the wrong field, so it stays out of the address, which histories and proxies keep.
fn typed_name(name: &str) -> String {
    let name = escape(&console_data::shortened(name));
    format!("{TYPED_NAME_COOKIE}={name}; Path={PAGE}; Max-Age=60; HttpOnly; SameSite=Strict")
}

/// Redirects a browser to the sign-in page, which later redirects back to the requested page.
pub(super) fn redirect_to_sign_in(head: &Parts, parameters: &str) -> Response {
    let requested = head.uri.path_and_query().filter(|_| head.method.is_safe());
    let next = requested.map_or(HOME, |requested| requested.as_str());
    let problem = if head.method.is_safe() { "" } else { "&problem=unsaved" };
    Redirect::to(&format!("{PAGE}?next={}{problem}{parameters}", escape(next))).into_response()
}

/// The session cookie that counts for this request.
pub(super) fn cookie(head: &Parts) -> Option<Redacted> {
    sent_cookies(&head.headers).next()
}

/// The session cookies of a request, that of HTTPS first.
fn sent_cookies(headers: &HeaderMap) -> impl Iterator<Item = Redacted> {
    [HTTPS_COOKIE_PREFIX, COOKIE_PREFIX].into_iter().filter_map(|it| sent_cookie(headers, it))
}

fn sent_cookie(headers: &HeaderMap, prefix: &str) -> Option<Redacted> {
    // Parse the header as bytes, because other programs on this host may set cookies that are not valid text.
    let lines = headers.get_all(COOKIE).into_iter();
    let mut pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let value = pairs.find_map(|pair| pair.trim_ascii().strip_prefix(prefix.as_bytes()))?;
    Some(Redacted(String::from_utf8_lossy(value).into_owned()))
}

/// The facts about a request that determine which security headers the response needs in order to protect the user's
/// session.
pub(super) struct Protection {
    has_cookie: bool,
    /// Whether the browser uses HTTPS, directly or through a proxy. Always false if another master relayed the request,
    /// because that master marks the cookie `Secure` itself.
    is_encrypted: bool,
}

impl Protection {
    pub(super) fn of(head: &Parts) -> Self {
        Self {
            has_cookie: sent_cookies(&head.headers).next().is_some(),
            is_encrypted: is_https(head) && head.extensions.get::<Relayed>().is_none(),
        }
    }

    pub(super) fn apply(self, headers: &mut HeaderMap) {
        if self.has_cookie {
            // Prevents other origins from loading the response as a script or an image.
            headers.insert("cross-origin-resource-policy", HeaderValue::from_static("same-origin"));
        }
        if self.is_encrypted
            && let Some(cookie) = headers.get_mut(SET_COOKIE)
            && cookie.as_bytes().starts_with(COOKIE_PREFIX.as_bytes())
            && let Ok(secure) = HeaderValue::from_bytes(&[cookie.as_bytes(), b"; Secure"].concat())
        {
            *cookie = secure;
        }
    }
}
