use proptest::prelude::*;

use super::*;
use crate::quantities::{DominantShare, Quantities};

pub(super) fn resources(text: &str) -> Resources {
    Resources::parse(text).unwrap()
}

pub(super) fn at(seconds: u64) -> Instant {
    Instant::from_secs(seconds)
}

pub(super) fn share(framework: &str, role: &str) -> Share {
    Share { framework: framework.parse().unwrap(), role: role.into() }
}

/// Builds a cluster whose agents have 4 CPUs and 1,000 MiB each. All frameworks are active. A framework written as
/// `name@role` has that role; the others have the role `*`.
pub(super) fn cluster(agents: &[&str], frameworks: &[&str]) -> Allocator {
    let mut allocator = Allocator::new(Settings::default());
    for agent in agents {
        allocator.add_agent((*agent).parse().unwrap(), resources("cpus:4;mem:1000;ports:[1-100]"));
    }
    for framework in frameworks {
        let (name, role) = framework.split_once('@').unwrap_or((framework, "*"));
        allocator.set_framework(
            name.parse().unwrap(),
            [Role::from(role)],
            &BTreeSet::new(),
            Abilities::default(),
        );
        allocator.set_framework_active(&name.parse().unwrap(), true);
    }
    allocator
}

fn recipients(grants: &[Grant]) -> Vec<(&str, &str)> {
    grants.iter().map(|g| (g.share.framework.as_str(), g.agent.as_str())).collect()
}

#[test]
fn one_grant_holds_all_free_resources_of_an_agent() {
    let mut allocator = cluster(&["A"], &["F"]);
    let grants = allocator.allocate(at(0));
    assert_eq!(recipients(&grants), [("F", "A")]);
    assert_eq!(grants[0].resources, resources("cpus:4;mem:1000;ports:[1-100]"));
    assert!(allocator.ledger(&"A".into()).unwrap().free().is_empty());
    assert!(!allocator.is_due() && allocator.allocate(at(1)).is_empty());
}

#[test]
fn a_declined_agent_is_offered_again_when_the_filter_expires() {
    let mut allocator = cluster(&["A"], &["F"]);
    let grant = allocator.allocate(at(0)).remove(0);
    let refuse = Some(Duration::from_secs(5));
    allocator.take_back(at(1), &grant.share, &grant.agent, &grant.resources, refuse).unwrap();
    allocator.answered(&grant.share);
    assert!(allocator.allocate(at(2)).is_empty());
    assert_eq!(allocator.next_expiry(), Some(at(6)));
    assert_eq!(allocator.allocate(at(6)).len(), 1);
    assert_eq!(allocator.next_expiry(), None);
}

#[test]
fn declined_resources_go_to_another_framework() {
    let mut allocator = cluster(&["A"], &["F", "G"]);
    let grant = allocator.allocate(at(0)).remove(0);
    let refuse = Some(Duration::from_secs(5));
    allocator.take_back(at(1), &grant.share, &grant.agent, &grant.resources, refuse).unwrap();
    assert_eq!(recipients(&allocator.allocate(at(1))), [("G", "A")]);
}

#[test]
fn a_filter_does_not_block_a_larger_offer() {
    let mut allocator = cluster(&["A"], &["F"]);
    let grant = allocator.allocate(at(0)).remove(0);
    let task = resources("cpus:3");
    let rest = grant.resources.checked_sub(&task).unwrap();
    allocator
        .take_back(at(1), &grant.share, &grant.agent, &rest, Some(Duration::from_secs(5)))
        .unwrap();
    assert!(allocator.allocate(at(2)).is_empty());
    allocator.take_back(at(2), &grant.share, &grant.agent, &task, None).unwrap();
    assert_eq!(
        allocator.allocate(at(2)).len(),
        1,
        "after the task ended, there is more than was refused"
    );
}

#[test]
fn reviving_clears_filters_and_suppression() {
    let mut allocator = cluster(&["A"], &["F"]);
    let grant = allocator.allocate(at(0)).remove(0);
    let refuse = Some(Duration::from_secs(500));
    allocator.take_back(at(1), &grant.share, &grant.agent, &grant.resources, refuse).unwrap();
    allocator.suppress(&"F".into(), &BTreeSet::new());
    assert!(allocator.is_suppressed(&grant.share));
    assert!(allocator.allocate(at(2)).is_empty());
    allocator.revive(&"F".into(), &BTreeSet::new());
    assert_eq!(allocator.active_filters(&grant.share), 0);
    assert_eq!(allocator.allocate(at(2)).len(), 1);
}

