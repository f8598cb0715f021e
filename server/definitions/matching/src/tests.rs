use std::sync::Arc;

use model::{AgentId, Attributes, OfferId, Resources, Role, Timestamp};
use serde_json::{Value, json};

use super::*;

const CONFIGURATION: Timestamp = Timestamp::from_millis(1_000);

fn definition(more: Value) -> VersionedRunSpec {
    let mut posted = json!({"id": "/a", "cpus": 1, "mem": 32, "instances": 3,
        "networks": [{"mode": "container/bridge"}],
        "container": {"docker": {"image": "x"}, "portMappings": [{"containerPort": 80}]}});
    posted.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let spec = RunSpec::parse(serde_json::from_value(posted).unwrap()).unwrap();
    VersionedRunSpec::new(spec, CONFIGURATION)
}

fn constrained(constraint: Value) -> VersionedRunSpec {
    definition(json!({"constraints": [constraint]}))
}

fn offer(host: &str, attributes: &str) -> Offer {
    Offer {
        id: OfferId::from("O"),
        agent: AgentId::generate(format_args!("S-{host}")),
        host: host.into(),
        resources: Resources::parse("cpus:2;mem:64;ports:[31000-31001]").unwrap(),
        attributes: Arc::new(Attributes::parse(attributes).unwrap()),
        role: Role::any(),
        unavailability: None,
    }
}

/// Stands for an instance that runs on the agent of `offer`.
fn on(offer: &Offer) -> Offer {
    offer.clone()
}

/// Matches against these instances of the app.
fn place<'a>(
    definition: &VersionedRunSpec,
    offer: &Offer,
    left: &Resources,
    placed: impl Iterator<Item = &'a Offer>,
    entropy: &mut Entropy,
) -> Result<Placement, Vec<RejectReason>> {
    let mut spread = Spread::new(definition);
    placed.for_each(|it| spread.add(definition, &it.host, &it.attributes));
    super::place(definition, offer, left, &spread, entropy)
}

fn fits(definition: &VersionedRunSpec, offer: &Offer, placed: &[Offer]) -> bool {
    let left = &offer.resources;
    place(definition, offer, left, placed.iter(), &mut Entropy::new(1)).is_ok()
}

#[test]
fn a_placement_takes_its_resources_and_a_port_from_the_offer() {
    let offer = offer("h", "");
    let placed = place(
        &definition(json!({})),
        &offer,
        &offer.resources,
        std::iter::empty(),
        &mut Entropy::new(5),
    );
    let placed = placed.unwrap();
    assert_eq!(placed.ports.len(), 1);
    assert_eq!(
        (placed.left.cpus(), placed.left.mem()),
        (Scalar::from_units(1), Scalar::from_units(32))
    );
    assert_eq!(placed.left.ports().len(), 1);
}

/// The host ports that an app with these mappings gets from an offer. 0 means no host port.
fn host_ports(network: Value, mappings: Value, offered: &str) -> Option<Vec<u16>> {
    let container = json!({"docker": {"image": "x"}, "portMappings": mappings});
    let definition = definition(json!({"networks": [network], "container": container}));
    assigned_ports(&definition, offered)
}

fn assigned_ports(definition: &VersionedRunSpec, offered: &str) -> Option<Vec<u16>> {
    let resources = format!("cpus:2;mem:64;ports:[{offered}]");
    let offer = Offer { resources: Resources::parse(&resources).unwrap(), ..offer("h", "") };
    let none: [Offer; 0] = [];
    let assigned =
        place(definition, &offer, &offer.resources, none.iter(), &mut Entropy::new(7)).ok()?;
    let used = offer.resources.ports().checked_sub(&assigned.left.ports()).unwrap();
    assert_eq!(
        ports::as_ranges(&assigned.ports),
        used,
        "the assigned ports are taken from the offer"
    );
    Some(assigned.ports)
}

