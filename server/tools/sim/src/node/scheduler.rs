//! Marathon's scheduler API client, modelled on `server/marathon/service/src/scheduler.rs`.
//!
//! It has one event stream and makes its calls sequentially. Any failure ends the subscription. Queued calls are then
//! sent on the next subscription; a call in flight may or may not have been carried out.

use std::collections::VecDeque;
use std::time::Duration;

use coordination::Election;
use marathon_core::effect::Call;
use marathon_core::{Command, Framework};
use marathon_messages::{
    call_to_v1, inverse_offers_from_v1, offer_from_v1, report_from_v1, status_from_v1,
};
use master_core::StreamId;
use model::protocol::OwnLabel;
use model::{FrameworkId, OfferId};
use proto::mesos::v1;
use proto::mesos::v1::framework_info::Capability;
use proto::mesos::v1::framework_info::capability::Type as Kind;
use proto::mesos::v1::scheduler::call::Subscribe;
use proto::mesos::v1::scheduler::event::Type;

use crate::event::{Caller, Event, Message, NodeEvent, ProcessId, Side};
use crate::network;
use crate::world::World;

/// Pause after a failed subscription; doubles up to [`LONGEST_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// How long to wait for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// The error that the master returns for a framework id that can no longer be used.
const REMOVED: &str = "Framework has been removed";

/// The state of one of the leader's two clients.
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// Unique in the run.
    pub(super) id: u64,
    pub(super) kind: Framework,
    pub(super) calls: VecDeque<Call>,
    subscription: Option<Subscription>,
    pause: Option<Duration>,
    waits_for_master: bool,
    last_call_number: u64,
}

#[derive(Debug)]
struct Subscription {
    /// Node of the master.
    node: usize,
    connection: u64,
    stream: StreamId,
    framework: Option<FrameworkId>,
    /// Number of the call in flight.
    call_in_flight: Option<u64>,
}

impl World {
    /// Only a run that needs the roster asks for it, since its events would give every seed another course.
    fn needs_roster(&self) -> bool {
        self.check.every_agent.is_some()
            || self.check.ties.is_some()
            || self.check.replicas.is_some()
            || self.check.data.is_some()
            || self.check.content.is_some()
            || self.check.losses.is_some()
    }

    pub(super) fn start_scheduler(&mut self, node: usize, id: u64, kind: Framework) {
        let Some(marathon) = &mut self.nodes[node].marathon else { return };
        marathon.schedulers.push(Scheduler {
            id,
            kind,
            calls: VecDeque::new(),
            subscription: None,
            pause: None,
            waits_for_master: false,
            last_call_number: 0,
        });
        self.schedule_node_event(node, Duration::ZERO, NodeEvent::Subscribe { client: id });
    }

    fn scheduler(&mut self, node: usize, client: u64) -> Option<&mut Scheduler> {
        self.nodes[node].marathon.as_mut()?.schedulers.iter_mut().find(|it| it.id == client)
    }

    pub(super) fn clients_of(&self, node: usize) -> Vec<u64> {
        self.nodes[node].marathon.iter().flat_map(|it| &it.schedulers).map(|it| it.id).collect()
    }

    /// Subscribes to the leading master, or waits until there is one.
    pub(crate) fn subscribe(&mut self, node: usize, client: u64) {
        let leader = self.nodes[node].known_master;
        let Some(scheduler) = self.scheduler(node, client).filter(|it| it.subscription.is_none())
        else {
            return;
        };
        scheduler.waits_for_master = leader.is_none();
        let (Some(master), of) = (leader, scheduler.kind) else { return };
        let framework = self.nodes[node].marathon.as_ref().and_then(|it| of.id(&it.published));
        let is_open = self.is_responsive(ProcessId::Node(master));
        // Subscribing fails on a full disk, because the master must store a subscription before it responds.
        let is_open = is_open && !self.nodes[master].disk.is_full;
        let Some(master_leadership) =
            self.leadership_of(master, Election::Mesos).filter(|_| is_open)
        else {
            return self.subscription_failed(node, client);
        };
        let stream = StreamId::new(format!("stream-{}", self.random.next()));
        let incarnation = self.nodes[node].incarnation;
        let kind = network::Kind::Stream { marathon: node, client, stream: stream.clone() };
        let connection = self.connect(kind, master, master_leadership, incarnation);
        if let Some(master) = &mut self.nodes[master].master {
            master.streams.insert(stream.clone(), connection);
        }
        if let Some(scheduler) = self.scheduler(node, client) {
            scheduler.subscription = Some(Subscription {
                node: master,
                connection,
                stream: stream.clone(),
                framework: None,
                call_in_flight: None,
            });
        }
        let subscribe = Box::new(subscribe_call(framework.as_ref(), self.needs_roster()));
        self.enqueue_for_master(
            master,
            master_core::Command::Subscribe { stream, subscribe, pid: None },
        );
    }

