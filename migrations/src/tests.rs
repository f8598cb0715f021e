//! Migrates records as 0.32.0 has written them.

use std::collections::BTreeMap;

use model::stored;
use serde_json::{Value, json};

use super::*;

type Records = BTreeMap<String, Vec<u8>>;

const TIMES: [i64; 3] = [1_700_000_000_003, 1_700_000_000_002, 1_700_000_000_001];

fn redis(id: &str, volume: &str) -> Value {
    json!({"id": id, "service": {"dockerDefaults": true},
        "env": {"REDISCLI_AUTH": {"secret": "pw"}}, "secrets": {"pw": {"source": format!("{id}-password")}},
        "container": {"volumes": [{"containerPath": "/data", "hostPath": format!("volume:{volume}")}]}})
}

fn job(cron: &str) -> Vec<u8> {
    let json = json!({"id": "/report", "task": {"cmd": "true"}, "schedules": [{"cron": cron}]});
    postcard::to_vec(&(4_u32, "/report", json.to_string(), "*", None::<String>, TIMES[0])).unwrap()
}

fn earlier() -> Records {
    let version = |app: Value| postcard::to_vec(&(0_u32, app.to_string(), TIMES)).unwrap();
    let all = [
        ("/marathon/apps/shop_cache/versions", Vec::new()),
        ("/marathon/apps/shop_cache/versions/1", version(redis("/shop/cache", "cache-data"))),
        ("/marathon/apps/shop_cache/versions/2", version(redis("/shop/cache", "cache-data"))),
        ("/marathon/apps/shop_own/versions/1", version(redis("/shop/own", "shared"))),
        ("/jobs/definitions/report", job("0 0 * * jan")),
        (
            "/marathon-extensions/changes/1/p0",
            postcard::to_vec(&(0_u32, 0_u32, job("0 0 * mon *"))).unwrap(),
        ),
    ];
    all.into_iter().map(|(path, value)| (path.to_owned(), value)).collect()
}

fn writes(records: &Records) -> Result<Vec<RecordWrite>, Damaged> {
    let all = records.iter().map(|(path, value)| (path.as_str(), value.as_slice()));
    upgrade(records.get(MARK).map(Vec::as_slice), all)
}

/// Applies at most `count` of the migration's writes.
fn migrated(mut records: Records, count: usize) -> Records {
    for RecordWrite { path, value } in writes(&records).unwrap().into_iter().take(count) {
        records.insert(path, value.unwrap().into());
    }
    records
}

#[test]
fn every_version_of_a_database_from_the_dialog_is_declared_and_no_other_app() {
    let records = migrated(earlier(), usize::MAX);
    let declared =
        ["shop_cache/versions/1", "shop_cache/versions/2", "shop_own/versions/1"].map(|path| {
            let (_, json, times): (u32, &str, [i64; 3]) =
                stored::decode(&records[&format!("/marathon/apps/{path}")]).unwrap();
            assert_eq!(times, TIMES);
            serde_json::from_str::<Value>(json).unwrap()["service"]["database"].clone()
        });
    assert_eq!(declared, [json!("redis"), json!("redis"), Value::Null]);
}

#[test]
fn a_refused_schedule_is_respelled_in_its_job_and_in_the_history_of_its_project() {
    let records = migrated(earlier(), usize::MAX);
    let cron = |record: &[u8]| {
        let (_, _, json): (u32, &str, &str) = stored::decode(record).unwrap();
        serde_json::from_str::<Value>(json).unwrap()["schedules"][0]["cron"].clone()
    };
    assert_eq!(cron(&records["/jobs/definitions/report"]), "0 0 * * 1");
    let (_, _, in_change): (u32, u32, &[u8]) =
        stored::decode(&records["/marathon-extensions/changes/1/p0"]).unwrap();
    assert_eq!(cron(in_change), "0 0 * 1 *");
}

#[test]
fn a_migration_that_is_interrupted_after_any_write_ends_the_same() {
    let (whole, count) = (migrated(earlier(), usize::MAX), writes(&earlier()).unwrap().len());
    assert_eq!(count, 5);
    for done in 0..=count {
        assert_eq!(migrated(migrated(earlier(), done), usize::MAX), whole, "after {done} writes");
    }
    assert_eq!(writes(&whole), Ok(Vec::new()));
}

#[test]
fn a_damaged_record_is_named() {
    let records = Records::from([("/jobs/definitions/report".to_owned(), vec![4, 9])]);
    let error = writes(&records).unwrap_err().to_string();
    assert_eq!(
        error,
        "record `/jobs/definitions/report` cannot be migrated: the data ends in the middle of a value"
    );
}
