//! Two projects, and some apps without zones.

use super::*;
use crate::fixtures::{app, endpoint, instance, plan};
use crate::{Entry, Plan, Service};

/// Each app has one ready instance, at 10.64.1.N on this agent or 10.64.2.N on the other, and the address 10.80.1.N.
const APPS: [(&str, u8, &[&str]); 9] = [
    ("/s/proxy", 1, &["s_front", "shared"]),
    ("/s/web", 1, &["s_front", "s_back"]),
    ("/s/db", 2, &["s_back"]),
    ("/s/cache", 1, &["s_back"]),
    ("/b/db", 2, &["b_default", "shared"]),
    ("/b/web", 2, &["b_default"]),
    ("/s/plain", 2, &[]),
    ("/s/inner/plain", 2, &[]),
    ("/plain", 2, &[]),
];

pub(crate) fn projects() -> Plan {
    let mut plan = plan();
    for (last, (id, on, zones)) in (10..).zip(APPS) {
        let seat = |zone: &&str| {
            let aliases = BTreeSet::from([format!("{}-in-{}", &id[3..], &zone[2..])]);
            // Only one of its members says so.
            ((*zone).to_owned(), Seat { aliases, is_internal: id == "/s/db" })
        };
        let member = Member { zones: zones.iter().map(seat).collect(), ..Member::default() };
        plan.map.set(Entry::Member(app(id), (!zones.is_empty()).then_some(member)));
        plan.map.set(Entry::Service(Service::App(app(id)), Some([10, 80, 1, last].into())));
        plan.map.set(instance(id, 1, Some(endpoint(on, last, 1))));
        plan.tenants.extend((on == 1).then(|| ([10, 64, 1, last].into(), app(id))));
    }
    plan
}

/// A row for each app, with `x` for those that it reaches.
fn table(map: &Map) -> [String; 9] {
    let mark = |from, to| if map.may_reach(&app(from), &app(to)) { 'x' } else { '.' };
    APPS.map(|(from, ..)| APPS.iter().map(|(to, ..)| mark(from, *to)).collect())
}

#[test]
fn the_zones_that_a_project_uses_are_closed_to_each_other_and_an_internal_one_to_everything() {
    let wanted = [
        "xx..x.xxx",
        "xxxx.xxxx",
        ".xxx.....",
        ".xxx.....",
        "x...xxxxx",
        ".xxxxxxxx",
        "xxxxxxxxx",
        "xxxxxxxxx",
        "xxxxxxxxx",
    ];
    assert_eq!(table(&projects().map), wanted);
}

#[test]
fn isolation_leaves_only_shared_zones_and_the_own_group() {
    let mut map = projects().map;
    map.set(Entry::Isolation(true));
    let wanted = [
        "xx..x.x..",
        "xxxx..x..",
        ".xxx.....",
        ".xxx.....",
        "x...xx...",
        "....xx...",
        "xxxx..xx.",
        "......xx.",
        "........x",
    ];
    assert_eq!(table(&map), wanted);
}

#[test]
fn a_member_that_leaves_is_in_no_index_any_more() {
    let mut map = Map::default();
    let zones = [("a".to_owned(), Seat::default())].into();
    map.set(Entry::Member(app("/a"), Some(Member { zones, ..Member::default() })));
    map.set(Entry::Member(app("/a"), None));
    assert_eq!(map, Map::default());
}

#[test]
fn the_open_groups_reach_each_other_as_without_isolation_and_no_other_group() {
    let with_open = |groups: &[&str]| {
        let (mut map, mut settings) = (projects().map, crate::settings::Settings::default());
        settings.isolation.open_groups =
            BTreeSet::from_iter(groups.iter().map(|it| app(it))).into();
        map.set(Entry::Settings(settings));
        map
    };
    assert_eq!(table(&with_open(&["/", "/b", "/s", "/s/inner"])), table(&projects().map));
    let map = with_open(&["/", "/s"]);
    let connects =
        |from, to| [map.may_reach(&app(from), &app(to)), map.may_reach(&app(to), &app(from))];
    assert_eq!(connects("/plain", "/s/web"), [true, true]);
    assert_eq!(connects("/plain", "/b/web"), [false, false]);
    assert_eq!(connects("/s/proxy", "/b/db"), [true, true], "they share a zone");
}
