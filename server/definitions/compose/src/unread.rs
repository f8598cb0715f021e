//! Accounts for the keys that nothing has read: with the Ekiden way to their end, or as a slip of the keyboard.
//!
//! Compose refuses every key that it does not know. We refuse only those near a known one, since the specification grows, and
//! since without the key that was meant a service would start without its data, its password or its port.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use crate::context::Context;
use crate::node::Node;
use crate::{Problem, Result, Way};

/// The keys at each place, such as `services.*.build`. The top is the empty place.
pub(crate) static KEYS: LazyLock<BTreeMap<&str, BTreeSet<&str>>> = LazyLock::new(|| {
    let mut all = BTreeMap::<_, BTreeSet<_>>::new();
    let lines = include_str!("keys.txt").lines().filter(|it| !it.starts_with('#'));
    for (place, keys) in lines.filter_map(|it| it.split_once(": ")) {
        let mut place = place.trim_start_matches('.');
        all.entry(place).or_default().extend(keys.split(' '));
        while !place.is_empty() {
            let (outer, key) = place.rsplit_once('.').unwrap_or(("", place));
            all.entry(outer).or_default().insert(key);
            place = outer;
        }
    }
    all
});

/// Warns of the outermost members of `node` that nobody has read, and refuses a misspelt one. `place` is as in [`KEYS`].
pub(crate) fn account(node: &Node, place: &str, cx: &mut Context<'_>) -> Result<()> {
    let known = KEYS.get(place);
    let has_names = known.is_some_and(|it| it.contains("*"));
    for (key, child) in node.children() {
        let Some(key) = key else {
            account(child, place, cx)?;
            continue;
        };
        let own = format!("{place}.{}", if has_names { "*" } else { key });
        let own = own.trim_start_matches('.');
        if child.is_read() {
            account(child, own, cx)?;
        } else if key.starts_with("x-") && !is_near(key, "x-ekiden") {
            // Extensions are not meant to be read.
        } else if let Some(way) = Way::of(own) {
            cx.warn(child, Problem::OtherWay(way));
        } else if has_names {
            // The services that are left out may use it.
            if cx.input.only.is_empty() {
                cx.warn(child, Problem::NoEffect);
            }
        } else if known.is_none_or(|it| it.contains(key)) {
            cx.warn(child, Problem::NoEffect);
        } else {
            let candidates = known.into_iter().flatten().copied().filter(|it| is_near(key, it));
            match candidates.min_by_key(|it| strsim::osa_distance(it, key)) {
                Some(meant) if cx.input.allows_unknown_keys => {
                    cx.warn(child, Problem::Misspelt(meant))
                }
                Some(meant) => return Err(child.place.has(Problem::Misspelt(meant))),
                None => cx.warn(child, Problem::UnknownKey),
            }
        }
    }
    Ok(())
}

fn is_near(written: &str, key: &str) -> bool {
    strsim::osa_distance(key, &written.to_ascii_lowercase()) <= if key.len() > 6 { 2 } else { 1 }
}
