//! Follows Marathon's map of the cluster's network, and has the machine set up to match.
//!
//! **Invariants:**
//! * The agent follows no map, and changes nothing, until it is to run a container on the network, or is invited.
//! * The map is journalled before the kernel gets it, so a restart without masters changes no rule.
//! * A position is reported only after the set-up for it has ended. Marathon's kills wait for that.

mod attachments;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use imbl::Vector;
use model::copying::{decode, encode};
use model::protocol::Addressee;
use model::{FrameworkId, Instant};
use overlay::Plan;
use overlay::encryption::Tunnel;
use overlay::feed::{Replica, Update};
use overlay::messages::{Condition, Notice, Progress, Report};
use overlay::refusals::Refusal;
use proto::link::{ExecutorMessage, agent_frame};
use proto::mesos::v1;

use crate::Agent;
use crate::command::Timer;
use crate::container::ContainerName;
use crate::effect::Effect;
use crate::network::{Directory, Tenant};
use crate::record::Entry;

/// How often the set-up is checked against the machine, and the report repeated.
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Network {
    /// The Marathon whose map the agent follows.
    keeper: Option<FrameworkId>,
    replica: Replica,
    /// In the order in which they got their addresses.
    tenants: Vector<Tenant>,
    /// The launches that wait for the set-up.
    waiting: BTreeSet<ContainerName>,
    /// What the driver is working on, or has last worked on.
    plan: Option<Arc<Plan>>,
    is_busy: bool,
    has_news: bool,
    is_review_due: bool,
    is_timer_armed: bool,
    condition: Condition,
    tunnel: Tunnel,
    /// Whether the agent stays until the next review, although it has neither a subnet nor a container yet.
    is_invited: bool,
}

impl Network {
    pub(super) fn follow(&mut self, keeper: Option<FrameworkId>) {
        (self.keeper, self.is_review_due) = (keeper, true);
        (self.replica, self.tenants, self.plan, self.tunnel) = Default::default();
    }

    pub(super) fn apply(&mut self, update: Update) -> bool {
        self.replica.apply(update)
    }

    pub(super) fn directory(&self) -> Directory {
        Directory { map: self.replica.map().clone(), tenants: self.tenants.clone() }
    }

    pub(super) fn checkpoint(&self) -> impl Iterator<Item = Entry> {
        let keeper = self.keeper.clone().map(|it| Entry::NetworkKeeper(Some(it)));
        let map = self.replica.checkpoint().into_iter().map(Entry::NetworkUpdated);
        keeper.into_iter().chain(map).chain(self.tenants.iter().cloned().map(Entry::Attached))
    }
}

impl Agent {
    pub(super) fn notice_arrived(
        &mut self,
        now: Instant,
        message: &ExecutorMessage,
    ) -> Vec<Effect> {
        let Some((sender, notice)) =
            FrameworkId::named(&message.framework_id.value).zip(decode(&message.data))
        else {
            tracing::warn!("ignoring a message about the network that this version cannot read");
            return Vec::new();
        };
        if notice == Notice::Invite && self.network.keeper.is_none() {
            self.network.follow(Some(sender.clone()));
            self.network.is_invited = true;
            return vec![Self::journal(Entry::NetworkKeeper(Some(sender)))];
        }
        let is_for_all = matches!(notice, Notice::TryPorts(_) | Notice::Survey);
        if self.network.keeper.as_ref() != Some(&sender) && !is_for_all {
            let socket = self.advertised().filter(|_| notice == Notice::RollCall);
            return Vec::from_iter(
                socket.and_then(|it| self.tell(&sender, &Report::Here(it, None))),
            );
        }
        match notice {
            Notice::TryPorts(question) => vec![self.try_ports(sender, question)],
            Notice::Survey => Vec::from_iter(
                self.tell(&sender, &Report::CanEncrypt).filter(|_| self.settings.can_encrypt),
            ),
            Notice::RollCall | Notice::Invite => Vec::from_iter(self.report_network()),
            Notice::Update(update) if self.network.apply(update.clone()) => {
                self.network.has_news |= !self.network.replica.expects_more();
                [Self::journal(Entry::NetworkUpdated(update))]
                    .into_iter()
                    .chain(self.report_network())
                    .collect()
            }
            Notice::SendSettings => {
                let settings = self.network.replica.map().settings().clone();
                Vec::from_iter(self.tell_keeper(&Report::Settings(settings)))
            }
            Notice::Refused(reason) => self.refuse_waiting(now, &reason),
            Notice::Probe(term, request)
                if request.host.parse().is_ok_and(|it| self.is_occupied(it)) =>
            {
                vec![Effect::RelayProbe(term, request)]
            }
            Notice::Update(_) | Notice::Probe(..) => Vec::new(),
        }
    }

