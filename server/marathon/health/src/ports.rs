//! The ports that a new instance has yet to open before it gets requests.

use std::time::Duration;

use model::probe::Outcome;

/// How long an instance is given to open its ports.
pub const PORT_PATIENCE: Duration = Duration::from_secs(120);
/// How long the further ports may lag behind. Many services publish one on which they never listen, such as 443 without a
/// certificate, and each of their upgrades takes this much longer.
const FURTHER_PATIENCE: Duration = Duration::from_secs(5);

/// The ports in the order in which they are probed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AwaitedPorts(Vec<Port>);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Port {
    number: u16,
    is_further: bool,
    /// The uptime at which it is given up.
    until: Duration,
}

impl AwaitedPorts {
    /// The instance is known to listen on the `main` ports, and may listen on the `further` ones.
    pub fn new(main: Vec<u16>, further: Vec<u16>) -> Self {
        let all = main.into_iter().map(|it| (it, false));
        let all = all.chain(further.into_iter().map(|it| (it, true)));
        Self(
            all.map(|(number, is_further)| Port { number, is_further, until: PORT_PATIENCE })
                .collect(),
        )
    }

    /// The one to probe.
    pub fn first(&self) -> Option<u16> {
        self.0.first().map(|it| it.number)
    }

    /// Whether the wait is over.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes the result for the first. Returns whether fewer are awaited now.
    pub fn probed(&mut self, outcome: &Outcome, uptime: Duration) -> bool {
        let count = self.0.len();
        if *outcome == Outcome::Connected && count > 0 {
            self.0.remove(0);
        }
        if self.0.iter().all(|it| it.is_further) {
            self.0.iter_mut().for_each(|it| it.until = it.until.min(uptime + FURTHER_PATIENCE));
        }
        self.0.retain(|it| uptime < it.until);
        self.0.len() < count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_ports_are_awaited_briefly_once_the_main_ones_are_open() {
        // The seconds from which 80, 81 and 443 are open, and those after which the wait is over.
        for (opens, expected) in
            [([40, 42, 43], 43), ([40, 0, 999], 45), ([999, 0, 0], 120), ([118, 999, 0], 120)]
        {
            let mut ports = AwaitedPorts::new(vec![80], vec![81, 443]);
            let is_over = |second: &u64| {
                while let Some(port) = ports.first() {
                    let at = [80, 81, 443].iter().position(|it| *it == port).unwrap();
                    let outcome = match *second >= opens[at] {
                        true => Outcome::Connected,
                        false => Outcome::Failed(String::new()),
                    };
                    if !ports.probed(&outcome, Duration::from_secs(*second)) {
                        break;
                    }
                }
                ports.is_empty()
            };
            assert_eq!((0..200).find(is_over), Some(expected), "{opens:?}");
        }
    }
}
