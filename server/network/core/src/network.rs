//! Keeps the map of the cluster's network up to date with the apps, and sends it to the agents.
//!
//! Only the address ranges, the settings, the agents' sockets and keys, and the allocations of subnets and addresses are
//! stored. A new leader derives the rest before it answers any agent.
//!
//! **Invariants:**
//! * Until an app or a balancer needs the network, no map is sent, and only the isolation and the encryption are stored.
//! * A subnet or an address is stored before an agent is told of it.

mod addresses;
mod agents;
mod auto_encryption;
mod encryption;
mod membership;
mod publishing;
mod refusals;
mod settings;
mod tracked_apps;
mod withdrawals;

use std::collections::BTreeSet;
use std::time::Duration;

use model::{AgentId, AppId, Timestamp};
use overlay::Ranges;
use overlay::feed::Feed;
use overlay::settings::Revisions;
use runtime::{Part, Seeded};

use self::addresses::Addresses;
use self::agents::Agents;
use self::tracked_apps::TrackedApps;
use self::withdrawals::Withdrawals;
use crate::{Apps, Context, Event, Records, Snapshot};

/// How long changes are batched, since each update costs every agent a transaction in its kernel.
const BATCH_INTERVAL: Duration = Duration::from_millis(25);
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);
/// How long a freed subnet or address is reserved for its last holder.
const RESERVATION_MILLIS: i64 = 30 * 86_400_000;

/// What to check when a timer fires.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    /// The map may have changed, or a kill may no longer have to wait for it.
    Publish,
    /// An agent may have been silent for too long.
    Review,
    /// All agents may have become able to encrypt.
    AutoEncryption,
}

/// The state machine. Its public methods are its commands.
#[derive(Debug)]
pub struct Network {
    wanted_ranges: Ranges,
    random: Seeded,
    snapshot: Snapshot,
    revisions: Revisions,
    /// Whether the network has ever been needed. From then on there is a map, and its ranges are stored.
    is_initialized: bool,
    /// The map, with the order of its changes.
    feed: Feed,
    tracked_apps: TrackedApps,
    addresses: Addresses,
    agents: Agents,
    /// Whether the next publication has to work out again which agents are invited.
    are_invitations_stale: bool,
    /// The agents that have said that they can encrypt. `None` if encryption is not turned on automatically.
    encryption_capable: Option<BTreeSet<AgentId>>,
    withdrawals: Withdrawals,
}

impl Part for Network {
    type Timer = Timer;
    type Message = overlay::messages::Notice;
    type Event = Event;
}

impl Network {
    /// A network without apps. `ranges` take effect as soon as no container has an address in other ones.
    pub fn new(ranges: Ranges, seed: u64) -> Self {
        Self {
            wanted_ranges: ranges,
            random: Seeded::new(seed),
            snapshot: Snapshot::default(),
            revisions: Revisions::default(),
            is_initialized: false,
            feed: Feed::default(),
            tracked_apps: TrackedApps::default(),
            addresses: Addresses::default(),
            agents: Agents::default(),
            are_invitations_stale: false,
            encryption_capable: None,
            withdrawals: Withdrawals::default(),
        }
    }

    /// Loads the records of the last leader, and rebuilds the map if the network is in use.
    pub fn restore(&mut self, cx: &mut Context, records: Records, apps: &dyn Apps) {
        let Records { ranges, subnets, addresses, keys, sockets, isolation, encryption, revisions } =
            records;
        self.snapshot.isolation = isolation;
        self.snapshot.encryption = encryption;
        self.revisions = revisions;
        if ranges.is_none() && !apps.ids().iter().any(|app| apps.is_attached(app)) {
            return;
        }
        self.addresses.restore(addresses);
        self.agents.restore(cx.now, subnets, sockets, keys);
        self.rebuild_map(cx, ranges.unwrap_or(self.wanted_ranges), apps);
        self.addresses.release_unused(cx.wall);
        self.publish(cx, apps);
    }

    /// Handles the timers that are due.
    pub fn tick(&mut self, cx: &mut Context, apps: &dyn Apps) {
        while let Some(timer) = cx.take_due_timer() {
            match timer {
                Timer::Publish => self.publish(cx, apps),
                Timer::Review => self.review(cx, apps),
                Timer::AutoEncryption => self.check_auto_encryption(cx, apps),
            }
        }
    }

    /// Notes that the definition, the instances or the traffic of `app` may have changed.
    pub fn app_changed(&mut self, cx: &mut Context, app: &AppId) {
        self.tracked_apps.mark_stale([app.clone()]);
        cx.join_role();
        publish_soon(cx);
    }

    /// The state for readers.
    pub const fn snapshot(&self) -> &Snapshot {
        &self.snapshot
    }

    /// Whether `app` is in the map.
    pub fn publishes(&self, app: &AppId) -> bool {
        self.addresses.is_user(app) || self.feed.map().endpoints_of(app).next().is_some()
    }

    /// Whether any app is on the network, and so could connect to a VIP.
    pub fn has_clients(&self) -> bool {
        self.tracked_apps.has_attached()
    }

    /// A number that differs from leader to leader.
    pub fn term(&self) -> u64 {
        self.feed.id()
    }

    /// The periodic pass, which expires what is old and retries what has failed.
    fn review(&mut self, cx: &mut Context, apps: &dyn Apps) {
        cx.timers.arm(cx.now + REVIEW_INTERVAL, Timer::Review);
        self.review_agents(cx);
        self.review_refusals(cx);
        self.are_invitations_stale = true;
        let freed_before = Timestamp::from_millis(cx.wall.as_millis() - RESERVATION_MILLIS);
        self.agents.expire_reservations(freed_before);
        self.addresses.expire_reservations(freed_before);
        self.addresses.allocate_missing(&mut self.feed);
        self.publish(cx, apps);
    }
}

/// Schedules a publication for the end of the current batch.
fn publish_soon(cx: &mut Context) {
    cx.timers.arm_by(cx.now + BATCH_INTERVAL, Timer::Publish);
}

#[cfg(test)]
mod tests;