#[test]
fn every_kind_of_mapping_gets_the_right_host_port_for_any_protocol() {
    let bridge = || json!({"mode": "container/bridge"});
    let named = || json!({"name": "blue"});
    for protocol in ["tcp", "udp", "udp,tcp"] {
        for container_port in [0, 80] {
            let with = |host_port: Value| json!([{"containerPort": container_port, "hostPort": host_port, "protocol": protocol}]);
            for (network, host_port, expected) in [
                (bridge(), json!(null), 31_000),
                (bridge(), json!(0), 31_000),
                (bridge(), json!(31_007), 31_007),
                (named(), json!(null), 0),
                (named(), json!(0), 31_000),
                (named(), json!(31_007), 31_007),
            ] {
                let exact = match expected {
                    // Offer a single port, so that the dynamically chosen port is predictable.
                    31_000 => "31000-31000",
                    _ => "31000-31000,31007-31007",
                };
                let assigned = host_ports(network.clone(), with(host_port.clone()), exact);
                assert_eq!(assigned, Some(vec![expected]), "{network} {host_port}");
                let elsewhere = host_ports(network, with(host_port.clone()), "31001-31001");
                let wanted = match expected {
                    0 => Some(vec![0]),
                    31_007 => None,
                    _ => Some(vec![31_001]),
                };
                assert_eq!(elsewhere, wanted, "{host_port}");
            }
        }
    }
}

#[test]
fn a_container_port_can_be_mapped_separately_for_tcp_and_udp() {
    let rows = |tcp: Value, udp: Value| {
        json!([{"containerPort": 53, "hostPort": tcp, "protocol": "tcp"},
            {"containerPort": 53, "hostPort": udp, "protocol": "udp"}])
    };
    for network in [json!({"mode": "container/bridge"}), json!({"name": "blue"})] {
        let assigned = |tcp, udp, offered| host_ports(network.clone(), rows(tcp, udp), offered);
        // TCP and UDP can share the same port number.
        let both = assigned(json!(31_000), json!(31_000), "31000-31000");
        assert_eq!(both, Some(vec![31_000, 31_000]));
        assert_eq!(
            assigned(json!(31_000), json!(31_001), "31000-31001"),
            Some(vec![31_000, 31_001])
        );
        // A port that one mapping requests explicitly is not assigned to the other mapping.
        assert_eq!(assigned(json!(31_000), json!(0), "31000-31001"), Some(vec![31_000, 31_001]));
        assert_eq!(assigned(json!(0), json!(31_000), "31000-31001"), Some(vec![31_001, 31_000]));
        assert_eq!(assigned(json!(31_000), json!(0), "31000-31000"), None);
    }
}

#[test]
fn host_networking_uses_any_offered_port_unless_require_ports_is_set() {
    let host = |more: Value| {
        let mut posted = json!({"networks": null, "container": {"docker": {"image": "x"}}});
        posted.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        definition(posted)
    };
    let one = |required: bool| {
        host(json!({"portDefinitions": [{"port": 31_005}], "requirePorts": required}))
    };
    assert_eq!(
        assigned_ports(&one(false), "31001-31001"),
        Some(vec![31_001]),
        "the number is only a service port"
    );
    assert_eq!(assigned_ports(&one(true), "31001-31001"), None);
    assert_eq!(assigned_ports(&one(true), "31001-31009"), Some(vec![31_005]));
    assert_eq!(
        assigned_ports(&host(json!({})), "31001-31001"),
        Some(vec![31_001]),
        "the default port"
    );
    assert_eq!(
        assigned_ports(&host(json!({"portDefinitions": []})), "31001-31001"),
        Some(Vec::new())
    );
}

#[test]
fn omitted_mappings_default_to_one_port_and_an_empty_list_to_none() {
    let assigned = |network: Value, mappings| host_ports(network, mappings, "31001-31001");
    let bridge = || json!({"mode": "container/bridge"});
    assert_eq!(assigned(bridge(), Value::Null), Some(vec![31_001]));
    assert_eq!(assigned(bridge(), json!([])), Some(Vec::new()));
    let named = || json!({"name": "blue"});
    assert_eq!(assigned(named(), Value::Null), Some(vec![0]), "no host port");
    assert_eq!(assigned(named(), json!([])), Some(Vec::new()));
}

#[test]
fn all_reject_reasons_are_listed_in_the_order_of_the_reject_summary() {
    let app_definition = definition(json!({"cpus": 3, "mem": 65, "disk": 1,
        "constraints": [["hostname", "LIKE", "other"]]}));
    let offer = offer("h", "");
    let reasons =
        place(&app_definition, &offer, &offer.resources, std::iter::empty(), &mut Entropy::new(1));
    assert_eq!(
        reasons.unwrap_err(),
        [
            RejectReason::UnfulfilledConstraint,
            RejectReason::InsufficientCpus,
            RejectReason::InsufficientMemory,
            RejectReason::InsufficientDisk,
        ]
    );
}