    /// Runs after every command, and starts the next set-up if one is due.
    pub(super) fn tend_network(&mut self, now: Instant) -> Vec<Effect> {
        let (it, mut effects) = (&mut self.network, Vec::new());
        if it.keeper.is_none() {
            return effects;
        }
        if !std::mem::replace(&mut it.is_timer_armed, true) {
            effects
                .push(Effect::ArmTimer { at: now + REVIEW_INTERVAL, timer: Timer::ReviewNetwork });
        }
        if !it.is_busy && (it.has_news || it.is_review_due) {
            let plan = self.next_plan().map(Arc::new);
            let it = &mut self.network;
            it.plan.clone_from(&plan);
            effects.push(Effect::SetUpNetwork { plan, is_review: it.is_review_due });
            (it.is_busy, it.has_news, it.is_review_due) = (true, false, false);
        }
        effects
    }

    fn next_plan(&self) -> Option<Plan> {
        let plan = Plan::of(self.network.replica.map(), self.id.as_ref()?)?;
        let live = self.network.tenants.iter().filter(|it| self.live(&it.name).is_some());
        Some(Plan { tenants: live.map(|it| (it.address, it.app.clone())).collect(), ..plan })
    }

    pub(super) fn review_network(&mut self) -> Vec<Effect> {
        (self.network.is_timer_armed, self.network.is_review_due) = (false, true);
        self.network.is_invited = false;
        Vec::new()
    }

    pub(super) fn network_set_up(
        &mut self,
        now: Instant,
        condition: Condition,
        tunnel: Tunnel,
    ) -> Vec<Effect> {
        let it = &mut self.network;
        if let Some(problem) = condition.problem().filter(|_| condition != it.condition) {
            tracing::warn!("the cluster's network: {problem}");
        }
        (it.is_busy, it.condition, it.tunnel) = (false, condition.clone(), tunnel);
        let is_over = it.plan.is_none()
            && !it.is_invited
            && !it.has_news
            && !it.replica.expects_more()
            && it.waiting.is_empty();
        if is_over && condition == Condition::Working && !self.has_tenants() {
            self.network.follow(None);
            return vec![Self::journal(Entry::NetworkKeeper(None))];
        }
        // The report goes first, so that Marathon tries another agent for a task that fails here.
        let mut effects = Vec::from_iter(self.report_network());
        effects.extend(match condition.failure().filter(|_| self.network.plan.is_some()) {
            Some(reason) => self.refuse_waiting(now, reason),
            None => self.attach_waiting(now),
        });
        effects
    }

    pub(super) fn report_refusals(&self, all: Vec<Refusal>) -> Vec<Effect> {
        Vec::from_iter(self.tell_keeper(&Report::Refusals(all)))
    }

    /// Asks for the next update. A set-up that is due or under way does that when it ends.
    pub(super) fn report_network(&self) -> Option<Effect> {
        let it = Some(&self.network).filter(|it| !it.is_busy && !it.has_news)?;
        let (position, condition) = (it.replica.position(), it.condition.clone());
        let (tunnel, revisions) = (Some(it.tunnel.clone()), it.replica.map().settings().revisions);
        let progress =
            Progress { position, condition, knows_zones: true, tunnel, revisions, has_alias: true };
        self.tell_keeper(&Report::Here(self.advertised()?, Some(progress)))
    }

    pub(super) fn tell_keeper(&self, report: &Report) -> Option<Effect> {
        self.tell(self.network.keeper.as_ref()?, report)
    }

    pub(super) fn tell(&self, framework: &FrameworkId, report: &Report) -> Option<Effect> {
        self.send(agent_frame::Body::ExecutorMessage(ExecutorMessage {
            framework_id: v1::FrameworkId { value: framework.to_string() },
            executor_id: v1::ExecutorId { value: Addressee::Network.id().to_owned() },
            data: encode(report),
        }))
    }

    fn advertised(&self) -> Option<SocketAddr> {
        let address = &self.settings.description.address;
        Some(SocketAddr::new(address.ip().parse().ok()?, address.port.try_into().ok()?))
    }
}
