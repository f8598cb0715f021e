use proptest::prelude::*;

use super::*;

const A: ShareSlot = ShareSlot(0);
const B: ShareSlot = ShareSlot(1);
const C: ShareSlot = ShareSlot(2);

fn cpus(amount: u64) -> Quantities {
    Quantities::new([amount * 1_000, 0, 0, 0])
}

/// Builds the tree for a cluster of 12 CPUs. Each role in `roles` gets one share that competes for resources. The
/// shares are numbered in the order of `roles`.
fn tree(roles: &[&str]) -> Tree {
    let mut tree = Tree::default();
    tree.set_total(cpus(12));
    for (share, role) in roles.iter().enumerate() {
        tree.insert(ShareSlot(share), &Role::from(*role));
        tree.attach(Race::Level, ShareSlot(share));
    }
    tree.refresh();
    tree
}

/// Makes `count` grants of one CPU each, and returns the recipient of each grant.
fn recipients(tree: &mut Tree, count: usize) -> Vec<usize> {
    let mut recipients = Vec::new();
    for _ in 0..count {
        let share = tree
            .first(Race::Level, &[Standing::Fair], &|_| true)
            .expect("at least one share competes");
        tree.grant(share, &cpus(1));
        recipients.push(share.0);
    }
    recipients
}

fn count(recipients: &[usize], who: usize) -> usize {
    recipients.iter().filter(|recipient| **recipient == who).count()
}

#[test]
fn equal_shares_take_turns() {
    assert_eq!(recipients(&mut tree(&["*", "*"]), 4), [0, 1, 0, 1]);
}

#[test]
fn a_share_that_holds_more_waits_until_the_other_catches_up() {
    let mut tree = tree(&["*", "*"]);
    tree.hold(A, &cpus(2));
    assert_eq!(
        recipients(&mut tree, 4),
        [1, 1, 0, 1],
        "among equals, the one with fewer grants comes first"
    );
}

#[test]
fn a_role_of_double_weight_gets_twice_as_much() {
    let mut tree = tree(&["a", "b"]);
    tree.set_weight("a".into(), Weight::from_f64(2.0).unwrap());
    assert_eq!(count(&recipients(&mut tree, 9), 0), 6);
}

#[test]
fn a_weight_set_before_the_role_exists_applies() {
    let mut tree = Tree::default();
    tree.set_weight("a".into(), Weight::from_f64(2.0).unwrap());
    tree.set_total(cpus(12));
    for (share, role) in [(A, "a"), (B, "b")] {
        tree.insert(share, &role.into());
        tree.attach(Race::Level, share);
    }
    tree.refresh();
    assert_eq!(count(&recipients(&mut tree, 9), 0), 6);
}

#[test]
fn siblings_compete_before_cousins() {
    let recipients = recipients(&mut tree(&["a", "a", "b"]), 8);
    assert_eq!([0, 1, 2].map(|who| count(&recipients, who)), [2, 2, 4]);
}

#[test]
fn a_role_competes_with_its_sub_roles_as_their_sibling() {
    let recipients = recipients(&mut tree(&["web", "web/eu", "batch"]), 8);
    assert_eq!([0, 1, 2].map(|who| count(&recipients, who)), [2, 2, 4]);
}

#[test]
fn resources_of_a_non_competing_share_count_against_its_role() {
    let mut tree = tree(&["a", "b", "a"]);
    tree.detach(Race::Level, C);
    tree.hold(C, &cpus(3));
    assert_eq!(recipients(&mut tree, 1), [1]);
    tree.remove(C);
    assert_eq!(recipients(&mut tree, 1), [0], "removing the share also removes what it held");
}