    fn subscription_failed(&mut self, node: usize, client: u64) {
        let Some(scheduler) = self.scheduler(node, client) else { return };
        let pause = scheduler.pause.unwrap_or(FIRST_PAUSE);
        scheduler.pause = Some((pause * 2).min(LONGEST_PAUSE));
        let of = scheduler.kind;
        self.enqueue_for_marathon(node, of.address(Command::Disconnected));
        self.schedule_node_event(node, pause, NodeEvent::Subscribe { client });
    }

    /// Ends the subscription. Also opens a new one if `is_resumed` is set.
    pub(crate) fn end_subscription(&mut self, node: usize, client: u64, is_resumed: bool) {
        let Some(scheduler) = self.scheduler(node, client) else { return };
        let Some(subscription) = scheduler.subscription.take() else { return };
        if subscription.framework.is_some() {
            scheduler.pause = None;
        }
        self.trace.note(self.now, || format!("node {node}: Marathon's subscription ended"));
        self.send(subscription.connection, Side::Master, Message::Fin);
        if is_resumed {
            self.subscription_failed(node, client);
        }
    }

    /// Resubscribes if another master leads now.
    pub(crate) fn master_may_have_changed(&mut self, node: usize) {
        let leader = self.nodes[node].known_master;
        for client in self.clients_of(node) {
            let Some(scheduler) = self.scheduler(node, client) else { continue };
            match &scheduler.subscription {
                // Masters are compared only by address, so Marathon does not resubscribe here if the same master is
                // re-elected.
                Some(it) if leader != Some(it.node) => self.end_subscription(node, client, true),
                None if scheduler.waits_for_master => self.subscribe(node, client),
                Some(_) | None => {}
            }
        }
    }

    /// Handles an event on the stream, or the end of the stream.
    pub(crate) fn stream_receives(
        &mut self,
        node: usize,
        client: u64,
        connection: u64,
        message: Message,
    ) {
        let Some(scheduler) = self.scheduler(node, client) else {
            return;
        };
        let (of, current) = (scheduler.kind, scheduler.subscription.as_mut());
        let Some(subscription) = current.filter(|s| s.connection == connection) else { return };
        let Message::Event(event) = message else {
            return self.end_subscription(node, client, true);
        };
        let command = match command_of(&event) {
            Ok(Some(command)) => command,
            Ok(None) => return,
            Err(message) => {
                if message == REMOVED {
                    self.enqueue_for_marathon(node, of.address(Command::FrameworkRemoved));
                }
                return self.end_subscription(node, client, true);
            }
        };
        if let Command::Subscribed { framework, .. } = &command {
            subscription.framework = Some(framework.clone());
        }
        if let Command::StatusUpdate(update) = &command {
            self.trace.note(self.now, || {
                format!(
                    "node {node}: update: {} is {:?} ({:?})",
                    update.task, update.state, update.reason
                )
            });
        }
        self.framework_receives(&command);
        self.enqueue_for_marathon(node, of.address(command));
        self.send_next_call(node, client);
    }

    /// Sends the oldest waiting call if none is in flight.
    pub(crate) fn send_next_call(&mut self, node: usize, client: u64) {
        let incarnation = self.nodes[node].incarnation;
        let Some(scheduler) = self.scheduler(node, client) else { return };
        let Some(subscription) = &mut scheduler.subscription else { return };
        let Some(framework) = subscription.framework.clone() else { return };
        if subscription.call_in_flight.is_some() {
            return;
        }
        let Some(call) = scheduler.calls.pop_front() else { return };
        scheduler.last_call_number += 1;
        let number = scheduler.last_call_number;
        subscription.call_in_flight = Some(number);
        let (master, stream) = (subscription.node, subscription.stream.clone());
        let caller = Caller { node, incarnation, client, number };
        let info = subscribe_call(Some(&framework), self.needs_roster()).framework_info;
        let call = Box::new(call_to_v1(&call, &info));
        let delay = self.random.micros(30, 3_000);
        if !self.faults.loses_calls || !self.random.percent(10) {
            let what = Event::CallArrives { node: master, caller, stream, call };
            self.schedule(self.now + delay, what);
        }
        self.schedule_node_event(node, ANSWER_TIMEOUT, NodeEvent::CallOverdue { client, number });
    }

