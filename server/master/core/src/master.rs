//! The master's state, and its entry point for commands.

use std::collections::BTreeSet;
use std::sync::Arc;

use allocator::Allocator;
use imbl::OrdMap;
use model::{AgentId, FrameworkId, Instant, OfferId, RequestId, Timestamp};
use proto::link::{MasterFrame, master_frame};
use proto::mesos::v1::scheduler::Event;
use runtime::{Core, Now, Output};

use crate::agents::Agents;
use crate::command::{Command, LinkId, StreamId, Timer};
use crate::config::Config;
use crate::counters::Counters;
use crate::effect::{Effect, Refusal, Reply};
use crate::frameworks::Frameworks;
use crate::offers::Offer;
use crate::operations::Operations;
use crate::roster::Roster;
use crate::snapshot::Snapshot;
use crate::switches::{InverseOfferNotices, Switches};

/// How many ids of each kind this leader has generated.
#[derive(Debug, Default)]
pub(crate) struct IdCounters {
    pub(crate) agents: u64,
    pub(crate) frameworks: u64,
    pub(crate) offers: u64,
    pub(crate) launches: u64,
    pub(crate) operations: u64,
}

/// The Mesos master's state for one term as leader.
#[derive(Debug)]
pub struct Master {
    pub(crate) config: Arc<Config>,
    /// Time of the command being applied.
    pub(crate) now: Instant,
    /// The wall-clock time that corresponds to `now`, for display.
    pub(crate) wall: Timestamp,
    /// Effects that the current command has produced so far.
    pub(crate) effects: Vec<Effect>,
    /// Event streams of the operator API, oldest first.
    pub(crate) subscribers: Arc<Vec<StreamId>>,
    pub(crate) agents: Agents,
    pub(crate) frameworks: Frameworks,
    pub(crate) offers: OrdMap<OfferId, Arc<Offer>>,
    pub(crate) operations: Operations,
    pub(crate) switches: Switches,
    pub(crate) notices: InverseOfferNotices,
    /// Agents whose drain or inverse offers need to be rechecked, because the current command may have affected them.
    pub(crate) to_review: BTreeSet<AgentId>,
    pub(crate) roster: Roster,
    pub(crate) allocator: Allocator,
    pub(crate) counters: Counters,
    pub(crate) id_counters: IdCounters,
    pub(crate) elected_at: Timestamp,
    /// Whether the replicated log is out of disk space, so that nothing can be stored.
    pub(crate) is_storage_full: bool,
    is_allocation_armed: bool,
    filters_end_armed: Option<Instant>,
}

impl Core for Master {
    type Command = Command;
    type Effect = Effect;
    type Write = model::RecordWrite;
    type Timer = Timer;
    type Snapshot = Snapshot;

    fn handle(&mut self, now: Now, command: Command) -> Vec<Effect> {
        (self.now, self.wall) = (now.instant, now.wall);
        match command {
            Command::AgentFrame { link, frame } => self.agent_frame(link, *frame),
            Command::LinkClosed { link } => self.link_closed(link),
            Command::Sounded { request, sounding } => {
                self.sounded(sounding);
                self.reply(request, Reply::Done);
            }
            Command::MessageDropped => self.counters.dropped_messages += 1,
            Command::Subscribe { stream, subscribe, pid } => {
                self.subscribe(stream, *subscribe, pid)
            }
            Command::Call { request, stream, call, rules } => {
                self.call(request, stream.as_ref(), *call, &rules);
            }
            Command::AddSubscriber { stream } => self.add_subscriber(stream),
            Command::StreamClosed { stream } => {
                self.remove_subscriber(&stream);
                self.stream_closed(&stream);
            }
            Command::Teardown { request, framework } => self.operator_teardown(request, &framework),
            Command::Operate { request, switch } => self.switch(request, switch),
            Command::Storage { is_full } => {
                self.is_storage_full = is_full;
                self.review_all_later();
            }
            Command::Timer(timer) => self.timer(timer),
        }
        self.review_agents();
        self.allocator.set_awaiting_agents(!self.agents.recovered.is_empty());
        std::mem::take(&mut self.effects)
    }

    /// Ends a batch of commands. Runs a single allocation cycle for all the resources that the batch has freed.
    fn end_batch(&mut self) -> Vec<Effect> {
        if self.allocator.is_due() && !self.is_allocation_armed {
            self.allocate();
        }
        self.sample_shares();
        self.arm_allocation();
        std::mem::take(&mut self.effects)
    }

    fn snapshot(&self) -> Self::Snapshot {
        Self::snapshot(self)
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "every other effect is for the driver")]
    fn classify(effect: Effect) -> Output<Self::Write, Self::Timer, Effect> {
        match effect {
            Effect::Persist(write) => write.into(),
            Effect::ArmTimer { at, timer } => Output::Timer(at, timer),
            other => Output::Other(other),
        }
    }

    fn timer_fired(timer: Timer) -> Command {
        Command::Timer(timer)
    }
}

