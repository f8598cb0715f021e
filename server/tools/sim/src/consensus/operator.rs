//! A simulated operator who replaces a master's machine, retrying each command until it succeeds.

use coordination::{ClusterError, MemberChange};

use crate::masters::{Masters, Task, number};
use crate::random::Random;

#[derive(Debug)]
pub(super) enum Operator {
    Idle,
    Requesting {
        host: usize,
        change: MemberChange,
        attempt: Option<Task<Result<(), ClusterError>>>,
    },
    /// The master has been removed, and must notice this and stop.
    AwaitingStop(usize),
    AwaitingJoin(usize),
}

impl Operator {
    /// If `has_lost_data` is set, wipes the master's data and replaces the master. Otherwise removes the running master
    /// from the cluster and adds it again.
    pub(super) fn replace_machine(host: usize, has_lost_data: bool, masters: &mut Masters) -> Self {
        let mut change = MemberChange::Remove(number(host));
        if has_lost_data {
            masters.wipe(host);
            change = MemberChange::Replace(number(host), None);
        }
        Self::Requesting { host, change, attempt: None }
    }

    pub(super) fn works_on(&self, target: usize) -> bool {
        matches!(
            self,
            Self::Requesting { host, .. } | Self::AwaitingStop(host) | Self::AwaitingJoin(host)
                if *host == target
        )
    }

    pub(super) fn keeps_down(&self, target: usize) -> bool {
        matches!(
            self,
            Self::Requesting { host, change: MemberChange::Add(..) | MemberChange::Replace(..), .. }
                if *host == target
        )
    }

    pub(super) fn step(&mut self, masters: &mut Masters, random: &mut Random) {
        match self {
            Self::Requesting { host, change: MemberChange::Remove(_), .. }
            | Self::AwaitingStop(host)
                if masters.failure(*host).is_some_and(|reason| reason.contains("was removed")) =>
            {
                masters.wipe(*host);
                *self = Self::Requesting {
                    host: *host,
                    change: MemberChange::Add(number(*host), host.to_string()),
                    attempt: None,
                };
            }
            Self::Requesting { change, attempt: attempt @ None, .. } if random.percent(10) => {
                let (via, change) = (random.index(masters.hosts.len()), change.clone());
                *attempt = masters.cluster(via).and_then(|cluster| {
                    masters.spawn(via, async move { cluster.change(change).await })
                });
            }
            Self::Requesting { host, change, attempt } => {
                if let Some(Ok(())) =
                    attempt.take_if(|task| task.is_over()).and_then(|mut task| task.take())
                {
                    *self = match change {
                        MemberChange::Remove(_) => Self::AwaitingStop(*host),
                        MemberChange::Add(..)
                        | MemberChange::Replace(..)
                        | MemberChange::Move(..) => Self::AwaitingJoin(*host),
                    };
                }
            }
            // A peer may have rejected the new master by mistake. This happens if the peer has no leader, and so has
            // not yet learnt that the old master was replaced. Restart the new master, as systemd would.
            Self::AwaitingJoin(host)
                if masters
                    .failure(*host)
                    .is_some_and(|reason| reason.contains("its data is gone")) =>
            {
                masters.crash(*host);
            }
            Self::AwaitingJoin(_) if masters.is_whole() => *self = Self::Idle,
            Self::Idle | Self::AwaitingStop(_) | Self::AwaitingJoin(_) => {}
        }
    }
}
