//! The source of this crate's ids and of raft's time-outs, which a simulation can seed.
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
