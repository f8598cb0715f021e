use proptest::prelude::*;

use super::*;

fn resources(text: &str) -> Resources {
    Resources::parse(text).unwrap()
}

/// Generates resources, some unreserved and some reserved for one of two roles. No port appears more than once.
fn some_resources() -> impl Strategy<Value = Resources> {
    let ports = prop::collection::btree_map(0u64..30, 0usize..3, 0..10);
    ([0i64..5_000, 0i64..5_000, 0i64..5_000], 0i64..5_000, ports).prop_map(|(cpus, mem, ports)| {
        let mut sum = Resources::new().with_scalar("mem", Scalar::from_thousandths(mem).unwrap());
        for (n, role) in [None, Some(Role::from("a")), Some(Role::from("a/b"))].iter().enumerate() {
            let cpus = Quantity::Scalar(Scalar::from_thousandths(cpus[n]).unwrap());
            let mine = ports.iter().filter(|(_, to)| **to == n).map(|(port, _)| *port);
            for (name, amount) in [("cpus", cpus), ("ports", Quantity::Ranges(mine.collect()))] {
                let reservations = role.iter().map(|role| {
                    Arc::new(Reservation { role: role.clone(), origin: Origin::Static })
                });
                let kind = Kind { reservations: reservations.collect(), ..Kind::plain(name) };
                sum = sum.checked_add(&Resources::of(kind, amount)).unwrap();
            }
        }
        sum
    })
}

fn refusal(text: &str) -> String {
    Resources::parse(text).unwrap_err().to_string()
}

#[test]
fn the_flag_format_is_parsed_and_printed() {
    let text = "cpus:4; cpus(web):2; disk:10240; disk(db)[MOUNT:/mnt/a:b]:9; mem:1024.5; ports:[31000-32000, 33000-33999]; \
                x(db/a):{a, b}";
    let all = resources(text);
    assert_eq!(all.to_string(), text);
    assert_eq!(all.cpus(), Scalar::from_units(6));
    assert_eq!(all.ports().len(), 2_001);
    assert_eq!(resources("cpus(*):1"), resources("cpus:1"));
    assert_eq!(resources(" cpus ( web ) : 1 ").to_string(), "cpus(web):1");
}

#[test]
fn errors_name_the_malformed_resource() {
    for (text, problem) in [
        ("cpus", "resource `cpus` is not of the form name:value or name(role):value"),
        ("cpus(web:2", "resource `cpus(web:2` is not of the form name:value or name(role):value"),
        ("cpus:-2", "resource `cpus` has an invalid amount: `-2`"),
        (
            "cpus(a//b):2",
            "resource `cpus` has an invalid reservation: role `a//b` is invalid: it has an empty component",
        ),
        (
            "ports:[1-5];ports:[5-6]",
            "resource `ports` is listed twice with amounts that cannot be added",
        ),
        (
            "ports:[1-5];ports(web):[5-6]",
            "resource `ports` is listed twice with amounts that cannot be added",
        ),
        (
            "cpus:4;cpus(web):[1-2]",
            "resource `cpus` is listed twice with amounts that cannot be added",
        ),
    ] {
        assert_eq!(refusal(text), problem);
    }
    assert!(
        refusal("ports:[5-2]").starts_with("resource `ports`: `[5-2]` is not a list of ranges")
    );
}