#[test]
fn suppressing_one_role_does_not_affect_another() {
    let mut allocator = cluster(&["A"], &[]);
    let roles = [Role::from("a"), Role::from("b")];
    allocator.set_framework("F".into(), roles, &BTreeSet::new(), Abilities::default());
    allocator.set_framework_active(&"F".into(), true);
    allocator.suppress(&"F".into(), &BTreeSet::from(["a".into()]));
    let grants = allocator.allocate(at(0));
    assert_eq!(grants[0].share, share("F", "b"));
}

#[test]
fn resources_below_the_minimum_are_not_offered() {
    let mut allocator = cluster(&[], &["F"]);
    allocator.add_agent("A".into(), resources("cpus:0.009;mem:31;ports:[1-9]"));
    assert!(allocator.allocate(at(0)).is_empty());
    allocator.update_agent(&"A".into(), resources("cpus:0.01"));
    assert_eq!(allocator.allocate(at(0)).len(), 1);
}

#[test]
fn inactive_agents_and_frameworks_get_nothing() {
    let mut allocator = cluster(&["A", "B"], &["F"]);
    allocator.set_agent_active(&"A".into(), false);
    assert_eq!(recipients(&allocator.allocate(at(0))), [("F", "B")]);
    allocator.set_framework_active(&"F".into(), false);
    allocator.set_agent_active(&"A".into(), true);
    assert!(allocator.allocate(at(0)).is_empty());
    allocator.set_framework_active(&"F".into(), true);
    assert_eq!(recipients(&allocator.allocate(at(0))), [("F", "A")]);
}

#[test]
fn gpu_agents_are_offered_only_to_gpu_frameworks() {
    let mut allocator = cluster(&[], &["F"]);
    allocator.add_agent("A".into(), resources("cpus:4;gpus:1"));
    assert!(allocator.allocate(at(0)).is_empty());
    allocator.set_framework(
        "G".into(),
        [Role::any()],
        &BTreeSet::new(),
        Abilities { gpus: true, ..Abilities::default() },
    );
    allocator.set_framework_active(&"G".into(), true);
    assert_eq!(recipients(&allocator.allocate(at(0))), [("G", "A")]);
}

#[test]
fn a_batch_holds_64_agents_and_each_answer_makes_room_for_another() {
    let ids: Vec<_> = (0..100).map(|n| format!("A{n:03}")).collect();
    let mut allocator = cluster(&ids.iter().map(String::as_str).collect::<Vec<_>>(), &["F"]);
    let first = allocator.allocate(at(0));
    assert_eq!(first.len(), 64);
    let slot = allocator.by_share[&first[0].share];
    assert_eq!(
        allocator.demand(slot).unwrap().seen,
        64,
        "agents that were already tried are not tried again"
    );
    for grant in &first[..10] {
        allocator.answered(&grant.share);
    }
    assert!(allocator.is_due());
    let next = allocator.allocate(at(0));
    assert_eq!(next.len(), 10);
    assert_eq!(
        next[0].agent,
        AgentId::from("A064"),
        "the next batch continues where the last one stopped"
    );
}

#[test]
fn the_next_batch_starts_after_the_interval_even_without_answers() {
    let ids: Vec<_> = (0..200).map(|n| format!("A{n:03}")).collect();
    let mut allocator = cluster(&ids.iter().map(String::as_str).collect::<Vec<_>>(), &["F"]);
    let first = allocator.allocate(at(0));
    assert_eq!((first.len(), allocator.next_expiry()), (64, Some(at(1))));
    allocator.answered(&first[0].share);
    assert_eq!(allocator.allocate(at(0)).len(), 1, "each answer allows one more grant");
    for (second, count) in [(1, 64), (2, 64), (3, 7)] {
        assert_eq!(allocator.allocate(at(second)).len(), count);
        assert!(allocator.allocate(at(second)).is_empty());
    }
    assert_eq!(
        allocator.next_expiry(),
        None,
        "no batch is pending once the whole cluster is granted"
    );
}

#[test]
fn reserved_resources_go_only_to_their_role_and_its_sub_roles() {
    let mut allocator = cluster(&[], &["F", "G@web/front"]);
    allocator.add_agent("A".into(), resources("cpus:4;cpus(web):2;mem(db):64"));
    let grants = allocator.allocate(at(0));
    assert_eq!(recipients(&grants), [("F", "A"), ("G", "A")]);
    assert_eq!(grants[0].resources, resources("cpus:4"));
    assert_eq!(grants[1].resources, resources("cpus(web):2"));
    assert_eq!(*allocator.ledger(&"A".into()).unwrap().free(), resources("mem(db):64"));
    decline(&mut allocator, &grants[0], 500);
    let grants = allocator.allocate(at(0));
    assert_eq!(grants[0].resources, resources("cpus:4"), "G gets the resources that F refused");
    allocator.set_framework("D".into(), [Role::from("db")], &BTreeSet::new(), Abilities::default());
    allocator.set_framework_active(&"D".into(), true);
    assert_eq!(allocator.allocate(at(0))[0].resources, resources("mem(db):64"));
}

