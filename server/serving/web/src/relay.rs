//! Signs requests that one master forwards to another.
//!
//! The receiving master may not know the host name that the client used, and would then reject the request. The
//! forwarding master therefore adds a signed header to show that it has already checked the request. The header also
//! carries the client's address, to be recorded in the history.

use std::net::SocketAddr;

use axum::extract::{ConnectInfo, Request};
use host::cluster_secret::ClusterSecret;
use http::request::Parts;
use http::{HeaderName, HeaderValue, Method, Uri};
use subtle::ConstantTimeEq as _;

use super::guard::{FORWARDED_PROTO, forwarded};
use super::listen::Encrypted;

const RELAYED_FOR: HeaderName = HeaderName::from_static("ekiden-relayed-for");

/// Request extension that marks a request as signed by another master.
#[derive(Debug, Clone, Copy)]
pub struct Relayed;

fn signature(key: &ClusterSecret, client: SocketAddr, method: &Method, uri: &Uri) -> String {
    format!(
        "{client} {}",
        key.sign(&[format!("relay {client} {method} {}", uri.path()).as_bytes()])
    )
}

/// Signs a request for forwarding.
pub fn sign(key: &ClusterSecret, head: &mut Parts) {
    head.headers.entry(FORWARDED_PROTO).or_insert(HeaderValue::from_static("http"));
    if let Some(ConnectInfo(client)) = head.extensions.get()
        && let Ok(value) = HeaderValue::try_from(signature(key, *client, &head.method, &head.uri))
    {
        head.headers.insert(RELAYED_FOR, value);
    }
}

/// Checks whether another master has relayed and signed the request. If so, marks the request as coming from the
/// original client and returns true.
pub(super) fn accept(key: &ClusterSecret, request: &mut Request) -> bool {
    let verified_client = || {
        let given = request.headers().get(RELAYED_FOR)?.to_str().ok()?;
        let client = given.split_once(' ')?.0.parse().ok()?;
        let expected = signature(key, client, request.method(), request.uri());
        bool::from(given.as_bytes().ct_eq(expected.as_bytes())).then_some(client)
    };
    let Some(client) = verified_client() else { return false };
    request.extensions_mut().insert(ConnectInfo(client));
    request.extensions_mut().insert(Relayed);
    // Mark the request as encrypted only if the client's own connection was encrypted. It does not matter whether the
    // relayed connection between the masters is encrypted.
    if forwarded(request.headers()).0 == "https" {
        request.extensions_mut().insert(Encrypted);
    } else {
        request.extensions_mut().remove::<Encrypted>();
    }
    true
}

#[cfg(test)]
mod tests {
    use axum::body::Body;

    use super::*;

    #[test]
    fn a_signature_is_valid_only_in_its_cluster_and_for_its_path() {
        let key = |cluster| ClusterSecret::of_masters(None, cluster);
        let client: SocketAddr = "192.0.2.7:4711".parse().unwrap();
        let (mut head, ()) = http::Request::get("/v2/apps")
            .extension(ConnectInfo(client))
            .body(())
            .unwrap()
            .into_parts();
        sign(&key(1), &mut head);
        head.extensions.clear();
        let mut request = Request::from_parts(head, Body::empty());
        assert!(!accept(&key(2), &mut request));
        assert!(accept(&key(1), &mut request));
        assert_eq!(request.extensions().get::<ConnectInfo<SocketAddr>>().unwrap().0, client);
        *request.uri_mut() = Uri::from_static(proto::link::PATH);
        assert!(!accept(&key(1), &mut request));
    }
}
