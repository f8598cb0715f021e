//! The master's records.

use master_core::record::Record;

use super::*;

pub(super) fn earlier() -> Records {
    // Protobuf: the version of an agent is its third field, and the name of a framework its second.
    let (description, info) = (&b"\x1a\x061.11.0"[..], &b"\x12\x04jobs"[..]);
    let amounts = |cpus: i64| BTreeMap::from([("cpus", cpus)]);
    records(
        "",
        [
            ("master/agents/S0", first((description, "nonce", 5_i64, (1_u32, 9_i64)))),
            ("master/frameworks/F", first((info, 7_u64, 5_i64))),
            ("master-switches/deactivated/S0", first(Some((5_i64, Some(6_i64), true, false)))),
            ("master-switches/maintenance", first(("", Vec::<()>::new()))),
            ("master-switches/quotas", first(vec![("shop", amounts(1_000), amounts(2_000))])),
            ("master-switches/weights", first(vec![("shop", 2_500_u64)])),
        ],
    )
}

#[test]
fn the_records_of_the_master_load_from_one_tree() {
    let records = migrated(earlier());
    let loaded = listed(&records).map(|(path, value)| Record::read(path, value).unwrap());
    assert_shows(
        &Vec::from_iter(loaded),
        &[
            "1.11.0",
            r#"nonce: b"nonce""#,
            "admission: Unreachable",
            r#"name: "jobs""#,
            "epoch: 7",
            "nanoseconds: 6 }), mark_gone: true, is_drained: false",
            "Maintenance(",
            r#"guarantees: {"cpus": Scalar(1000)}, limits: {"cpus": Scalar(2000)}"#,
            "Weight(2500)",
        ],
    );
}