#[test]
fn an_ineligible_agent_goes_to_another_framework() {
    let mut allocator = cluster(&["A", "B"], &["F", "G"]);
    let grants = allocator.allocate_where(at(0), |share, agent| {
        share.framework.as_str() != "F" || agent.as_str() == "B"
    });
    assert_eq!(recipients(&grants), [("G", "A"), ("F", "B")]);
}

#[test]
fn a_role_with_sub_roles_competes_with_them() {
    let mut allocator = cluster(&["A", "B", "C", "D"], &["F@web", "G@web/eu", "H@batch"]);
    let grants = allocator.allocate(at(0));
    let count = |who: &str| grants.iter().filter(|g| g.share.framework.as_str() == who).count();
    assert_eq!((count("F"), count("G"), count("H")), (1, 1, 2));
}

#[test]
fn grants_are_proportional_to_role_weights() {
    let ids: Vec<_> = (0..12).map(|n| format!("A{n:02}")).collect();
    let ids: Vec<_> = ids.iter().map(String::as_str).collect();
    let mut allocator = cluster(&ids, &["F@a", "G@b"]);
    allocator.set_weight("a".into(), Weight::from_f64(3.0).unwrap());
    let grants = allocator.allocate(at(0));
    assert_eq!(grants.iter().filter(|g| g.share.role.as_str() == "a").count(), 9);
}

#[test]
fn resources_of_existing_tasks_are_not_offered() {
    let mut allocator = cluster(&["A"], &["F"]);
    allocator.adopt(&share("F", "*"), &"A".into(), &resources("cpus:1;ports:[7-7]")).unwrap();
    let grants = allocator.allocate(at(0));
    assert_eq!(grants[0].resources, resources("cpus:3;mem:1000;ports:[1-6,8-100]"));
}

/// Declines a grant for `seconds`.
fn decline(allocator: &mut Allocator, grant: &Grant, seconds: u64) {
    let refuse = Some(Duration::from_secs(seconds));
    allocator.take_back(at(0), &grant.share, &grant.agent, &grant.resources, refuse).unwrap();
    allocator.answered(&grant.share);
}

#[test]
fn an_initially_suppressed_role_gets_no_offers() {
    let mut allocator = cluster(&["A"], &[]);
    let suppressed = BTreeSet::from([Role::from("a")]);
    allocator.set_framework(
        "F".into(),
        ["a".into(), "b".into()],
        &suppressed,
        Abilities::default(),
    );
    allocator.set_framework_active(&"F".into(), true);
    assert_eq!(allocator.allocate(at(0))[0].share, share("F", "b"));
    assert!(allocator.is_suppressed(&share("F", "a")));
}

#[test]
fn reviving_one_role_keeps_the_suppression_and_filters_of_other_roles() {
    let mut allocator = cluster(&["A", "B"], &[]);
    allocator.set_framework(
        "F".into(),
        ["a".into(), "b".into()],
        &BTreeSet::new(),
        Abilities::default(),
    );
    allocator.set_framework_active(&"F".into(), true);
    for grant in allocator.allocate(at(0)) {
        decline(&mut allocator, &grant, 500);
    }
    allocator.suppress(&"F".into(), &BTreeSet::new());
    allocator.revive(&"F".into(), &BTreeSet::from(["a".into()]));
    assert!(!allocator.is_suppressed(&share("F", "a")));
    assert!(allocator.is_suppressed(&share("F", "b")));
    assert_eq!(allocator.active_filters(&share("F", "b")), 1);
    let grants = allocator.allocate(at(0));
    assert!(grants.len() == 2 && grants.iter().all(|grant| grant.share.role.as_str() == "a"));
}

#[test]
fn a_framework_that_adds_the_gpu_capability_gets_gpu_agents() {
    let mut allocator = cluster(&[], &["F"]);
    allocator.add_agent("A".into(), resources("cpus:4;gpus:1"));
    assert!(allocator.allocate(at(0)).is_empty());
    allocator.set_framework(
        "F".into(),
        [Role::any()],
        &BTreeSet::new(),
        Abilities { gpus: true, ..Abilities::default() },
    );
    assert_eq!(recipients(&allocator.allocate(at(0))), [("F", "A")]);
}