#[test]
fn reserved_resources_are_used_first_and_only_where_they_are_accepted() {
    let resources = Resources::parse("cpus:2;cpus(web):1;mem:64;ports:[31000-31001]").unwrap();
    let offer = Offer { resources, ..offer("h", "") };
    let used = |more: Value| {
        let app_definition = definition(more);
        let placed = place(
            &app_definition,
            &offer,
            &offer.resources,
            std::iter::empty(),
            &mut Entropy::new(1),
        );
        placed.unwrap().used
    };
    assert_eq!(used(json!({"cpus": 1.5})).only(|role| role.is_some()).to_string(), "cpus(web):1");
    let unreserved = used(json!({"cpus": 1.5, "acceptedResourceRoles": ["*"]}));
    assert_eq!(unreserved, unreserved.unreserved());
    let only_reserved =
        Offer { resources: Resources::parse("cpus(web):9").unwrap(), ..offer.clone() };
    let app_definition = definition(json!({"acceptedResourceRoles": ["*"]}));
    let left = &only_reserved.resources;
    let refused =
        place(&app_definition, &only_reserved, left, std::iter::empty(), &mut Entropy::new(1));
    assert_eq!(refused.unwrap_err()[0], RejectReason::UnfulfilledRole);
}

#[test]
fn unique_and_max_per_count_the_instances_of_the_same_value() {
    let (here, there) = (offer("h1", "rack:a"), offer("h2", "rack:a"));
    let placed = [on(&here)];
    assert!(!fits(&constrained(json!(["hostname", "UNIQUE"])), &here, &placed));
    assert!(fits(&constrained(json!(["hostname", "UNIQUE"])), &there, &placed));
    assert!(!fits(&constrained(json!(["rack", "UNIQUE"])), &there, &placed));
    assert!(fits(&constrained(json!(["rack", "MAX_PER", "2"])), &there, &placed));
    assert!(!fits(&constrained(json!(["rack", "MAX_PER", "1"])), &there, &placed));
}

#[test]
fn cluster_places_all_instances_on_one_value() {
    let (a, b) = (offer("h1", "rack:a"), offer("h2", "rack:b"));
    assert!(fits(&constrained(json!(["rack", "CLUSTER", "b"])), &b, &[]));
    assert!(!fits(&constrained(json!(["rack", "CLUSTER", "b"])), &a, &[]));
    let any = constrained(json!(["rack", "CLUSTER"]));
    assert!(fits(&any, &a, &[]) && fits(&any, &a, &[on(&a)]));
    assert!(!fits(&any, &b, &[on(&a)]));
}

#[test]
fn patterns_match_the_whole_value_and_unlike_accepts_agents_without_it() {
    let here = offer("web-1", "level:4;keys:[1-5]");
    assert!(fits(&constrained(json!(["hostname", "LIKE", "web-.*"])), &here, &[]));
    assert!(!fits(&constrained(json!(["hostname", "LIKE", "web"])), &here, &[]));
    assert!(!fits(&constrained(json!(["hostname", "UNLIKE", "web-.*"])), &here, &[]));
    assert!(fits(&constrained(json!(["absent", "UNLIKE", ".*"])), &here, &[]));
    assert!(!fits(&constrained(json!(["absent", "LIKE", ".*"])), &here, &[]));
    assert!(fits(&constrained(json!(["level", "IS", "4.0"])), &here, &[]));
    assert!(!fits(&constrained(json!(["level", "IS", "5"])), &here, &[]));
}

#[test]
fn a_constraint_that_names_hosts_takes_a_machines_name_or_its_address() {
    let here = offer("10.0.0.3", "ekiden.machine:n3");
    for (value, is_meant) in [("n3", true), ("10.0.0.3", true), ("n4", false)] {
        let all = ["LIKE", "IS", "CLUSTER", "UNLIKE"]
            .map(|it| fits(&constrained(json!(["hostname", it, value])), &here, &[]));
        assert_eq!(all, [is_meant, is_meant, is_meant, !is_meant], "{value}");
    }
}

#[test]
fn group_by_spreads_evenly_over_the_groups_given() {
    let racks = ["a", "b", "c"].map(|rack| offer(&format!("h-{rack}"), &format!("rack:{rack}")));
    let three = constrained(json!(["rack", "GROUP_BY", "3"]));
    let placed = [on(&racks[0])];
    assert_eq!(racks.each_ref().map(|rack| fits(&three, rack, &placed)), [false, true, true]);
    let four = definition(json!({"instances": 4, "constraints": [["rack", "GROUP_BY", "3"]]}));
    let all: Vec<Offer> = racks.iter().map(on).collect();
    assert!(
        racks.iter().all(|rack| fits(&four, rack, &all)),
        "any rack may take the fourth instance"
    );
    let mut one_more = all;
    one_more.push(on(&racks[0]));
    assert!(!racks.iter().any(|rack| fits(&four, rack, &one_more)));
    let open = constrained(json!(["rack", "GROUP_BY"]));
    assert!(!fits(&open, &racks[0], &[on(&racks[0]), on(&racks[0]), on(&racks[1])]));
    assert!(fits(&open, &racks[1], &[on(&racks[0]), on(&racks[0]), on(&racks[1])]));
}