#[test]
fn changing_the_total_reorders_the_shares() {
    let mut tree = tree(&["*", "*"]);
    tree.set_total(Quantities::new([10_000, 100_000, 0, 0]));
    tree.hold(A, &Quantities::new([5_000, 0, 0, 0]));
    tree.hold(B, &Quantities::new([0, 40_000, 0, 0]));
    tree.refresh();
    assert_eq!(tree.first(Race::Level, &[Standing::Fair], &|_| true), Some(B));
    tree.set_total(Quantities::new([20_000, 100_000, 0, 0]));
    tree.refresh();
    assert_eq!(tree.first(Race::Level, &[Standing::Fair], &|_| true), Some(A));
}

#[test]
fn shares_rejected_by_the_predicate_are_skipped() {
    let tree = tree(&["a", "b"]);
    assert_eq!(tree.first(Race::Level, &[Standing::Fair], &|share| share != A), Some(B));
    assert_eq!(tree.first(Race::Level, &[Standing::Fair], &|_| false), None);
    assert_eq!(
        tree.first(Race::CatchUp, &[Standing::Fair], &|_| true),
        None,
        "no share competes in this race"
    );
}

#[test]
fn a_role_without_shares_leaves_nothing_behind() {
    let mut tree = tree(&["a/b/c", "a"]);
    tree.remove(A);
    tree.remove(B);
    assert_eq!((tree.branches.iter().count(), tree.by_role.len()), (1, 0));
    assert!(tree.is_empty(Race::Level));
}

#[derive(Debug, Clone)]
enum Step {
    Insert(usize, usize),
    Remove(usize),
    Attach(usize, bool),
    Detach(usize, bool),
    Hold(usize, [u64; 2]),
    Release(usize),
    Grant(usize, u64),
    Weight(usize, u64),
    Total([u64; 2]),
}

const ROLES: [&str; 6] = ["*", "a", "a/b", "a/b/c", "a/d", "e"];
const SHARES: usize = 6;

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let share = 0..SHARES;
    let step = prop_oneof![
        3 => (share.clone(), 0..ROLES.len()).prop_map(|(share, role)| Step::Insert(share, role)),
        1 => share.clone().prop_map(Step::Remove),
        4 => (share.clone(), any::<bool>()).prop_map(|(share, race)| Step::Attach(share, race)),
        2 => (share.clone(), any::<bool>()).prop_map(|(share, race)| Step::Detach(share, race)),
        3 => (share.clone(), [0u64..9, 0u64..9]).prop_map(|(share, more)| Step::Hold(share, more)),
        1 => share.clone().prop_map(Step::Release),
        3 => (share, 1u64..5).prop_map(|(share, cpus)| Step::Grant(share, cpus)),
        1 => (0..ROLES.len(), 1u64..4).prop_map(|(role, weight)| Step::Weight(role, weight)),
        1 => [1u64..50, 1u64..50].prop_map(Step::Total),
    ];
    prop::collection::vec(step, 0..50)
}

/// The expected state of a share.
#[derive(Debug, Clone, Copy)]
struct ModelShare {
    role: &'static str,
    held: Quantities,
    grants: u64,
    races: [bool; 2],
}

#[derive(Default)]
struct Model {
    shares: BTreeMap<usize, ModelShare>,
    weights: BTreeMap<&'static str, u64>,
    total: Quantities,
}

impl Model {
    /// The names of the tree's branches, from the top level down to `share`. The branch `role/.` holds the frameworks
    /// that are directly in `role`.
    fn path(role: &str, share: usize) -> Vec<String> {
        let parts: Vec<_> = role.split('/').collect();
        let mut path: Vec<_> = (1..=parts.len()).map(|n| parts[..n].join("/")).collect();
        path.push(format!("{role}/."));
        path.push(format!("{role}/.{share}"));
        path
    }

    /// Dominant share and number of grants of a branch, summed up over everything below it.
    fn key(&self, branch: &str) -> (DominantShare, u64) {
        let (mut held, mut grants) = (Quantities::default(), 0);
        for (share, expected) in &self.shares {
            if Self::path(expected.role, *share).iter().any(|name| name == branch) {
                held.add(&expected.held);
                grants += expected.grants;
            }
        }
        let weight = self.weights.get(branch).copied().unwrap_or(1_000);
        (DominantShare::new(&held, &self.total, weight), grants)
    }

