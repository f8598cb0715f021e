//! The records of volumes, content and the network.

use serde_json::json;

use super::*;

const ROOT: &str = "1111111111111111111111111111111111111111111111111111111111111111";
const KEY: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

pub(super) fn earlier() -> Records {
    let set = json!({"label": "db.instance-1", "app": "/db", "instance": "db.instance-1", "incarnation": 2,
        "agent": "S0", "host": "h", "attributes": [["rack", {"Text": "a"}]],
        "volumes": [], "footprint": [1_000, 0, 0], "ports": [80],
        "created_at": 5, "turn": 1, "was_running": true, "is_confirmed": true, "standing": "Held"});
    let tie = |host: &str| {
        first(json!({"site": {"host": host, "attributes": []}, "paths": ["/srv"]}).to_string())
    };
    let (image, saved) = ((2_u32, "linux/amd64", vec!["/data"]), Some(("there", true)));
    let names = vec![("/g", "web:1", true, Some("web"), 5_i64)];
    let socket = (0_u32, [10_u8, 0, 0, 2], 5051_u16);
    let (item, leftover) = (format!("content/items/{ROOT}"), format!("content/leftovers/{ROOT}"));
    records(
        "/marathon-extensions",
        [
            ("residences/db.instance-1", first(set.to_string())),
            ("protections/db", first(r#"{"every_seconds":60}"#)),
            ("discards/S0/old", first(5_i64)),
            ("discards/S0/new", first((6_i64, Some(vec!["part"])))),
            ("volumes/protections/2f672f64617461", first(r#"{"every_seconds":61}"#)),
            ("volumes/default-protection", first(r#"{"every_seconds":62}"#)),
            ("volumes/aliases/g_db", vec![0]),
            ("volumes/ties/g_a", tie("h")),
            ("volumes/ties/g_b", tie("other")),
            ("volumes/ties/g_c", tie("h")),
            ("volumes/era", first(3_u64)),
            (&item, first((9_u64, image, names, vec!["S0"], saved, Some(6_i64)))),
            (&leftover, first("elsewhere")),
            ("content/unwritten/S0", first((3_u64, vec!["v"]))),
            ("network/ranges", first(("10.200.0.0/16", "10.201.0.0/16"))),
            ("network/isolation", first(true)),
            ("network/encryption", first((true, 2_u32))),
            ("network/keys/S0", first(KEY)),
            ("network/sockets/S0", first(socket)),
            ("network/subnets/1", first((socket, Some(5_i64)))),
            ("network/addresses/2", first(((1_u32, "vip"), NONE))),
        ],
    )
}

#[test]
fn the_records_of_volumes_load() {
    let mut loaded = volumes_core::Records::default();
    listed(&migrated(earlier())).for_each(|(path, value)| loaded.add(path, value).unwrap());
    assert_shows(
        &loaded,
        &[
            r#"("rack", Text("a"))"#,
            "lifecycle: Held",
            "every_seconds: Some(60)",
            "every_seconds: Some(61)",
            "every_seconds: Some(62)",
            "known_parts: None",
            r#"known_parts: Some(["part"])"#,
            "/g/db",
            "generation: 3",
        ],
    );
}

#[test]
fn ties_become_one_request_for_each_path_and_machine() {
    let records = migrated(earlier());
    let requests = listed(&records).filter(|(path, _)| path.contains("/volumes/requests/"));
    let shown = requests.map(|(_, value)| {
        let volumes_core::NewVolume { host, folder, .. } = stored::from_record(value).unwrap();
        let (path, writers) = folder.map(|it| (it.path, it.writers)).unwrap();
        json!([host, path, writers])
    });
    assert_eq!(
        json!(Vec::from_iter(shown)),
        json!([["h", "/srv", ["/g/a", "/g/c"]], ["other", "/srv", ["/g/b"]]])
    );
    assert!(records.keys().all(|path| !path.contains("/ties/")));
}

#[test]
fn the_records_of_content_load() {
    let mut loaded = content_core::Records::default();
    listed(&migrated(earlier())).for_each(|(path, value)| loaded.add(path, value).unwrap());
    assert_shows(
        &loaded,
        &[
            r#"bytes: 9, kind: Image(ImageFacts { platform: "linux/amd64", volumes: ["/data"] })"#,
            r#"text: "web:1", is_pushed: true, source: Some("web")"#,
            r#"Some(Saved { location: "there", is_whole: true }), unneeded_since: Some"#,
            "elsewhere",
            "(3, {",
        ],
    );
}

#[test]
fn the_records_of_the_network_load() {
    let mut loaded = network_core::Records::default();
    listed(&migrated(earlier())).for_each(|(path, value)| loaded.add(path, value).unwrap());
    assert_shows(
        &loaded,
        &[
            "containers: Range(10.200.0.0/16)",
            "is_off: false, open_groups: {}",
            "is_wanted: true, stage: Moving",
            KEY,
            ": 10.0.0.2:5051}",
            "holder: 10.0.0.2:5051, freed_at: Some",
            r#"holder: Vip("vip"), freed_at: None"#,
        ],
    );
}
