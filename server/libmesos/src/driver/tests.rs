//! What the tests of both roles share.

use super::*;

/// Every series of `length` of these steps.
pub(crate) fn series<const N: usize>(
    steps: [&'static str; N],
    length: u32,
) -> impl Iterator<Item = Vec<&'static str>> {
    (0..N.pow(length))
        .map(move |number| (0..length).map(|at| steps[number / N.pow(at) % N]).collect())
}

impl<R: Role<Call: Default>> Driver<R> {
    /// Runs all callbacks that are due, and returns them.
    pub(crate) fn callbacks(&mut self) -> Vec<R::Callback>
    where
        R::Callback: Clone,
    {
        let run = || self.next_callback().inspect(|it| self.returned(it.clone(), false));
        std::iter::from_fn(run).collect()
    }

    /// Delivers all calls that are due, and returns them.
    pub(crate) fn calls(&mut self) -> Vec<R::Call> {
        let deliver = || self.next_call().inspect(|_| self.answered(Ok(())));
        std::iter::from_fn(deliver).map(|call| Message::decode(&*call).unwrap()).collect()
    }
}
