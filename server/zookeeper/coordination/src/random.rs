//! The source of randomness for this crate's ids and for raft's time-outs. A simulation can seed it.
//!
//! The generator is thread-local, because openraft asks for randomness through a function without arguments.

use std::cell::RefCell;

use rand::SeedableRng as _;
use rand::rngs::StdRng;

thread_local! {
    static SOURCE: RefCell<StdRng> = RefCell::new(StdRng::from_rng(&mut rand::rng()));
}

/// Seeds this thread's generator, making all later random choices on the thread deterministic.
pub(crate) fn seed(seed: u64) {
    SOURCE.set(StdRng::seed_from_u64(seed));
}

/// Returns a new generator.
pub(crate) fn generator() -> StdRng {
    SOURCE.with_borrow_mut(StdRng::from_rng)
}