    /// Whether no share in the group `race` ranks ahead of the share `first`. Ties are allowed. Two shares are compared
    /// at the branch where their paths in the role tree diverge.
    fn is_first(&self, race: usize, first: usize) -> bool {
        let mine = Self::path(self.shares[&first].role, first);
        self.shares.iter().filter(|(_, expected)| expected.races[race]).all(|(share, expected)| {
            let other = Self::path(expected.role, *share);
            let fork = mine.iter().zip(&other).find(|(a, b)| a != b);
            fork.is_none_or(|(mine, other)| self.key(mine) <= self.key(other))
        })
    }
}

const fn race(is_level: bool) -> Race {
    if is_level { Race::Level } else { Race::CatchUp }
}

fn apply_step(tree: &mut Tree, model: &mut Model, step: &Step) {
    match *step {
        Step::Insert(share, role) => {
            if let std::collections::btree_map::Entry::Vacant(vacant) = model.shares.entry(share) {
                tree.insert(ShareSlot(share), &ROLES[role].into());
                let held = Quantities::default();
                vacant.insert(ModelShare { role: ROLES[role], held, grants: 0, races: [false; 2] });
            }
        }
        Step::Remove(share) => {
            tree.remove(ShareSlot(share));
            model.shares.remove(&share);
        }
        Step::Weight(role, weight) => {
            let units = Weight::from_f64(f64::from(u32::try_from(weight).unwrap())).unwrap();
            tree.set_weight(ROLES[role].into(), units);
            model.weights.insert(ROLES[role], weight * 1_000);
        }
        Step::Total(total) => {
            model.total = Quantities::new([total[0], total[1], 0, 0]);
            tree.set_total(model.total);
        }
        Step::Attach(share, _)
        | Step::Detach(share, _)
        | Step::Hold(share, _)
        | Step::Release(share)
        | Step::Grant(share, _) => {
            let Some(expected) = model.shares.get_mut(&share) else { return };
            let slot = ShareSlot(share);
            match *step {
                Step::Attach(_, is_level) => {
                    tree.attach(race(is_level), slot);
                    expected.races[race(is_level) as usize] = true;
                }
                Step::Detach(_, is_level) => {
                    let was = std::mem::take(&mut expected.races[race(is_level) as usize]);
                    assert_eq!(tree.detach(race(is_level), slot), was);
                }
                Step::Hold(_, [cpus, mem]) => {
                    let more = Quantities::new([cpus, mem, 0, 0]);
                    tree.hold(slot, &more);
                    expected.held.add(&more);
                }
                Step::Release(_) => {
                    tree.release(slot, &expected.held.clone());
                    expected.held = Quantities::default();
                }
                Step::Grant(_, cpus) => {
                    let more = Quantities::new([cpus, 0, 0, 0]);
                    tree.grant(slot, &more);
                    expected.held.add(&more);
                    expected.grants += 1;
                }
                Step::Insert(..) | Step::Remove(_) | Step::Weight(..) | Step::Total(_) => {}
            }
        }
    }
}

proptest! {
    /// After any sequence of changes, the tree ranks the same share first as a full recalculation would.
    #[test]
    fn the_first_share_has_the_lowest_dominant_share(steps in steps()) {
        let (mut tree, mut model) = (Tree::default(), Model::default());
        for step in &steps {
            apply_step(&mut tree, &mut model, step);
            tree.refresh();
            for race in [Race::Level, Race::CatchUp] {
                let competes = model.shares.values().any(|expected| expected.races[race as usize]);
                prop_assert_eq!(tree.is_empty(race), !competes, "{:?}", step);
                let first = tree.first(race, &[Standing::Fair], &|_| true);
                prop_assert_eq!(first.is_some(), competes);
                if let Some(first) = first {
                    prop_assert!(model.is_first(race as usize, first.0), "{first:?} {step:?}");
                }
            }
        }
    }
}