#[test]
fn resources_held_in_a_dropped_role_stay_allocated_until_released() {
    let mut allocator = cluster(&["A"], &["F@a", "G@b"]);
    let grant = allocator.allocate(at(0)).remove(0);
    allocator.set_framework("F".into(), [Role::from("c")], &BTreeSet::new(), Abilities::default());
    allocator.add_agent("B".into(), resources("cpus:4;mem:1000"));
    allocator.add_agent("C".into(), resources("cpus:4;mem:1000"));
    let grants = allocator.allocate(at(0));
    assert_eq!(recipients(&grants), [("G", "B"), ("F", "C")], "F holds nothing in its new role");
    allocator.take_back(at(0), &grant.share, &grant.agent, &grant.resources, None).unwrap();
    assert!(!allocator.by_share.contains_key(&share("F", "a")), "the share is removed");
    assert_eq!(allocator.allocate(at(0))[0].agent, grant.agent);
}

#[test]
fn filters_are_dropped_with_their_framework_role_or_agent() {
    let declined = || {
        let mut allocator = cluster(&["A"], &["F"]);
        let grant = allocator.allocate(at(0)).remove(0);
        decline(&mut allocator, &grant, 500);
        assert_eq!(allocator.active_filters(&grant.share), 1);
        allocator
    };
    let changes: [fn(&mut Allocator); 5] = [
        |allocator| allocator.remove_framework(&"F".into()),
        |allocator| {
            allocator.set_framework(
                "F".into(),
                [Role::from("b")],
                &BTreeSet::new(),
                Abilities::default(),
            );
        },
        |allocator| allocator.set_framework_active(&"F".into(), false),
        |allocator| allocator.remove_agent(&"A".into()),
        |allocator| allocator.update_agent(&"A".into(), resources("cpus:4;mem:1000")),
    ];
    for change in changes {
        let mut allocator = declined();
        change(&mut allocator);
        assert_eq!(allocator.next_expiry(), None);
        assert_eq!(allocator.active_filters(&share("F", "*")), 0);
    }
}

#[test]
fn a_failed_release_leaves_no_filter() {
    let mut allocator = cluster(&["A"], &["F"]);
    let refuse = Some(Duration::from_secs(5));
    for (framework, agent) in [("F", "A"), ("G", "A"), ("F", "B")] {
        let share = share(framework, "*");
        allocator
            .take_back(at(0), &share, &agent.into(), &resources("cpus:1"), refuse)
            .unwrap_err();
    }
    assert_eq!(allocator.next_expiry(), None);
    allocator.adopt(&share("F", "*"), &"B".into(), &resources("cpus:1")).unwrap_err();
    assert_eq!(
        *allocator.ledger(&"A".into()).unwrap().free(),
        resources("cpus:4;mem:1000;ports:[1-100]")
    );
}

#[test]
fn holding_a_port_twice_fails_without_side_effects() {
    let mut allocator = cluster(&["A"], &[]);
    let tasks = share("F", "*");
    allocator.adopt(&tasks, &"A".into(), &resources("cpus:1;ports:[7-7]")).unwrap();
    allocator.adopt(&tasks, &"A".into(), &resources("cpus:1;ports:[6-8]")).unwrap_err();
    allocator.end(&tasks, &"A".into(), &resources("cpus:1;ports:[7-7]")).unwrap();
    assert_eq!(
        *allocator.ledger(&"A".into()).unwrap().free(),
        resources("cpus:4;mem:1000;ports:[1-100]")
    );
    assert!(
        allocator.by_share.is_empty(),
        "a share that holds nothing and belongs to no framework is removed"
    );
}

#[test]
fn a_revived_framework_gets_declined_agents_and_competes_for_new_ones() {
    let mut allocator = cluster(&["A", "B"], &["F", "G"]);
    for _ in 0..2 {
        for grant in allocator.allocate(at(0)) {
            decline(&mut allocator, &grant, 500); // Each framework refuses each agent.
        }
    }
    assert!(allocator.allocate(at(0)).is_empty());
    allocator.adopt(&share("F", "*"), &"A".into(), &resources("cpus:1")).unwrap();
    allocator.revive(&"F".into(), &BTreeSet::new());
    allocator.add_agent("C".into(), resources("cpus:4;mem:1000"));
    let grants = allocator.allocate(at(0));
    assert_eq!(recipients(&grants), [("F", "A"), ("F", "B"), ("G", "C")]);
}

#[test]
fn an_agent_event_reconsiders_only_that_agent() {
    let ids: Vec<_> = (0..500).map(|n| format!("A{n:03}")).collect();
    let mut allocator = cluster(&ids.iter().map(String::as_str).collect::<Vec<_>>(), &["F"]);
    for _ in 0..8 {
        for grant in allocator.allocate(at(0)) {
            decline(&mut allocator, &grant, 500);
        }
    }
    assert_eq!(allocator.active_filters(&share("F", "*")), 500, "F refuses every agent");
    assert!(allocator.allocate(at(0)).is_empty());
    let level = allocator.level;
    allocator.set_agent_active(&"A007".into(), false);
    allocator.set_agent_active(&"A007".into(), true);
    assert!(allocator.allocate(at(0)).is_empty());
    assert_eq!(allocator.level, level + 1, "only one position in the queue was tried");
}

