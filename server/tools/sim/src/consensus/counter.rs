//! A simulated service whose leader increments a counter. The most recent values are stored in a fixed number of
//! records that are reused in rotation, so a lost write shows up as a gap in those values.

use coordination::{Election, Loaded};
use model::{Epoch, RecordWrite};

use crate::candidacy::{Candidacy, Change};
use crate::invariants::fences::Fences;
use crate::invariants::{reads, writes};
use crate::masters::Masters;
use crate::random::Random;
use crate::trace::Trace;
use crate::{Bug, Violation};

const RING: u64 = 8;
const IN_FLIGHT: u64 = 4;

pub(super) struct Counter {
    /// The highest value that any leader has reported as stored.
    pub(super) acknowledged: u64,
    /// Number of leaders so far.
    pub(super) leaders: u32,
    /// Each value is padded to this many bytes.
    pub(super) width: usize,
    election: Election,
    hosts: Vec<(Candidacy, Option<Leading>)>,
    fences: Fences,
    bug: Option<Bug>,
}

struct Leading {
    epoch: Epoch,
    committed: u64,
    proposed: u64,
}

impl Counter {
    pub(super) fn new(election: Election, hosts: usize, bug: Option<Bug>) -> Self {
        let hosts = (0..hosts).map(|_| Default::default()).collect();
        Self {
            acknowledged: 0,
            leaders: 0,
            width: 100,
            election,
            hosts,
            fences: Fences::default(),
            bug,
        }
    }

    /// Whether it runs on no host, and so leaves its election to others.
    pub(super) fn is_absent(&self) -> bool {
        self.hosts.is_empty()
    }

    pub(super) fn resign(&mut self, host: usize) {
        if !self.is_absent() && self.hosts[host].1.take().is_some() {
            self.hosts[host].0 = Candidacy::Out;
        }
    }

    pub(super) fn step(
        &mut self,
        masters: &mut Masters,
        random: &mut Random,
        trace: &mut Trace,
    ) -> Result<(), Violation> {
        for host in 0..self.hosts.len() {
            while let Some(change) = self.hosts[host].0.poll(masters, host, self.election) {
                if let Change::Elected { fence, .. } = &change {
                    trace.note(masters.now, || {
                        format!("host {host} leads {:?} in {:?}", self.election, fence.epoch)
                    });
                }
                self.apply(host, change)?;
            }
            let (candidacy, Some(leading)) = &mut self.hosts[host] else { continue };
            if candidacy.holds_lease() || self.bug == Some(Bug::LeaseNotChecked) {
                reads::check(leading.proposed, self.acknowledged)?;
            }
            // Propose writes even if the lease has expired. This tests that fencing is enough on its own to stop the
            // writes of a deposed leader.
            let unfenced = (self.bug == Some(Bug::FenceNotChecked)).then_some(self.election);
            if (leading.proposed < leading.committed + IN_FLIGHT || unfenced.is_some())
                && random.percent(5)
            {
                leading.proposed += 1;
                let path = format!("/{:?}/{}", self.election, leading.proposed % RING);
                let value = leading.proposed.to_string() + &" ".repeat(self.width);
                candidacy.propose(masters, host, vec![RecordWrite::put(path, value)], unfenced);
                if self.bug == Some(Bug::ReleaseBeforeDurable) && candidacy.holds_lease() {
                    self.acknowledged = leading.proposed;
                }
            }
        }
        Ok(())
    }

    fn apply(&mut self, host: usize, change: Change) -> Result<(), Violation> {
        match (change, &mut self.hosts[host].1) {
            (Change::Elected { fence, state, .. }, leading) => {
                let values = values(&state, self.election);
                let last = values.last().copied().unwrap_or(0);
                *leading = Some(Leading { epoch: fence.epoch, committed: last, proposed: last });
                self.leaders += 1;
                self.fences.loaded(fence.epoch, state.zxid());
                writes::check(&values, self.acknowledged)
            }
            (Change::Committed(zxid), Some(leading)) => {
                leading.committed += 1;
                self.acknowledged = self.acknowledged.max(leading.committed);
                self.fences.check(leading.epoch, zxid)
            }
            (Change::Committed(_) | Change::Deposed, leading) => {
                *leading = None;
                Ok(())
            }
        }
    }
}

fn values(state: &Loaded, election: Election) -> Vec<u64> {
    let prefix = format!("/{election:?}/");
    let records = state.iter().filter(|(path, _)| path.starts_with(&prefix));
    let mut values: Vec<u64> = records
        .filter_map(|(_, value)| std::str::from_utf8(value).ok()?.trim().parse().ok())
        .collect();
    values.sort_unstable();
    values
}