#[test]
fn both_json_reservation_formats_parse_to_the_same_resources() {
    let expected = resources("cpus:4;cpus(web):2;ports(web):[8000-8009];x:{a,b}");
    let rest = r#"{"name":"cpus","type":"SCALAR","scalar":{"value":4},"role":"*"},
        {"name":"x","type":"SET","set":{"item":["a","b"]}}"#;
    let older = r#"{"name":"cpus","type":"SCALAR","scalar":{"value":2.0},"role":"web"},
        {"name":"ports","type":"RANGES","ranges":{"range":[{"begin":8000,"end":8009}]},"role":"web"}"#;
    let newer =
        older.replace(r#""role":"web""#, r#""reservations":[{"type":"STATIC","role":"web"}]"#);
    assert_eq!(resources(&format!("[{rest},{older}]")), expected);
    assert_eq!(resources(&format!("\n[{rest},{newer}]\n")), expected);
}

#[test]
fn unsupported_or_malformed_json_is_refused_with_the_reason() {
    let disk = |more: &str| {
        refusal(&format!(r#"[{{"name":"disk","type":"SCALAR","scalar":{{"value":9}},{more}}}]"#))
    };
    for (more, problem) in [
        (
            r#""reservations":[{"role":"a"}]"#,
            "has a reservation without a type; set `STATIC` or `DYNAMIC`",
        ),
        (
            r#""reservations":[{"type":"STATIC","role":"*"}]"#,
            "cannot be reserved for `*`, which means all roles; name a role, or leave the reservation out",
        ),
        (
            r#""role":"b","reservations":[{"type":"STATIC","role":"a"}]"#,
            "has the role `b` but is reserved for `a`; set either `role` or `reservations`",
        ),
    ] {
        assert_eq!(disk(more), format!("resource `disk` {problem}"));
    }
    assert!(disk(r#""rolle":"web""#).contains("the field `rolle` is unknown"));
    assert!(disk(r#""role":"a","reservation":{}"#).contains("cannot be declared"));
    assert!(disk(r#""disk":{"source":{"type":"MOUNT"}}"#).contains("`mount.root`"));
    let refused = refusal(r#"[{"name":"cpus","type":"SCALAR","scalar":4}]"#);
    assert!(refused.contains("at line 1"), "{refused}");
    assert!(refusal(r#"{"name":"cpus"}"#).starts_with("the JSON is not an array of resources"));
}

#[test]
fn a_role_may_use_resources_reserved_for_it_or_an_ancestor() {
    let all = resources("cpus:4;cpus(web):2;mem(web/front):64;mem(db):32");
    let to = |role: &str| all.allocatable_to(&Role::from(role)).to_string();
    assert_eq!(to("*"), "cpus:4");
    assert_eq!(to("web"), "cpus:4; cpus(web):2");
    assert_eq!(to("web/front/a"), "cpus:4; cpus(web):2; mem(web/front):64");
    let roles: Vec<_> = all.reservations().into_iter().map(Role::as_str).collect();
    assert_eq!(roles, ["db", "web", "web/front"]);
}

#[test]
fn amounts_can_be_split_by_reservation_or_merged() {
    let all = resources("cpus:4;cpus(web):2;ports:[1-5];ports(web):[6-9];x(db):{a}");
    assert_eq!(all.unreserved(), resources("cpus:4;ports:[1-5]"));
    let reserved = all.by_reservation();
    assert_eq!(reserved[&Role::from("web")], resources("cpus(web):2;ports(web):[6-9]"));
    assert_eq!(reserved.len(), 2);
    assert_eq!(all.without_reservations(), resources("cpus:6;ports:[1-9];x:{a}"));
}

#[test]
fn reserved_resources_are_picked_before_unreserved_ones() {
    let all = resources("cpus:4;cpus(web):2;mem:64;ports:[1-5];ports(web):[6-9]");
    let picked = |wanted: &str| all.pick(&resources(wanted)).map(|picked| picked.to_string());
    assert_eq!(picked("cpus:1;mem:8").unwrap(), "cpus(web):1; mem:8");
    assert_eq!(picked("cpus:2.5").unwrap(), "cpus:0.5; cpus(web):2");
    assert_eq!(picked("ports:[5-6]").unwrap(), "ports:[5-5]; ports(web):[6-6]");
    assert_eq!((picked("cpus:6.1"), picked("ports:[9-10]"), picked("gpus:1")), (None, None, None));
}

#[test]
fn the_same_port_is_never_added_twice() {
    let port = resources("ports:[31000-31000]");
    assert_eq!(port.checked_add(&port), None);
    assert_eq!(port.checked_add(&resources("ports(web):[31000-31000]")), None);
}

#[test]
fn reported_sums_count_shared_ports_once_and_add_the_rest() {
    let one = resources("cpus:1;ports:[1-3];x:{a}");
    let two = resources("cpus:2;ports:[3-4];ports(web):[2-2, 5-5];x:{a,b}");
    let sum = one.reported_with(&two);
    assert_eq!(sum, resources("cpus:3;ports:[1-4];ports(web):[5-5];x:{a,b}"));
}

proptest! {
    #[test]
    fn subtraction_undoes_addition(a in some_resources(), b in some_resources()) {
        if let Some(sum) = a.checked_add(&b) {
            prop_assert!(sum.contains(&a) && sum.contains(&b));
            prop_assert_eq!(sum.checked_sub(&b), Some(a.clone()));
            prop_assert_eq!(b.checked_add(&a), Some(sum));
        }
    }

    #[test]
    fn contains_is_true_exactly_when_subtraction_succeeds(a in some_resources(), b in some_resources()) {
        prop_assert_eq!(a.contains(&b), a.checked_sub(&b).is_some());
        if let Some(rest) = a.checked_sub(&b) {
            prop_assert_eq!(rest.checked_add(&b), Some(a));
        }
    }

    #[test]
    fn pick_returns_a_subset_with_the_requested_amounts(a in some_resources(), b in some_resources()) {
        let wanted = b.only(|reserved| reserved.is_none());
        let is_enough = a.cpus() >= wanted.cpus()
            && a.mem() >= wanted.mem()
            && a.ports().contains_all(&wanted.ports());
        let picked = a.pick(&wanted);
        prop_assert_eq!(picked.is_some(), is_enough);
        if let Some(picked) = picked {
            prop_assert!(a.contains(&picked));
            let amounts = |all: &Resources| (all.cpus(), all.mem(), all.ports());
            prop_assert_eq!(amounts(&picked), amounts(&wanted));
        }
    }

    #[test]
    fn resources_round_trip_through_text(a in some_resources()) {
        prop_assert_eq!(resources(&a.to_string()), a);
    }
}