impl Master {
    /// Creates a master without agents and frameworks, elected at `wall`.
    pub fn new(config: Config, now: Instant, wall: Timestamp) -> Self {
        let weights = config.weights.clone().into_iter().collect();
        let mut master = Self {
            allocator: Allocator::new(config.allocator.clone()),
            config: Arc::new(config),
            now,
            wall,
            effects: Vec::new(),
            subscribers: Arc::default(),
            agents: Agents::default(),
            frameworks: Frameworks::default(),
            offers: OrdMap::new(),
            operations: Operations::default(),
            switches: Switches::default(),
            notices: InverseOfferNotices::default(),
            to_review: BTreeSet::new(),
            roster: Roster::default(),
            counters: Counters::default(),
            id_counters: IdCounters::default(),
            elected_at: wall,
            is_storage_full: false,
            is_allocation_armed: false,
            filters_end_armed: None,
        };
        master.set_weights(weights);
        master
    }

    /// Applies one command outside a batch, and returns the effects to perform. Any offers are made later, by a timer.
    ///
    /// `now` is monotonic and used for time-outs; `wall` is the corresponding wall-clock time, for display.
    /// Deterministic: equal state, times and command give equal state and effects.
    pub fn apply(&mut self, now: Instant, wall: Timestamp, command: Command) -> Vec<Effect> {
        self.effects = self.handle(Now { instant: now, wall }, command);
        self.arm_allocation();
        std::mem::take(&mut self.effects)
    }

    fn timer(&mut self, timer: Timer) {
        if self.postpone_if_storage_full(&timer) {
            return;
        }
        match timer {
            Timer::Allocate => {
                self.is_allocation_armed = false;
                self.allocate();
            }
            Timer::FiltersExpire { at } => {
                if self.filters_end_armed == Some(at) {
                    self.filters_end_armed = None;
                    self.allocate();
                }
            }
            Timer::OfferDeadline { offer } => self.offer_deadline(&offer),
            Timer::InverseFilterExpires { agent } => self.review_later(&agent),
            Timer::DrainDeadline { link } => self.drain_deadline(link),
            Timer::ResendOutcomes => self.resend_all_outcomes(),
            Timer::NextRemoval => self.removal_due(),
            Timer::Ping { agent, link } => self.ping_due(&agent, link),
            Timer::AgentDeadline { agent, link } => self.agent_deadline(&agent, link),
            Timer::ForgetUnreachable => self.prune_due(),
            Timer::RecoveryDeadline => self.recovery_deadline(),
            Timer::FailoverDeadline { framework, since } => {
                self.failover_deadline(&framework, since);
            }
        }
    }

    /// Returns the current state for readers. Costs O(1).
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            config: Arc::clone(&self.config),
            elected_at: self.elected_at,
            subscribers: self.subscribers.len(),
            agents: self.agents.registered.clone(),
            recovered_agents: self.agents.recovered.clone(),
            unreachable_agents: self.agents.unreachable.clone(),
            doubts: self.agents.doubts.clone(),
            gone_agents: self.agents.gone.clone(),
            frameworks: self.frameworks.known.clone(),
            completed_frameworks: self.frameworks.completed.clone(),
            offers: self.offers.clone(),
            inverse_offers: self.notices.offers.clone(),
            inverse_offer_answers: self.notices.answers.clone(),
            switches: self.switches.clone(),
            counters: self.counters.clone(),
            hidden_roles: Vec::new(),
            hides_flags: false,
        }
    }

    /// Arms up to two timers, each of which triggers an allocation cycle. If an allocation is due, one timer fires
    /// after the commands that are already queued. The other timer fires when the next offer filter expires.
    fn arm_allocation(&mut self) {
        if self.allocator.is_due() && !self.is_allocation_armed {
            self.is_allocation_armed = true;
            self.effects.push(Effect::ArmTimer { at: self.now, timer: Timer::Allocate });
        }
        if let Some(at) = self.allocator.next_expiry()
            && self.filters_end_armed.is_none_or(|armed| armed > at)
        {
            self.filters_end_armed = Some(at);
            self.effects.push(Effect::ArmTimer { at, timer: Timer::FiltersExpire { at } });
        }
    }

    pub(crate) fn arm(&mut self, at: Instant, timer: Timer) {
        self.effects.push(Effect::ArmTimer { at, timer });
    }

    pub(crate) fn reply(&mut self, to: RequestId, reply: Reply) {
        self.effects.push(Effect::Reply { to, reply });
    }

    pub(crate) fn refuse(&mut self, to: RequestId, refusal: Refusal) {
        self.reply(to, Reply::Refused(refusal));
    }

    pub(crate) fn send_event(&mut self, stream: &StreamId, event: Event) {
        self.count_event(stream, &event);
        self.effects.push(Effect::SendEvent { stream: stream.clone(), event: Arc::new(event) });
    }

    /// Sends an event to a framework, if it is connected.
    pub(crate) fn send_event_to(&mut self, framework: &FrameworkId, event: Event) {
        if let Some(stream) = self.frameworks.get(framework).and_then(|f| f.stream().cloned()) {
            self.send_event(&stream, event);
        }
    }

    pub(crate) fn send_frame(&mut self, link: LinkId, body: master_frame::Body) {
        let frame = MasterFrame { epoch: self.config.epoch.0, link: link.0, body: Some(body) };
        self.effects.push(Effect::SendFrame { link, frame: Box::new(frame) });
    }
}
