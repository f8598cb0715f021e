use std::collections::{BTreeMap, BTreeSet};

use model::v1::operations::{reserve, reserved};
use model::{AgentId, Conversion, Scalar};
use proptest::prelude::*;

use super::*;
use crate::allocator::tests::{at, cluster, resources, share};
use crate::{Amounts, Grant};

fn quota(guarantees: &str, limits: &str) -> Quota {
    let amounts = |text: &str| -> Amounts {
        let pairs = text.split(';').filter_map(|it| it.split_once(':'));
        pairs.map(|(name, n)| (name.to_owned(), Scalar::from_units(n.parse().unwrap()))).collect()
    };
    Quota::new(amounts(guarantees), amounts(limits)).unwrap()
}

fn offers(allocator: &mut Allocator, second: u64) -> Vec<String> {
    let grants = allocator.allocate(at(second)).into_iter().filter(|it| it.resources.has("cpus"));
    grants
        .map(|it| format!("{} {} {}", it.share.framework, it.agent, it.resources.cpus()))
        .collect()
}

#[test]
fn a_limit_covers_the_roles_below_and_room_on_one_agent_opens_another() {
    let mut allocator = cluster(&["A", "B", "C"], &["F@web/a", "G@web/b"]);
    allocator.set_quotas([(&"web".into(), &quota("", "cpus:5;mem:1500"))]);
    assert_eq!(offers(&mut allocator, 0), ["F A 4", "G B 1"]);
    allocator.remove_agent(&"A".into());
    assert!(offers(&mut allocator, 0).is_empty(), "reviews keep their distance");
    assert!(allocator.next_expiry().is_some_and(|next| next < at(1)));
    assert_eq!(offers(&mut allocator, 1), ["F C 4"]);
}

#[test]
fn a_guarantee_is_set_aside_while_its_role_wants_nothing() {
    let mut allocator = cluster(&["A", "B"], &["F", "G@db"]);
    allocator.suppress(&"G".into(), &BTreeSet::new());
    allocator.set_quotas([(&"db".into(), &quota("cpus:3", ""))]);
    assert_eq!(offers(&mut allocator, 0), ["F A 4", "F B 1"]);
    allocator.revive(&"G".into(), &BTreeSet::new());
    assert_eq!(offers(&mut allocator, 1), ["G B 3"]);
}

#[test]
fn a_role_comes_first_only_for_agents_that_have_what_it_is_owed() {
    for (owed, expected) in
        [("cpus:8", ["G A 4", "G B 4", "F C 4"]), ("gpus:1", ["F A 4", "G B 4", "F C 4"])]
    {
        let mut allocator = cluster(&["A", "B", "C"], &["F", "G@db"]);
        allocator.set_quotas([(&"db".into(), &quota(owed, ""))]);
        assert_eq!(offers(&mut allocator, 0), expected);
    }
}

#[test]
fn reservations_count_but_are_always_offered_and_a_mount_disk_is_not_cut() {
    let mut allocator = cluster(&[], &["F@db"]);
    allocator.add_agent(
        "A".into(),
        resources("cpus:4;cpus(db):2;mem:64;disk:5;disk[MOUNT:/m]:9;seats:3"),
    );
    allocator.set_quotas([(&"db".into(), &quota("", "cpus:1;mem:0;disk:10;seats:1"))]);
    assert_eq!(allocator.allocate(at(0))[0].resources, resources("cpus(db):2;disk:5;seats:1"));
}

#[test]
fn a_limit_has_no_room_until_all_agents_have_reported() {
    let mut allocator = cluster(&["A"], &["F@db"]);
    allocator.set_quotas([(&"db".into(), &quota("", "cpus:3"))]);
    allocator.set_awaiting_agents(true);
    assert!(offers(&mut allocator, 0).is_empty());
    allocator.add_agent("B".into(), resources("cpus:2"));
    allocator.adopt(&share("F", "db"), &"B".into(), &resources("cpus:2")).unwrap();
    allocator.set_awaiting_agents(false);
    assert_eq!(offers(&mut allocator, 1), ["F A 1"]);
}