#[test]
fn the_longest_waiting_agent_is_offered_first() {
    let mut allocator = cluster(&["A", "B", "C"], &["F"]);
    allocator.suppress(&"F".into(), &BTreeSet::new());
    allocator.set_agent_active(&"A".into(), false);
    allocator.set_agent_active(&"A".into(), true);
    allocator.revive(&"F".into(), &BTreeSet::new());
    assert_eq!(recipients(&allocator.allocate(at(0))), [("F", "B"), ("F", "C"), ("F", "A")]);
}

#[test]
fn frameworks_compete_for_queued_agents_once_their_batches_have_room() {
    let mut allocator = Allocator::new(Settings { batch: 1, ..Settings::default() });
    for framework in ["F", "G"] {
        allocator.set_framework(
            framework.into(),
            [Role::any()],
            &BTreeSet::new(),
            Abilities::default(),
        );
        allocator.set_framework_active(&framework.into(), true);
    }
    for (agent, cpus) in [("A", 8), ("B", 1), ("C", 4), ("D", 4)] {
        allocator.add_agent(agent.into(), resources(&format!("cpus:{cpus}")));
    }
    let grants = allocator.allocate(at(0));
    assert_eq!(recipients(&grants), [("F", "A"), ("G", "B")]);
    allocator.answered(&share("F", "*"));
    allocator.answered(&share("G", "*"));
    assert_eq!(recipients(&allocator.allocate(at(0))), [("G", "C"), ("F", "D")], "G holds less");
}

#[test]
fn answers_while_a_framework_is_inactive_do_not_enlarge_its_next_batch() {
    let ids: Vec<_> = (0..130).map(|n| format!("A{n:03}")).collect();
    let mut allocator = cluster(&ids.iter().map(String::as_str).collect::<Vec<_>>(), &["F"]);
    let grants = allocator.allocate(at(0));
    allocator.set_framework_active(&"F".into(), false);
    for grant in &grants {
        allocator.answered(&grant.share);
    }
    allocator.set_framework_active(&"F".into(), true);
    assert_eq!(allocator.allocate(at(0)).len(), 64);
    assert!(allocator.allocate(at(0)).is_empty());
}

#[test]
fn a_weight_change_applies_to_later_cycles() {
    let ids: Vec<_> = (0..12).map(|n| format!("A{n:02}")).collect();
    let mut allocator = cluster(&[], &["F@a", "G@b"]);
    for id in &ids {
        allocator.add_agent(id.parse().unwrap(), resources("cpus:1"));
    }
    let count_for_a =
        |grants: &[Grant]| grants.iter().filter(|g| g.share.role.as_str() == "a").count();
    let grants = allocator.allocate(at(0));
    assert_eq!(count_for_a(&grants), 6);
    allocator.set_weight("a".into(), Weight::from_f64(2.0).unwrap());
    for grant in &grants {
        allocator.take_back(at(0), &grant.share, &grant.agent, &grant.resources, None).unwrap();
        allocator.answered(&grant.share);
    }
    assert_eq!(count_for_a(&allocator.allocate(at(0))), 8);
}

#[test]
fn no_cycle_is_due_when_nothing_can_be_granted() {
    let mut allocator = cluster(&["A"], &["F"]);
    let grant = allocator.allocate(at(0)).remove(0);
    assert!(!allocator.is_due());
    allocator.answered(&grant.share);
    allocator.suppress(&"F".into(), &BTreeSet::new());
    allocator.revive(&"F".into(), &BTreeSet::new());
    assert!(!allocator.is_due(), "the only agent is already granted");
    allocator.take_back(at(0), &grant.share, &grant.agent, &grant.resources, None).unwrap();
    assert!(allocator.is_due());
}

