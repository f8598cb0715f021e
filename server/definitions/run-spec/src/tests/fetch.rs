//! `fetch` and `uris`.

use serde_json::{Value, json};

use super::{nginx, refused, rendered, spec, with};

fn fetched(change: Value) -> Value {
    rendered(&with(nginx(), change))["fetch"].clone()
}

#[test]
fn omitted_fetch_fields_get_the_defaults_of_marathon() {
    let fetch = fetched(json!({"fetch": [{"uri": "http://files/app.tgz"}]}));
    let full = json!([
        {"uri": "http://files/app.tgz", "extract": true, "executable": false, "cache": false}
    ]);
    assert_eq!(fetch, full);
    assert_eq!(fetched(json!({ "fetch": full })), full, "a response can be posted again");
}

#[test]
fn dest_path_and_output_file_both_set_the_file_name() {
    for field in ["destPath", "outputFile"] {
        let fetch = fetched(json!({"fetch": [{"uri": "/opt/run", field: "bin/run"}]}));
        assert_eq!(fetch[0]["destPath"], "bin/run");
    }
}

#[test]
fn uris_become_fetch_entries_and_archives_are_detected_by_extension() {
    let fetch = fetched(json!({"uris": ["http://h/a.tar.gz?x=1", "/b.txt", "/c.zip"]}));
    let unpacked: Vec<_> = fetch.as_array().unwrap().iter().map(|it| &it["extract"]).collect();
    assert_eq!(unpacked, [&json!(true), &json!(false), &json!(true)]);
    let shown = rendered(&with(nginx(), json!({"uris": ["/b.txt"]})));
    assert_eq!(shown.get("uris"), None);
}

#[test]
fn an_empty_fetch_list_is_omitted() {
    assert_eq!(rendered(&with(nginx(), json!({"fetch": [], "uris": []}))).get("fetch"), None);
}

#[test]
fn invalid_fetch_entries_are_refused_with_their_path() {
    let long = format!("http://h/{}", "x".repeat(1_024));
    for (change, path) in [
        (json!({"fetch": [{"uri": "/a"}, {"uri": ""}]}), "/fetch(1)/uri"),
        (json!({"fetch": [{}]}), "/fetch(0)/uri"),
        (json!({"fetch": [{"uri": "http://h/a b"}]}), "/fetch(0)/uri"),
        (json!({"fetch": [{"uri": long}]}), "/fetch(0)/uri"),
        (json!({"fetch": [{"uri": "/a", "destPath": "../b"}]}), "/fetch(0)/destPath"),
        (json!({"fetch": [{"uri": "/a", "destPath": "/b"}]}), "/fetch(0)/destPath"),
        (json!({"fetch": [{"uri": "/a"}], "uris": ["/b"]}), "/uris"),
        (json!({"uris": ["\n"]}), "/uris"),
    ] {
        let (status, body) = refused(&with(nginx(), change.clone()));
        assert_eq!((status, &body["details"][0]["path"]), (422, &json!(path)), "{change}: {body}");
    }
}

#[test]
fn changing_the_fetch_list_is_an_upgrade() {
    let (old, new) = (spec(&nginx()), spec(&with(nginx(), json!({"fetch": [{"uri": "/a"}]}))));
    assert!(new.is_upgrade_from(&old));
}
