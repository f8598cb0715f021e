//! Tests of certificate uploads, and of the store that the balancers share.

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use fixtures::tls::self_signed;
use net::certificate::seal::Purpose;
use serde_json::json;
use wire::certificates::{Condition, Order, PATH, Record, STORE_PATH, Sealed, State, Write};

use super::cluster::seal;
use super::{TestMarathon, TestResponse, get, raw, send};
use crate::http::Backend as _;

async fn upload(router: &Router, name: &str, text: &str) -> TestResponse {
    let request = Request::put(format!("{PATH}/{name}")).body(Body::from(text.to_owned()));
    raw(router, request.unwrap()).await
}

/// Stores a failed ACME order, unless the order already exists. The order is encrypted with the key of `cluster`.
/// Returns the HTTP status.
async fn write_order(router: &Router, cluster: u64) -> u16 {
    let order = Order { error: Some("no such host".to_owned()), ..Order::default() };
    let (name, record) = ("order:shop.example".to_owned(), Some(Record::Order(order)));
    let write = Write { name, record, condition: Condition::Absent };
    let body = json!(seal(cluster).close_message(Purpose::Write, &write));
    send(router, "POST", STORE_PATH, Some(body)).await.status.as_u16()
}

#[tokio::test]
async fn an_uploaded_key_can_be_read_only_with_the_cluster_secret() {
    let (cluster, router) = TestMarathon::leading();
    let text = self_signed("shop.example").concat();
    let listed = json!({"name": "shop", "source": "upload", "hosts": ["shop.example"],
        "expires_at": "4096-01-01T00:00:00.000Z", "last_error": null, "next_order_at": null});
    assert_eq!(upload(&router, "shop", &text).await.json(), listed);
    assert_eq!(get(&router, PATH).await.json(), json!({"certificates": [listed]}));
    for document in cluster.snapshot().unwrap().documents.values() {
        assert!(!String::from_utf8_lossy(&document.value).contains("PRIVATE"));
    }
    let sealed: Sealed = serde_json::from_str(&get(&router, STORE_PATH).await.text).unwrap();
    assert_eq!(seal(2).open_message::<State>(Purpose::State, &sealed), None);
    let state: State = seal(1).open_message(Purpose::State, &sealed).unwrap();
    assert_eq!(state.certificates["shop"].pem.0, text);

    let changes = format!("{STORE_PATH}?known={}", state.tag);
    assert_eq!(get(&router, &changes).await.status, 204);
    for status in [204, 404] {
        assert_eq!(send(&router, "DELETE", &format!("{PATH}/shop"), None).await.status, status);
    }
    assert_eq!(get(&router, &changes).await.status, 200);
}

#[tokio::test]
async fn a_bad_upload_changes_nothing() {
    let (_, router) = TestMarathon::leading();
    let (mut params, key) =
        (rcgen::CertificateParams::default(), rcgen::KeyPair::generate().unwrap());
    params.not_after = rcgen::date_time_ymd(2020, 1, 1);
    let expired = params.self_signed(&key).unwrap().pem() + &key.serialize_pem();
    for (name, text, expected) in [
        ("acme:shop.example", self_signed("shop.example").concat(), "a name starts"),
        ("shop", String::new(), "one private key"),
        ("shop", expired, "expired at 2020-01-01"),
    ] {
        let (status, message) = upload(&router, name, &text).await.error();
        assert!(status == 422 && message.contains(expected), "{status} {message}");
    }
    assert_eq!(get(&router, PATH).await.json(), json!({"certificates": []}));
}

#[tokio::test]
async fn only_the_first_balancer_with_the_secret_gets_an_order() {
    let (_, router) = TestMarathon::leading();
    for (cluster, status) in [(2, 403), (1, 204), (1, 409)] {
        assert_eq!(write_order(&router, cluster).await, status);
    }
}

#[tokio::test]
async fn a_failed_order_is_listed_until_it_is_deleted() {
    let (_, router) = TestMarathon::leading();
    write_order(&router, 1).await;
    let list = get(&router, PATH).await.json();
    assert_eq!(list["certificates"][0]["name"], "acme:shop.example");
    assert_eq!(list["certificates"][0]["last_error"], "no such host");
    send(&router, "DELETE", &format!("{PATH}/acme:shop.example"), None).await;
    assert_eq!(get(&router, PATH).await.json(), json!({"certificates": []}));
}
