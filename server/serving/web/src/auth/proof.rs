//! The proof without which a session's cookie does not count.
//!
//! Browsers send a cookie to every port of its host, and so to the apps on a master's machine. The proof is kept where only
//! the console's own origin can read it: in `localStorage`, from which `proof.js` adds it to each request, or without
//! JavaScript in the page's address, which the `Referer` of the next request brings back.

use axum::extract::OriginalUri;
use axum::response::{IntoResponse as _, Redirect, Response};
use http::header::{LOCATION, REFERER};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Uri};
use wire::accounts::PROOF_PARAMETER;

use super::sessions::is_local;
use super::{Accounts, Redacted};

/// Has the proof behind the gate, and so on its way to the leader.
const HEADER: HeaderName = HeaderName::from_static("ekiden-proof");
/// How much of the cookie's digest begins a proof. By that, a page knows whether what it has kept is for this session.
const NAME_LENGTH: usize = 8;

/// Where a browser has put the proof.
#[derive(Debug)]
pub(super) enum Carried {
    InAddress(String),
    InReferrer(String),
}

fn text(cookie: &Redacted) -> String {
    format!("proof {}", cookie.digest())
}

/// The proof of the session with this cookie; `None` while the cluster has no key yet.
pub(super) fn of(accounts: &Accounts, cookie: &Redacted) -> Option<String> {
    Some(format!("{}.{}", session_name(cookie), accounts.sign(&text(cookie))?.0))
}

fn session_name(cookie: &Redacted) -> String {
    cookie.digest().chars().take(NAME_LENGTH).collect()
}

fn given(headers: &HeaderMap) -> Option<(&str, &str)> {
    headers.get(HEADER)?.to_str().ok()?.split_once('.')
}

pub(super) fn is_given(accounts: &Accounts, cookie: &Redacted, headers: &HeaderMap) -> bool {
    given(headers)
        .is_some_and(|(_, it)| accounts.is_signed(&text(cookie), &Redacted(it.to_owned())))
}

/// The name under which a page may look for the proof. `None` if that has been tried, since the page would try for ever.
pub(super) fn untried_session(cookie: &Redacted, headers: &HeaderMap) -> Option<String> {
    Some(session_name(cookie)).filter(|own| given(headers).is_none_or(|(name, _)| name != own))
}

/// An address without its proof, and that proof. The other parameters keep their bytes.
fn split(address: &str) -> Option<(String, String)> {
    let (path, query) = address.split_once('?')?;
    let value =
        |pair: &str| Some(pair.strip_prefix(PROOF_PARAMETER)?.strip_prefix('=')?.to_owned());
    let proof = query.split('&').find_map(value)?;
    let rest = Vec::from_iter(query.split('&').filter(|pair| value(pair).is_none())).join("&");
    Some((if rest.is_empty() { path.to_owned() } else { format!("{path}?{rest}") }, proof))
}

pub(super) fn added_to(address: &str, proof: &str) -> String {
    let (address, fragment) = address.split_at(address.find('#').unwrap_or(address.len()));
    let address = split(address).map_or_else(|| address.to_owned(), |(bare, _)| bare);
    let separator = if address.contains('?') { '&' } else { '?' };
    format!("{address}{separator}{PROOF_PARAMETER}={proof}{fragment}")
}

/// Moves the proof into its header, so that no handler repeats it in a link or takes it for an unknown parameter.
pub(super) fn take(head: &mut Parts) -> Option<Carried> {
    let carried = match head.uri.path_and_query().and_then(|it| split(it.as_str())) {
        Some((bare, proof)) => {
            let mut parts = head.uri.clone().into_parts();
            parts.path_and_query = Some(bare.parse().ok()?);
            head.uri = Uri::from_parts(parts).ok()?;
            head.extensions.insert(OriginalUri(head.uri.clone()));
            Carried::InAddress(proof)
        }
        None if head.headers.contains_key(HEADER) => return None,
        None => Carried::InReferrer(split(head.headers.get(REFERER)?.to_str().ok()?)?.1),
    };
    let (Carried::InAddress(proof) | Carried::InReferrer(proof)) = &carried;
    head.headers.insert(HEADER, HeaderValue::from_str(proof).ok()?);
    Some(carried)
}

impl Carried {
    /// Sends a browser without JavaScript to the same page with the proof in its address, for the requests that follow.
    pub(super) fn detour(&self, head: &Parts) -> Option<Response> {
        let Self::InReferrer(proof) = self else { return None };
        let address = head.uri.path_and_query()?.as_str();
        is_local(address).then(|| Redirect::temporary(&added_to(address, proof)).into_response())
    }

    /// Lets the proof follow a redirect within this origin, since no script takes part in one.
    pub(super) fn pass_on(&self, answer: &mut HeaderMap) {
        let Self::InAddress(proof) = self else { return };
        let target = answer.get(LOCATION).and_then(|it| it.to_str().ok()).filter(|it| is_local(it));
        if let Some(target) = target.and_then(|it| HeaderValue::try_from(added_to(it, proof)).ok())
        {
            answer.insert(LOCATION, target);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_is_added_once_and_leaves_the_other_parameters_as_they_are() {
        let address = added_to("/a?path=%FF+b&ekiden_proof=old#end", "new");
        assert_eq!(address, "/a?path=%FF+b&ekiden_proof=new#end");
        assert_eq!(split("/a?ekiden_proof=p"), Some(("/a".to_owned(), "p".to_owned())));
        assert_eq!(split("/a?ekiden_proofs=p&next=%3Fekiden_proof%3Dp"), None);
    }
}