#[derive(Debug, Clone)]
enum Step {
    AddAgent(u8, u32),
    RemoveAgent(u8),
    UpdateAgent(u8, u32),
    AgentActive(u8, bool),
    AddFramework(u8, u8),
    FrameworkActive(u8, bool),
    RemoveFramework(u8),
    Suppress(u8),
    Revive(u8),
    /// Answers an outstanding grant by using part of it and declining the rest. The fields are the grant's index, the
    /// amount to use in thousandths of a CPU, and the number of seconds for which the rest is declined.
    Answer(usize, u32, u64),
    Finish(usize),
    Allocate(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        (0u8..5, 1u32..5).prop_map(|(agent, cpus)| Step::AddAgent(agent, cpus)),
        (0u8..5).prop_map(Step::RemoveAgent),
        (0u8..5, 1u32..5).prop_map(|(agent, more)| Step::UpdateAgent(agent, more)),
        (0u8..5, any::<bool>()).prop_map(|(agent, on)| Step::AgentActive(agent, on)),
        (0u8..4, 0u8..4).prop_map(|(framework, role)| Step::AddFramework(framework, role)),
        (0u8..4, any::<bool>()).prop_map(|(framework, on)| Step::FrameworkActive(framework, on)),
        (0u8..4).prop_map(Step::RemoveFramework),
        (0u8..4).prop_map(Step::Suppress),
        (0u8..4).prop_map(Step::Revive),
        (any::<usize>(), 0u32..1_500, 0u64..9)
            .prop_map(|(n, used, wait)| Step::Answer(n, used, wait)),
        any::<usize>().prop_map(Step::Finish),
        (0u64..4).prop_map(Step::Allocate),
        (0u64..4).prop_map(Step::Allocate),
    ];
    prop::collection::vec(step, 0..60)
}

/// Runs steps against an allocator and tracks the expected totals, grants and tasks.
struct Harness {
    allocator: Allocator,
    /// Whether the agents have resources reserved for the roles `a` and `a/b`.
    has_reservations: bool,
    now: u64,
    totals: BTreeMap<AgentId, Resources>,
    open: Vec<Grant>,
    used: Vec<Grant>,
}

impl Harness {
    fn new() -> Self {
        let settings = Settings { batch: 3, ..Settings::default() };
        Self {
            allocator: Allocator::new(settings),
            has_reservations: false,
            now: 0,
            totals: BTreeMap::new(),
            open: Vec::new(),
            used: Vec::new(),
        }
    }

    fn with_reservations() -> Self {
        Self { has_reservations: true, ..Self::new() }
    }

    fn forget(&mut self, agent: &AgentId) {
        self.totals.remove(agent);
        for grant in self.open.extract_if(.., |grant| grant.agent == *agent) {
            self.allocator.answered(&grant.share);
        }
        self.used.retain(|grant| grant.agent != *agent);
    }

    fn step(&mut self, step: Step) {
        let agent = |n: u8| AgentId::generate(format_args!("A{n}"));
        let framework = |n: u8| FrameworkId::generate(format_args!("F{n}"));
        match step {
            Step::AddAgent(n, cpus) => {
                let mut total = format!("cpus:{cpus};mem:{}", cpus * 100);
                if self.has_reservations {
                    total += ["", ";cpus(a):2", ";cpus(a/b):1;mem(a):50", ";mem(c):9"]
                        [usize::from(n) % 4];
                }
                let total = resources(&total);
                self.forget(&agent(n));
                self.allocator.add_agent(agent(n), total.clone());
                self.totals.insert(agent(n), total);
            }
            Step::RemoveAgent(n) => {
                self.forget(&agent(n));
                self.allocator.remove_agent(&agent(n));
            }
            Step::UpdateAgent(n, more) => {
                if let Some(total) = self.totals.get_mut(&agent(n)) {
                    *total = total.checked_add(&resources(&format!("cpus:{more}"))).unwrap();
                    self.allocator.update_agent(&agent(n), total.clone());
                }
            }
            Step::AgentActive(n, on) => self.allocator.set_agent_active(&agent(n), on),
            Step::AddFramework(n, role) => {
                let role = Role::from(["*", "a", "a/b", "c"][usize::from(role)]);
                if !self.open.iter().any(|grant| grant.share.framework == framework(n)) {
                    self.allocator.set_framework(
                        framework(n),
                        [role],
                        &BTreeSet::new(),
                        Abilities::default(),
                    );
                }
            }
            Step::FrameworkActive(n, on) => {
                if !on {
                    let gone = |grant: &mut Grant| grant.share.framework == framework(n);
                    for grant in self.open.extract_if(.., gone).collect::<Vec<_>>() {
                        self.give_back(&grant, &grant.resources.clone(), None);
                    }
                }
                self.allocator.set_framework_active(&framework(n), on);
            }
            Step::RemoveFramework(n) => {
                self.allocator.set_framework_active(&framework(n), false);
                let gone = |grant: &mut Grant| grant.share.framework == framework(n);
                let grants: Vec<_> = self.open.extract_if(.., gone).collect();
                let used: Vec<_> = self.used.extract_if(.., gone).collect();
                for grant in grants.iter().chain(&used) {
                    self.give_back(grant, &grant.resources.clone(), None);
                }
                self.allocator.remove_framework(&framework(n));
            }
            Step::Suppress(n) => self.allocator.suppress(&framework(n), &BTreeSet::new()),
            Step::Revive(n) => self.allocator.revive(&framework(n), &BTreeSet::new()),
            Step::Answer(n, used, wait) => self.answer(n, used, wait),
            Step::Finish(n) => {
                if !self.used.is_empty() {
                    let grant = self.used.swap_remove(n % self.used.len());
                    self.give_back(&grant, &grant.resources.clone(), None);
                }
            }
            Step::Allocate(wait) => {
                self.now += wait;
                let grants = self.allocator.allocate(at(self.now));
                self.open.extend(grants);
            }
        }
    }