#[test]
fn a_framework_that_declines_in_batches_sees_its_room_on_every_agent() {
    let mut allocator = cluster(&["A", "B", "C", "D", "E"], &["F@db"]);
    allocator.set_quotas([(&"db".into(), &quota("", "cpus:1"))]);
    let mut seen = BTreeSet::new();
    for now in (0..10).map(|round| at(2 * round)) {
        for Grant { share, agent, resources } in allocator.allocate(now) {
            allocator
                .take_back(now, &share, &agent, &resources, Some(Duration::from_secs(1)))
                .unwrap();
            seen.extend(resources.has("cpus").then_some(agent));
        }
    }
    assert_eq!(seen.len(), 5);
}

/// The CPUs that each top-level role consumes, and those that are free for any role, worked out from scratch.
fn count(allocator: &Allocator, held: &[Grant]) -> (BTreeMap<String, i64>, i64) {
    let (mut consumed, mut free) =
        (BTreeMap::from(["*", "a", "b"].map(|it| (it.to_owned(), 0))), 0);
    for grant in held {
        *consumed.get_mut(grant.share.role.top()).unwrap() +=
            grant.resources.unreserved().cpus().thousandths();
    }
    for (_, account) in allocator.agents.iter() {
        free +=
            i64::from(account.is_active) * account.ledger.free().unreserved().cpus().thousandths();
        for (role, part) in account.ledger.total().by_reservation() {
            *consumed.get_mut(role.top()).unwrap() += part.cpus().thousandths();
        }
    }
    (consumed, free)
}

fn step(allocator: &mut Allocator, held: &mut Vec<Grant>, kind: u8, n: usize) {
    let agent = AgentId::generate(format_args!("A{}", n % 4));
    match kind {
        0 => {
            held.retain(|it| it.agent != agent);
            allocator.add_agent(agent, resources(["cpus:4", "cpus:3;cpus(a):1", "cpus:1"][n % 3]));
        }
        1 => allocator.set_agent_active(&agent, n > 3),
        2 => allocator.suppress(&["G", "H", "I"][n % 3].into(), &BTreeSet::new()),
        3 => allocator.revive(&["G", "H", "I"][n % 3].into(), &BTreeSet::new()),
        _ if held.is_empty() => {}
        _ => {
            let Grant { share, agent, resources: mut back } = held.swap_remove(n % held.len());
            let conversion =
                Conversion::of(&reserve(reserved(&back.unreserved(), share.role.as_str(), None)));
            if let (4, Ok(conversion)) = (kind, conversion) {
                allocator.convert(&share, &agent, &conversion).unwrap();
                back = conversion.apply(&back).unwrap();
            }
            allocator.take_back(at(0), &share, &agent, &back, None).unwrap();
        }
    }
}

proptest! {
    #[test]
    fn quota_holds_at_every_step_and_withholds_no_more_than_it_must(
        bounds in [(0i64..6, 0i64..4), (0i64..6, 0i64..4)],
        steps in prop::collection::vec((0u8..7, 0usize..12), 1..50),
    ) {
        let mut allocator = cluster(&[], &["F", "G@a", "H@a/x", "I@b"]);
        let roles = ["a", "b"].map(Role::from);
        let quotas = bounds.map(|(least, more)| quota(&format!("cpus:{least}"), &format!("cpus:{}", least + more)));
        allocator.set_quotas(roles.iter().zip(&quotas));
        let spare = |(consumed, free): &(BTreeMap<String, i64>, i64)| {
            free - roles.iter().zip(bounds).map(|(role, it)| (it.0 * 1_000 - consumed[role.as_str()]).max(0)).sum::<i64>()
        };
        let mut held = Vec::new();
        for (second, (kind, n)) in (0..).zip(steps) {
            step(&mut allocator, &mut held, kind, n);
            let before = count(&allocator, &held);
            if allocator.is_due() {
                held.extend(allocator.allocate(at(second)));
            }
            let after = count(&allocator, &held);
            for (role, (least, more)) in roles.iter().zip(bounds) {
                prop_assert!(after.0[role.as_str()] <= before.0[role.as_str()].max((least + more) * 1_000));
            }
            // `F` has no limit, and takes all that can be spared.
            prop_assert_eq!(spare(&after), spare(&before).min(0));
            let is_waiting = !allocator.is_suppressed(&share("I", "b")) && after.0["b"] < bounds[1].0 * 1_000;
            prop_assert!(!is_waiting || after.1 == 0);
        }
    }
}
