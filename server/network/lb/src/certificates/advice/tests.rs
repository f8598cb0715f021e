//! Renewals, with an authority of our own, since Debian's `pebble` is older than RFC 9773.

use std::pin::Pin;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::{BodyExt as _, Full};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient, NewAccount};
use serde_json::{Value, json};
use wire::certificates::Confidential;

use super::*;

/// The key identifier of the fixture's issuer, and its serial number.
const EARLIER: &str = "kBGIMlAYB6UuwKninQLtE0_DEwA.UHVLYC7Tpa1CYgfqTY9DBS_thoU";

/// Keeps what each order replaces, and accepts only one successor of a certificate.
#[derive(Clone, Default)]
struct Authority(Arc<Mutex<Vec<Value>>>);

impl Authority {
    fn answer(&self, path: &str, body: &[u8]) -> (u16, Value) {
        match path {
            "/directory" => {
                let keys = ["newNonce", "newAccount", "newOrder", "renewalInfo"];
                (200, Value::from_iter(keys.map(|key| (key, format!("https://ca.test/{key}")))))
            }
            "/newNonce" | "/newAccount" => (200, json!({})),
            "/newOrder" => {
                let signed: Value = serde_json::from_slice(body).unwrap();
                let payload = BASE64_URL_SAFE_NO_PAD.decode(signed["payload"].as_str().unwrap());
                let order: Value = serde_json::from_slice(&payload.unwrap()).unwrap();
                let (mut seen, replaces) = (self.0.lock().unwrap(), &order["replaces"]);
                let is_taken = replaces.is_string() && seen.contains(replaces);
                seen.push(replaces.clone());
                if is_taken {
                    return (409, json!({"type": "urn:ietf:params:acme:error:alreadyReplaced"}));
                }
                let state = json!({"status": "pending", "authorizations": [], "finalize": "", "replaces": replaces});
                (201, state)
            }
            _ => {
                assert_eq!(path, format!("/renewalInfo/{EARLIER}"));
                let window =
                    json!({"start": "1970-01-01T00:01:00Z", "end": "1970-01-01T00:02:00Z"});
                (200, json!({"suggestedWindow": window}))
            }
        }
    }
}

impl HttpClient for Authority {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let this = self.clone();
        Box::pin(async move {
            let (head, body) = request.into_parts();
            let body = body.collect().await.unwrap().to_bytes();
            let (status, answer) = this.answer(head.uri.path(), &body);
            let response = Response::builder()
                .status(status)
                .header("replay-nonce", "n")
                .header("retry-after", "60")
                .header("location", "https://ca.test/1");
            Ok(response.body(Full::<Bytes>::from(answer.to_string())).unwrap().into())
        })
    }
}

#[tokio::test]
async fn a_renewal_follows_the_advice_and_names_its_predecessor_unless_that_is_refused() {
    let authority = Authority::default();
    let new =
        NewAccount { contact: &[], terms_of_service_agreed: true, only_return_existing: false };
    let client = Account::builder_with_http(Box::new(authority.clone()));
    let (account, _) = client.create(&new, "https://ca.test/directory".into(), None).await.unwrap();
    let pem = Confidential(fixtures::tls::CERTIFICATE.to_owned());
    let earlier = Certificate { hosts: Vec::new(), not_before_ms: 0, not_after_ms: 0, pem };

    assert!((60_000..=120_000).contains(&ask(&account, &earlier).await.unwrap()));
    for _ in 0..2 {
        new_order(&account, "shop.test", Some(&earlier)).await.unwrap();
    }
    assert_eq!(*authority.0.lock().unwrap(), [json!(EARLIER), json!(EARLIER), Value::Null]);
}
