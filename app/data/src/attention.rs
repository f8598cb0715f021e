//! Which concerns a page shows without a click. Server and browser must agree on that.

use std::mem::discriminant;

use wire::attention::Concern;

/// So many concerns of each kind are shown, so that a hundred apps with one fault do not bury the certificate.
const OPEN_PER_KIND: usize = 3;

/// Splits concerns into those that are shown at once and those that are folded. Both keep their order.
pub fn open_and_folded(all: Vec<Concern>) -> (Vec<Concern>, Vec<Concern>) {
    let mut open_kinds = Vec::new();
    all.into_iter().partition(|concern| {
        let kind = discriminant(&concern.cause);
        let is_open = open_kinds.iter().filter(|open| **open == kind).count() < OPEN_PER_KIND;
        open_kinds.extend(is_open.then_some(kind));
        is_open
    })
}