/// Whether the values of all placed instances satisfy the constraint.
fn satisfies(operator: &str, number: usize, values: &[String]) -> bool {
    let counts = values.iter().fold(std::collections::BTreeMap::new(), |mut counts, value| {
        *counts.entry(value.as_str()).or_insert(0_usize) += 1;
        counts
    });
    let largest = counts.values().copied().max().unwrap_or(0);
    match operator {
        "UNIQUE" => largest <= 1,
        "MAX_PER" => largest <= number,
        "CLUSTER" => counts.len() <= 1,
        // There must be at most `number` groups, and no group may be much larger than the average.
        "GROUP_BY" => {
            counts.len() <= number
                && largest <= values.len().div_ceil(counts.len().max(1)).max(1) + 1
        }
        _ => unreachable!("no such operator"),
    }
}

proptest::proptest! {
    #[test]
    fn placed_instances_satisfy_their_constraint_for_any_sequence_of_offers(
        operator in proptest::sample::select(vec!["UNIQUE", "MAX_PER", "CLUSTER", "GROUP_BY"]),
        number in 1..5_usize,
        instances in 1..9_u32,
        racks in proptest::collection::vec(0..5_u8, 1..40),
    ) {
        let constraint = match operator {
            "UNIQUE" | "CLUSTER" => json!(["rack", operator]),
            _ => json!(["rack", operator, number.to_string()]),
        };
        let definition = definition(json!({"instances": instances, "constraints": [constraint]}));
        let (mut placed, mut values) = (Vec::new(), Vec::new());
        for rack in racks {
            let offer = offer(&format!("h-{rack}"), &format!("rack:r{rack}"));
            if values.len() < instances as usize && fits(&definition, &offer, &placed) {
                placed.push(on(&offer));
                values.push(format!("r{rack}"));
            }
            proptest::prop_assert!(satisfies(operator, number, &values), "{} {}: {:?}", operator, number, values);
        }
        if operator == "GROUP_BY" && values.len() == instances as usize {
            // All instances have been placed. They must be spread over as many groups as possible, and as evenly as
            // possible: each group that is used must have `share` or `share + 1` instances.
            let of = |group: u8| values.iter().filter(|v| **v == format!("r{group}")).count();
            let counts: Vec<usize> = (0..5).map(of).filter(|count| *count > 0).collect();
            let (smallest, largest) = (counts.iter().min().unwrap(), counts.iter().max().unwrap());
            let share = instances as usize / number;
            proptest::prop_assert_eq!(counts.len(), number.min(values.len()), "{:?}", values);
            proptest::prop_assert!(*smallest >= share && *largest <= share + 1, "{:?}", values);
        }
    }

    #[test]
    fn each_port_mapping_gets_a_distinct_port_from_the_offer(
        wanted in 1..5_u16,
        free in proptest::collection::btree_set(31_000..31_020_u16, 0..8),
        seed in proptest::prelude::any::<u64>(),
    ) {
        let mappings: Vec<Value> = (0..wanted).map(|n| json!({"containerPort": 80 + n})).collect();
        let definition = definition(json!({"container": {"docker": {"image": "x"}, "portMappings": mappings}}));
        let ports: Vec<String> = free.iter().map(|port| format!("{port}-{port}")).collect();
        let text = format!("cpus:2;mem:64;ports:[{}]", ports.join(","));
        let resources = if free.is_empty() { "cpus:2;mem:64".to_owned() } else { text };
        let offer = Offer { resources: Resources::parse(&resources).unwrap(), ..offer("h", "") };
        let none: [Offer; 0] = [];
        let placed =
            place(&definition, &offer, &offer.resources, none.iter(), &mut Entropy::new(seed.into()));
        proptest::prop_assert_eq!(placed.is_ok(), free.len() >= usize::from(wanted));
        if let Ok(placement) = placed {
            let assigned: std::collections::BTreeSet<u16> = placement.ports.iter().copied().collect();
            proptest::prop_assert_eq!(assigned.len(), usize::from(wanted), "no port is assigned twice");
            proptest::prop_assert!(assigned.is_subset(&free));
        }
    }
}