    fn give_back(&mut self, grant: &Grant, resources: &Resources, refuse: Option<Duration>) {
        assert!(
            self.allocator
                .take_back(at(self.now), &grant.share, &grant.agent, resources, refuse)
                .is_ok(),
            "{grant:?} must be held"
        );
    }

    fn answer(&mut self, n: usize, used: u32, wait: u64) {
        if self.open.is_empty() {
            return;
        }
        let grant = self.open.swap_remove(n % self.open.len());
        let task = resources(&format!("cpus:{}", f64::from(used) / 1_000.0));
        let rest = match grant.resources.pick(&task) {
            Some(task) => {
                let rest = grant.resources.checked_sub(&task).unwrap();
                self.used.push(Grant { resources: task, ..grant.clone() });
                rest
            }
            None => grant.resources.clone(),
        };
        self.give_back(&grant, &rest, Some(Duration::from_secs(wait)));
        self.allocator.answered(&grant.share);
    }

    /// Finds a grant that the allocator should have made but did not. Returns an agent with free resources, and a share
    /// that is eligible for them and is still below its limit of outstanding grants.
    fn missed_grant(&self) -> Option<(AgentId, Share)> {
        let allocator = &self.allocator;
        for (agent, account) in allocator.agents.iter() {
            if !account.is_active {
                continue;
            }
            for (share, holder) in allocator.holders.iter() {
                let Some(demand) = &holder.demand else { continue };
                let wants = demand.is_active && !demand.is_suppressed && demand.open < 3;
                let (agent, share) = (AgentSlot(agent), ShareSlot(share));
                let offered = account.ledger.free().allocatable_to(&holder.share.role);
                if wants
                    && allocator.settings.minimum.is_met_by(&offered)
                    && !allocator.filters.withholds(at(self.now), share, agent, &offered)
                {
                    return Some((account.id.clone(), holder.share.clone()));
                }
            }
        }
        None
    }

    fn held(&self, agent: &AgentId) -> Resources {
        let all = self.open.iter().chain(&self.used).filter(|grant| grant.agent == *agent);
        all.fold(Resources::new(), |sum, grant| sum.checked_add(&grant.resources).unwrap())
    }
}

/// The path from the top branch down to the share itself.
fn path(share: &Share) -> Vec<String> {
    let role = share.role.as_str();
    let parts: Vec<_> = role.split('/').collect();
    let mut path: Vec<_> = (1..=parts.len()).map(|n| parts[..n].join("/")).collect();
    path.extend([format!("{role}/."), format!("{role}/.{}", share.framework)]);
    path
}

