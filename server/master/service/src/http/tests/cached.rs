//! Tests that `/state` and `/frameworks` are served from the cache.

use std::io::Read as _;

use super::*;
use crate::state_cache::Document;

#[tokio::test]
async fn a_rendering_is_shared_until_the_cache_is_idle() {
    let cluster = cluster().await;
    let leading = cluster.shared.leading().unwrap();
    let (cache, snapshot) = (&leading.state_cache, leading.snapshot());
    for (sweeps, hits) in [(0, 0), (0, 1), (1, 2), (2, 2)] {
        (0..sweeps).for_each(|_| cache.sweep());
        cache.render(Document::Frameworks, &snapshot);
        assert_eq!(cache.hits(), hits);
    }
    let metrics = cluster.get_json("/metrics/snapshot").await;
    assert_eq!(metrics["master/http_cache_hits"].as_f64(), Some(2.0));
}

#[tokio::test]
async fn changes_are_visible_at_once_even_with_gzip_and_jsonp() {
    let cluster = cluster().await;
    assert_eq!(cluster.get_json("/state").await["frameworks"], json!([]));
    let _streams = (cluster.subscribe(JSON).await, cluster.subscribe(JSON).await);
    cluster.until(|state| state.frameworks.len() == 2).await;
    let request =
        Request::builder().uri("/state?jsonp=show").header(header::ACCEPT_ENCODING, "gzip");
    let response = cluster.send(request, Body::empty()).await;
    let length = response.headers()[header::CONTENT_LENGTH].clone();
    let compressed = body(response).await;
    assert_eq!(length, http::HeaderValue::from(compressed.len()));
    let mut text = String::new();
    flate2::read::GzDecoder::new(&compressed[..]).read_to_string(&mut text).unwrap();
    let argument = text.strip_prefix("show(").unwrap().strip_suffix(");").unwrap();
    let state: Value = serde_json::from_str(argument).unwrap();
    assert_eq!(state["frameworks"][1]["name"], "test");
    assert_eq!(state, cluster.get_json("/state").await);
}
