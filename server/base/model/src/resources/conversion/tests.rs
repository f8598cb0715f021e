use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::v1::operations::{self as op, as_volume};
use crate::v1::{ReservedBy, resources_in_form, resources_to_v1};

const AGENT: &str = "cpus:4;disk:100;disk(db):10;disk[MOUNT:/m]:50;disk[PATH:/p]:20;ports:[1-9]";

fn resources(text: &str) -> Resources {
    Resources::parse(text).unwrap()
}

fn kept(text: &str, role: &str) -> Vec<v1::Resource> {
    op::reserved(&resources(text), role, Some("ann"))
}

fn volume(text: &str, id: &str) -> v1::Resource {
    as_volume(kept(text, "db").remove(0), id, "data")
}

fn after(operations: &[Operation]) -> Result<Resources, String> {
    operations.iter().try_fold(resources(AGENT), |total, operation| {
        let conversion = Conversion::of(operation).map_err(|it| it.to_string())?;
        conversion.apply(&total).map_err(|it| it.to_string())
    })
}

fn less(value: f64) -> v1::value::Scalar {
    v1::value::Scalar { value }
}

#[test]
fn a_volume_is_reserved_created_resized_and_given_back() {
    let steps = [
        op::reserve(kept("disk:30", "db")),
        op::create(vec![volume("disk:10", "one")]),
        op::grow(volume("disk:10", "one"), kept("disk:15", "db").remove(0)),
        op::shrink(volume("disk:25", "one"), less(5.0)),
        op::destroy(vec![volume("disk:20", "one")]),
        op::unreserve(kept("disk:30", "db")),
    ];
    let stored = after(&steps[..4]).unwrap().filter(Kind::is_converted);
    assert_eq!(
        stored.to_string(),
        "disk(db, dynamic, by ann):10; disk(db, dynamic, by ann)[volume one]:20"
    );
    assert_eq!(after(&steps), Ok(resources(AGENT)));
}

#[test]
fn an_operation_that_breaks_a_rule_is_refused_with_the_rule() {
    let before = [
        op::reserve(kept("disk:30;disk[MOUNT:/m]:50", "db")),
        op::create(vec![volume("disk:10", "one")]),
    ];
    let mut foreign = volume("disk:10", "one");
    foreign.disk.as_mut().unwrap().persistence.as_mut().unwrap().principal = Some("bob".into());
    let plain = |text| resources_to_v1(&resources(text), None);
    for (operation, rule) in [
        (op::reserve(Vec::new()), "at least one resource"),
        (op::reserve(kept("cpus:5", "db")), "needs `cpus:5`, but finds `cpus:4`"),
        (op::reserve(kept("cpus:1", &"x".repeat(2_000))), "at most 1500"),
        (op::reserve(kept("disk(db):1", "web")), "for a role below"),
        (op::unreserve(plain("disk(db):1")), "no dynamic reservation"),
        (op::unreserve(vec![volume("disk:10", "one")]), "keeps its reservations"),
        (op::unreserve(kept("disk:30", "db")), "but finds"),
        (
            op::rereserve(vec![volume("disk:10", "one")], kept("disk:10", "web")),
            "keeps its reservations",
        ),
        (op::rereserve(kept("disk:1", "db"), kept("disk:2", "web")), "may differ only"),
        (op::create(vec![as_volume(plain("disk:1").remove(0), "two", "data")]), "reserve it first"),
        (op::create(vec![volume("disk[MOUNT:/m]:50", "one")]), "already has a volume `one`"),
        (op::create(vec![volume("disk[MOUNT:/m]:49", "two")]), "only as a whole"),
        (op::create(vec![volume("disk:1", "../two")]), "invalid characters"),
        (
            op::create(vec![as_volume(kept("disk:1", "db").remove(0), "two", "a/../..")]),
            "without `..`",
        ),
        (op::destroy(vec![volume("disk:5", "one")]), "but finds"),
        (op::destroy(vec![foreign]), "another `disk.persistence.principal`"),
        (op::grow(volume("disk:10", "one"), plain("disk:1").remove(0)), "same reservations"),
        (op::shrink(volume("disk:10", "one"), less(10.0)), "below the size"),
        (op::shrink(volume("disk[MOUNT:/m]:50", "m"), less(1.0)), "cannot be resized"),
    ] {
        let problem = after(&[&before[..], &[operation]].concat()).unwrap_err();
        assert!(problem.contains(rule), "{problem}");
    }
}

#[test]
fn labels_keep_reservations_apart_whatever_their_order() {
    let labelled = |keys: &[&str]| {
        let labels: Vec<_> = keys.iter().map(|key| json!({"key": key})).collect();
        let older = json!([{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1}, "role": "db", "reservation": {"labels": {"labels": labels}}}]);
        Resources::strict_list(&older.to_string()).unwrap()
    };
    let undo = |keys| after(&[op::reserve(labelled(&["a", "b"])), op::unreserve(labelled(keys))]);
    assert_eq!(undo(&["b", "a"]), Ok(resources(AGENT)));
    assert!(undo(&["a"]).is_err());
    assert_eq!(total(&labelled(&["a"])).unwrap().pick(&resources("cpus:1")), None);
}

#[test]
fn an_agent_has_a_limited_number_of_kinds() {
    let many = |count| (0..count).flat_map(|n| kept("disk:0.001", &format!("r{n}"))).collect();
    assert_eq!(after(&[op::reserve(many(MAX_KINDS - 6))]).unwrap().kinds().len(), MAX_KINDS);
    assert!(after(&[op::reserve(many(MAX_KINDS - 5))]).unwrap_err().contains("at most 4096"));
}

proptest! {
    #[test]
    fn conversions_keep_the_amounts_and_can_be_restored(steps in prop::collection::vec((0u8..6, 0usize..64), 0..40)) {
        let mut all = resources(AGENT);
        for (kind, n) in steps {
            let list = resources_in_form(&all, None, ReservedBy::List);
            let one = list[n % list.len()].clone();
            let operation = match kind {
                0 | 1 => op::reserve(op::reserved(&total(&[one])?, ["db", "db/eu"][usize::from(kind)], None)),
                2 => op::unreserve(vec![one]),
                3 => op::create(vec![as_volume(one, &format!("v{}", n % 3), "data")]),
                4 => op::destroy(vec![one]),
                _ => op::shrink(one, less(3.0)),
            };
            all = Conversion::of(&operation).ok().and_then(|it| it.apply(&all).ok()).unwrap_or(all);
            let restored = Conversion::restoring(all.filter(Kind::is_converted))?.apply(&resources(AGENT))?;
            prop_assert_eq!(&restored, &all);
            for form in [ReservedBy::Role, ReservedBy::List, ReservedBy::Both] {
                prop_assert_eq!(&total(&resources_in_form(&all, None, form))?, &all);
            }
        }
    }
}