proptest! {
    #[test]
    fn held_and_free_always_add_up_to_the_total(steps in steps()) {
        let mut harness = Harness::with_reservations();
        for step in steps {
            harness.step(step.clone());
            for (agent, total) in &harness.totals {
                let free = harness.allocator.ledger(agent).unwrap().free();
                prop_assert_eq!(&harness.held(agent).checked_add(free).unwrap(), total, "{:?}", step);
            }
        }
    }

    #[test]
    fn a_cycle_misses_no_possible_grant(steps in steps()) {
        let mut harness = Harness::with_reservations();
        for step in steps {
            harness.step(step);
            harness.step(Step::Allocate(0));
            prop_assert_eq!(harness.missed_grant(), None);
        }
    }

    /// When every framework competes for every agent, each grant goes to the role or framework that has the lowest
    /// dominant share. The dominant share includes both the resources already held and earlier grants in the same
    /// round.
    #[test]
    fn each_grant_goes_to_the_lowest_dominant_share(steps in steps()) {
        let mut harness = Harness::new();
        for step in steps {
            harness.step(step);
        }
        for n in 0..4 {
            harness.step(Step::Revive(n));
        }
        let mut held: BTreeMap<Share, Quantities> = BTreeMap::new();
        for (_, account) in harness.allocator.agents.iter() {
            for (share, resources) in account.holdings() {
                let share = harness.allocator.holders.get(share.0).unwrap().share.clone();
                held.entry(share).or_default().add(&resources.quantities());
            }
        }
        let total = *harness.allocator.tree.total();
        let mut slots: BTreeMap<Share, usize> = BTreeMap::new();
        for (_, holder) in harness.allocator.holders.iter() {
            if let Some(demand) = holder.demand.as_ref().filter(|i| i.is_active) {
                slots.insert(holder.share.clone(), 3 - demand.open.min(3));
            }
        }
        let before = harness.open.len();
        harness.step(Step::Allocate(0));
        for grant in &harness.open[before..] {
            for (rival, _) in slots.iter().filter(|(rival, slots)| **slots > 0 && **rival != grant.share) {
                let (mine, other) = (path(&grant.share), path(rival));
                let fork = mine.iter().zip(&other).find(|(a, b)| a != b).unwrap();
                let below = |branch: &String| {
                    let mut sum = Quantities::default();
                    let shares = held.iter().filter(|(share, _)| path(share).contains(branch));
                    shares.for_each(|(_, held)| sum.add(held));
                    DominantShare::new(&sum, &total, 1_000)
                };
                prop_assert!(below(fork.0) <= below(fork.1), "{:?} before {rival:?}", grant.share);
            }
            *slots.get_mut(&grant.share).unwrap() -= 1;
            held.entry(grant.share.clone()).or_default().add(&Quantities::from(&grant.resources));
        }
    }

    /// If identical frameworks always return all the resources that they are offered, they get the same number of
    /// offers.
    #[test]
    fn equal_frameworks_are_served_equally_often(agents in 1usize..6, frameworks in 1usize..6, rounds in 1usize..20) {
        let agents: Vec<_> = (0..agents).map(|n| format!("A{n}")).collect();
        let frameworks: Vec<_> = (0..frameworks).map(|n| format!("F{n}")).collect();
        let text = |all: &[String]| all.iter().map(|id| id.clone().leak() as &str).collect::<Vec<_>>();
        let mut allocator = cluster(&text(&agents), &text(&frameworks));
        let mut served: BTreeMap<String, usize> = frameworks.iter().map(|f| (f.clone(), 0)).collect();
        for _ in 0..rounds {
            let grants = allocator.allocate(at(0));
            prop_assert_eq!(grants.len(), agents.len());
            for grant in grants {
                *served.get_mut(grant.share.framework.as_str()).unwrap() += 1;
                allocator.take_back(at(0), &grant.share, &grant.agent, &grant.resources, None).unwrap();
                allocator.answered(&grant.share);
            }
        }
        let (min, max) = (served.values().min().unwrap(), served.values().max().unwrap());
        prop_assert!(max - min <= 1, "{served:?}");
    }

    #[test]
    fn a_cycle_is_due_whenever_it_would_grant_something(steps in steps()) {
        let mut harness = Harness::with_reservations();
        for step in steps {
            harness.step(step.clone());
            let next_expiry = harness.allocator.next_expiry().is_some_and(|end| end <= at(harness.now));
            if !harness.allocator.is_due() && !next_expiry {
                let before = harness.open.len();
                harness.step(Step::Allocate(0));
                prop_assert_eq!(harness.open.len(), before, "{:?}", step);
            }
        }
    }

    /// The allocator's indices, queue positions and counters match a full recalculation.
    #[test]
    fn indices_match_a_full_recalculation(steps in steps()) {
        let mut harness = Harness::with_reservations();
        for step in steps {
            harness.step(step);
            let allocator = &harness.allocator;
            for (position, agent) in &allocator.queue {
                prop_assert_eq!(allocator.agents.get(agent.0).unwrap().position, Some(*position));
            }
            for (slot, account) in allocator.agents.iter() {
                prop_assert_eq!(allocator.by_agent[&account.id], AgentSlot(slot));
                let is_offerable = account.is_active && allocator.settings.minimum.is_met_by(account.ledger.free());
                let is_queued = account.position.is_some_and(|position| allocator.queue.contains_key(&position));
                prop_assert_eq!(is_offerable, is_queued, "{}", account.id);
            }
            for (slot, holder) in allocator.holders.iter() {
                let share = ShareSlot(slot);
                prop_assert_eq!(allocator.by_share[&holder.share], share);
                let held = allocator.agents.iter().filter(|(_, account)| account.holds(share)).count();
                prop_assert_eq!(holder.holdings, held);
                prop_assert!(held > 0 || holder.demand.is_some(), "{:?} is unused", holder.share);
            }
        }
    }

    #[test]
    fn no_share_is_granted_the_same_agent_twice_in_a_cycle(steps in steps()) {
        let mut harness = Harness::with_reservations();
        for step in steps {
            harness.step(step);
            let before = harness.open.len();
            harness.step(Step::Allocate(1));
            let granted = harness.open[before..].iter().map(|grant| (&grant.agent, &grant.share));
            let all = granted.clone().count();
            prop_assert_eq!(granted.collect::<BTreeSet<_>>().len(), all);
        }
    }
}