    pub(crate) fn call_answered(&mut self, node: usize, client: u64, number: u64, is_ok: bool) {
        let Some(scheduler) = self.scheduler(node, client) else {
            return;
        };
        let Some(subscription) = &mut scheduler.subscription else { return };
        if subscription.call_in_flight != Some(number) {
            return; // The call belongs to an earlier subscription, or was answered before its time-out.
        }
        subscription.call_in_flight = None;
        if is_ok {
            self.send_next_call(node, client);
        } else {
            self.end_subscription(node, client, true);
        }
    }

    /// Returns the connection of the youngest client's event stream.
    pub(crate) fn stream_of(&self, node: usize) -> Option<u64> {
        let scheduler = self.nodes[node].marathon.as_ref()?.schedulers.last()?;
        Some(scheduler.subscription.as_ref()?.connection)
    }
}

/// Converts a scheduler event to the matching core command, if any. An ERROR event becomes an `Err` that holds the
/// event's message.
fn command_of(event: &v1::scheduler::Event) -> Result<Option<Command>, String> {
    let kind = event.r#type.and_then(|kind| Type::try_from(kind).ok()).unwrap_or(Type::Unknown);
    Ok(match kind {
        Type::Subscribed => event.subscribed.as_ref().map(|subscribed| Command::Subscribed {
            framework: FrameworkId::generate(format_args!("{}", subscribed.framework_id.value)),
            master: "10.0.0.1:5050".to_owned(),
        }),
        Type::Offers => event.offers.as_ref().map(|offers| {
            Command::Offers(offers.offers.iter().filter_map(|it| offer_from_v1(it, None)).collect())
        }),
        Type::Rescind => event.rescind.as_ref().map(|rescind| {
            Command::Rescinded(OfferId::generate(format_args!("{}", rescind.offer_id.value)))
        }),
        Type::InverseOffers => {
            event.inverse_offers.as_ref().map(inverse_offers_from_v1).map(Command::InverseOffers)
        }
        Type::RescindInverseOffer => event.rescind_inverse_offer.as_ref().map(|rescind| {
            Command::InverseOfferRescinded(OfferId::generate(format_args!(
                "{}",
                rescind.inverse_offer_id.value
            )))
        }),
        Type::Update => event
            .update
            .as_ref()
            .and_then(|update| status_from_v1(&update.status))
            .map(Command::StatusUpdate),
        Type::Message => event.message.as_ref().and_then(|it| report_from_v1(it, None)),
        Type::Error => {
            return Err(event.error.as_ref().map(|e| e.message.clone()).unwrap_or_default());
        }
        Type::Heartbeat | Type::Failure | Type::UpdateOperationStatus | Type::Unknown => None,
    })
}

fn subscribe_call(framework: Option<&FrameworkId>, follows_agents: bool) -> Subscribe {
    let labels = [OwnLabel::MovesTasks.key()]
        .into_iter()
        .chain(follows_agents.then_some(OwnLabel::FollowsAgents.key()));
    let label = |key: &str| v1::Label { key: key.to_owned(), value: Some("true".to_owned()) };
    let capability = |kind: Kind| Capability { r#type: Some(kind.into()) };
    Subscribe {
        framework_info: v1::FrameworkInfo {
            user: "root".to_owned(),
            name: "marathon".to_owned(),
            id: framework.map(|id| v1::FrameworkId { value: id.to_string() }),
            failover_timeout: Some(604_800.0),
            checkpoint: Some(true),
            roles: vec!["*".to_owned()],
            capabilities: [Kind::PartitionAware, Kind::RegionAware, Kind::MultiRole]
                .map(capability)
                .into(),
            labels: Some(v1::Labels { labels: labels.map(label).collect() }),
            ..v1::FrameworkInfo::default()
        },
        ..Subscribe::default()
    }
}
