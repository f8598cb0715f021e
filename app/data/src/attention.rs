//! Which concerns a page shows without a click. Server and browser must agree on that.

use std::mem::discriminant;

use serde::{Deserialize, Serialize};
use wire::attention::Concern;

/// How many concerns a start page leaves to the Alerts page.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// Those that the other console begins with.
    pub elsewhere: usize,
    pub muted: usize,
}

/// How many rows are shown at once. The limit for each kind keeps many rows of one kind from hiding all others.
#[derive(Debug, Clone, Copy)]
pub struct OpenRows {
    per_kind: usize,
    in_all: usize,
}

impl OpenRows {
    /// Wherever there is room.
    pub const USUAL: Self = Self { per_kind: 3, in_all: usize::MAX };
    /// Above the main list of a start page, which has to begin on the first screen.
    pub const ON_START_PAGE: Self = Self { per_kind: 2, in_all: 3 };
}

/// Splits concerns into those that are shown at once and those that are folded. Both keep their order.
pub fn open_and_folded(all: Vec<Concern>, most: OpenRows) -> (Vec<Concern>, Vec<Concern>) {
    let mut open_kinds = Vec::new();
    all.into_iter().partition(|concern| {
        let kind = discriminant(&concern.cause);
        let is_open = open_kinds.len() < most.in_all
            && open_kinds.iter().filter(|open| **open == kind).count() < most.per_kind;
        open_kinds.extend(is_open.then_some(kind));
        is_open
    })
}
