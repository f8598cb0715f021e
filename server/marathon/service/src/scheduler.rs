//! Client of the Mesos scheduler API. It keeps one subscription to the leading Mesos master, for apps or for jobs.
//!
//! Both calls and events are encoded as Protobuf. Requests are sent one at a time, so the master receives the calls in the
//! order in which Marathon issued them. If the master is too busy for a call, the call is retried and the subscription
//! is kept. Any other failure ends the subscription. The next subscription starts with a reconciliation, which makes up
//! for any calls and events that were lost.

mod calls;
mod connection;
mod refused;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordination::Lease;
use marathon_core::effect::Call;
use marathon_core::{Command, Framework, Marathon, Snapshot};
use marathon_messages::{
    call_to_v1, inverse_offers_from_v1, offer_from_v1, report_from_v1, status_from_v1,
};
use model::protocol::{Addressee, OwnLabel};
use model::{FrameworkId, OfferId, Role};
use proto::mesos::v1;
use proto::mesos::v1::scheduler::event::Type;
use tokio::sync::watch;
use tracing::{debug, error, info, warn};
use wire::marathon::{Event, FrameworkMessage};

use self::calls::Backlog;
pub(super) use self::calls::{Calls, Outgoing, calls};
use host::clock::Clock;
use net::discovery::master_address;

use self::connection::{Connection, ConnectionError, Stream, Subscription};
use self::refused::Roles;
use super::config::MarathonConfig;
use super::event_stream::Events;
use super::metrics::Metrics;
use super::secrets;

/// Pause after a failed subscription, doubling up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(20);
/// Longest pause between attempts to subscribe.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// Longest pause between attempts to send a call to a busy master.
const MAX_BUSY_PAUSE: Duration = Duration::from_secs(1);
/// The subscription ends if no event arrives for this many heartbeat intervals.
const MAX_MISSED_HEARTBEATS: f64 = 5.0;
/// Heartbeat interval in seconds. Used until the master specifies an interval.
const HEARTBEAT_SECONDS: f64 = 15.0;
/// The error message that the master sends when a framework id can no longer be used.
const REMOVED: &str = "Framework has been removed";

/// Marathon's side of the connection to Mesos.
pub(super) struct Scheduler {
    pub(super) framework: Framework,
    pub(super) config: MarathonConfig,
    pub(super) core: driver::Handle<Marathon>,
    /// Content of the leading master's election node.
    pub(super) master: watch::Receiver<Option<Bytes>>,
    pub(super) calls: Outgoing,
    pub(super) events: Events,
    pub(super) metrics: Metrics,
}

/// Why a subscription ended.
#[derive(Debug, thiserror::Error)]
enum Ended {
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("the master reported an error: {0}")]
    Refused(String),
    #[error("the leading master has changed")]
    MasterChanged,
    #[error("Marathon's main loop has stopped")]
    NoCore,
}

impl Scheduler {
    /// Stays subscribed to the leading master, reconnecting as needed, until the core stops.
    pub(super) async fn run(mut self) {
        let is_needed =
            |state: &Arc<Snapshot>| self.framework == Framework::Apps || state.jobs.is_in_use();
        if self.core.subscribe().wait_for(is_needed).await.is_err() {
            return;
        }
        let mut pause = FIRST_PAUSE;
        loop {
            let Some(address) = self.leading_master().await else { return };
            self.core.lease().held().await;
            let (was_subscribed, ended) = self.subscribe(&address).await;
            if was_subscribed {
                pause = FIRST_PAUSE;
            }
            if matches!(ended, Ended::NoCore)
                || self.core.send(self.framework.address(Command::Disconnected)).await.is_err()
            {
                return;
            }
            warn!(master = %address, "subscription to the Mesos master `{address}` ended: {ended}");
            pause = tokio::select! {
                () = tokio::time::sleep(pause) => (pause * 2).min(MAX_PAUSE),
                () = changed(&mut self.master, &address) => FIRST_PAUSE,
            };
        }
    }

    /// Waits for a leading master and returns its `host:port`.
    async fn leading_master(&mut self) -> Option<String> {
        loop {
            let content = self.master.borrow_and_update().clone();
            if let Some(address) = content.as_deref().and_then(master_address) {
                return Some(address);
            }
            self.master.changed().await.ok()?;
        }
    }

    /// Subscribes and stays subscribed as long as possible. Returns whether the master accepted the subscription, and
    /// why the subscription ended.
    async fn subscribe(&mut self, address: &str) -> (bool, Ended) {
        let kind = self.framework;
        let call = subscribe_call(&self.config, kind, kind.id(&self.core.snapshot()).as_ref());
        let connection = Connection::new(address, self.config.login.clone());
        let subscribed = tokio::select! {
            subscribed = connection.subscribe(&call) => subscribed,
            () = changed(&mut self.master, address) => return (false, Ended::MasterChanged),
        };
        let subscription = match subscribed {
            Ok(subscription) => subscription,
            Err(error) => return (false, error.into()),
        };
        let (accepted, mut accepted_id) = watch::channel(None);
        let stream = subscription.stream.clone();
        let (core, calls) = (self.core.clone(), &mut self.calls);
        let lease = core.lease().clone();
        let (state, seal) = (core.clone(), self.config.seal.as_ref());
        let offsite = self.config.offsite.as_ref();
        let encode = move |call: &mut Call, framework: &v1::FrameworkInfo| {
            secrets::add_keys(call, seal, offsite);
            let mut message = call_to_v1(call, framework);
            secrets::fill_in(&mut message, seal, &state.snapshot());
            message
        };
        let reading = read(
            subscription,
            connection.address(),
            (core, kind),
            accepted,
            calls.backlog(),
            &self.events,
            &self.metrics,
        );
        let sending = async {
            let id = accepted_id.wait_for(Option::is_some).await.ok().and_then(|id| id.clone());
            let Some(id) = id else { return std::future::pending().await };
            let framework = framework_info(&self.config, kind, Some(&id));
            send(&lease, &connection, &stream, &framework, calls, encode).await
        };
        let ended = tokio::select! {
            ended = reading => ended,
            ended = sending => ended,
            () = changed(&mut self.master, address) => Ended::MasterChanged,
        };
        (accepted_id.borrow().is_some(), ended)
    }
}

/// Resolves when `address` is no longer the leading master.
async fn changed(master: &mut watch::Receiver<Option<Bytes>>, address: &str) {
    let is_other = |content: &Option<Bytes>| {
        content.as_deref().and_then(master_address).as_deref() != Some(address)
    };
    if master.wait_for(is_other).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Turns events into commands until the stream ends. The first event must be SUBSCRIBED.
async fn read(
    mut subscription: Subscription,
    address: &str,
    (core, kind): (driver::Handle<Marathon>, Framework),
    accepted: watch::Sender<Option<FrameworkId>>,
    mut backlog: Backlog,
    events: &Events,
    metrics: &Metrics,
) -> Ended {
    let mut idle_timeout = Duration::from_secs_f64(MAX_MISSED_HEARTBEATS * HEARTBEAT_SECONDS);
    let mut home = None;
    loop {
        let event = match subscription.next(idle_timeout).await {
            Ok(event) => event,
            Err(error) => return error.into(),
        };
        let subscribed = event.subscribed.as_ref();
        if let Some(seconds) = subscribed.and_then(|s| s.heartbeat_interval_seconds) {
            idle_timeout = Duration::try_from_secs_f64(MAX_MISSED_HEARTBEATS * seconds)
                .unwrap_or(idle_timeout);
        }
        let is_executor = |id: &str| Addressee::of(id).is_none();
        if let Some(message) =
            event.message.as_ref().filter(|it| is_executor(&it.executor_id.value))
        {
            events.publish(framework_message(message));
        }
        if let Some(master) = subscribed.and_then(|it| it.master_info.as_ref()) {
            home.clone_from(&master.domain);
        }
        let command = match command(event, address, home.as_ref()) {
            Ok(command) => command,
            Err(message) => {
                if message == REMOVED
                    && core.send(kind.address(Command::FrameworkRemoved)).await.is_err()
                {
                    return Ended::NoCore;
                }
                return Ended::Refused(message);
            }
        };
        let Some(command) = command else { continue };
        let framework = match &command {
            Command::Subscribed { framework, .. } => Some(framework.clone()),
            _ => None,
        };
        let command = kind.address(command);
        metrics.count_command(&command);
        if core.send(command).await.is_err() {
            return Ended::NoCore;
        }
        if let Some(framework) = framework {
            info!(framework.id = %framework, master = %address, "subscribed to the Mesos master `{address}`");
            accepted.send_replace(Some(framework));
        }
        // Stop reading events while many calls to the master are queued. This cannot deadlock. The code that sends the
        // calls waits for only one event, SUBSCRIBED, which comes first and has already been handled at this point.
        backlog.wait_for_room().await;
    }
}

/// Converts an executor's message to an event. The message changes no state, so the event is published without going
/// through the core.
fn framework_message(message: &v1::scheduler::event::Message) -> Event {
    Event::FrameworkMessage(FrameworkMessage {
        slave_id: message.agent_id.value.clone(),
        executor_id: message.executor_id.value.clone(),
        message: message.data.iter().map(|byte| byte.cast_signed()).collect(),
        timestamp: Clock.wall().to_rfc3339_millis(),
    })
}

/// The command that results from an event, if any. An ERROR event returns its message as the error.
fn command(
    event: v1::scheduler::Event,
    address: &str,
    home: Option<&v1::DomainInfo>,
) -> Result<Option<Command>, String> {
    let kind = event.r#type.and_then(|kind| Type::try_from(kind).ok()).unwrap_or(Type::Unknown);
    Ok(match kind {
        Type::Subscribed => event
            .subscribed
            .and_then(|subscribed| FrameworkId::named(&subscribed.framework_id.value))
            .map(|framework| Command::Subscribed { framework, master: address.to_owned() }),
        Type::Offers => event.offers.map(|offers| {
            Command::Offers(offers.offers.iter().filter_map(|it| offer_from_v1(it, home)).collect())
        }),
        Type::Rescind => {
            event.rescind.and_then(|it| OfferId::named(&it.offer_id.value)).map(Command::Rescinded)
        }
        Type::InverseOffers => {
            event.inverse_offers.as_ref().map(inverse_offers_from_v1).map(Command::InverseOffers)
        }
        Type::RescindInverseOffer => event
            .rescind_inverse_offer
            .as_ref()
            .and_then(|it| OfferId::named(&it.inverse_offer_id.value))
            .map(Command::InverseOfferRescinded),
        Type::Update => event
            .update
            .and_then(|update| status_from_v1(&update.status))
            .map(Command::StatusUpdate),
        Type::Error => {
            return Err(event.error.map(|error| error.message).unwrap_or_default());
        }
        Type::Message => event.message.as_ref().and_then(|it| report_from_v1(it, home)),
        Type::Heartbeat | Type::Failure | Type::UpdateOperationStatus | Type::Unknown => None,
    })
}

/// Sends the core's calls in order until one fails.
async fn send(
    lease: &Lease,
    connection: &Connection,
    stream: &Stream,
    framework: &v1::FrameworkInfo,
    calls: &mut Outgoing,
    encode: impl Fn(&mut Call, &v1::FrameworkInfo) -> v1::scheduler::Call,
) -> Ended {
    let mut roles =
        Roles::new(framework.roles.first().map_or_else(Role::any, |it| Role::from(it.as_str())));
    while let Some(mut call) = calls.next().await {
        if !roles.screen(&mut call) {
            continue;
        }
        let mut messages = vec![encode(&mut call, framework)];
        while matches!(call, Call::Acknowledge { .. })
            && messages.len() < stream.max_acknowledgements
            && let Some(mut next) = calls.next_acknowledgement()
        {
            messages.push(encode(&mut next, framework));
        }
        debug!(?call, "calling the Mesos master");
        match send_one(lease, connection, stream, &messages).await {
            Ok(()) => {}
            Err(error) if error.is_refusal() && matches!(call, Call::SetRoles(_)) => {
                let role = roles.refuse_newest();
                error!(
                    "some apps or jobs cannot start without the role `{role}`; allow it in the master's --roles and ACLs: {error}"
                );
            }
            Err(error) => return error.into(),
        }
    }
    Ended::NoCore
}

/// Sends one request, and retries while the master is too busy to accept it.
async fn send_one(
    lease: &Lease,
    connection: &Connection,
    stream: &Stream,
    calls: &[v1::scheduler::Call],
) -> Result<(), ConnectionError> {
    let mut pause = FIRST_PAUSE;
    loop {
        // Send a call only while this process holds the leader's lease. If the lease has expired, even a call that was
        // queued earlier must wait until the lease is renewed.
        lease.held().await;
        match connection.call(stream, calls).await {
            // The master did not accept the call, so retry the call. Retrying cannot hide a master that is gone for
            // good, because the code that reads the event stream detects that case.
            Err(error) if error.is_busy() => {
                warn!("the Mesos master is busy, retrying the call: {error}");
            }
            outcome => return outcome,
        }
        tokio::time::sleep(pause).await;
        pause = (pause * 2).min(MAX_BUSY_PAUSE);
    }
}

/// The SUBSCRIBE call.
fn subscribe_call(
    config: &MarathonConfig,
    kind: Framework,
    framework: Option<&FrameworkId>,
) -> v1::scheduler::Call {
    let framework_info = framework_info(config, kind, framework);
    v1::scheduler::Call {
        framework_id: framework_info.id.clone(),
        r#type: Some(v1::scheduler::call::Type::Subscribe.into()),
        subscribe: Some(v1::scheduler::call::Subscribe { framework_info, ..Default::default() }),
        ..v1::scheduler::Call::default()
    }
}

fn framework_info(
    config: &MarathonConfig,
    of: Framework,
    framework: Option<&FrameworkId>,
) -> v1::FrameworkInfo {
    use v1::framework_info::Capability;
    use v1::framework_info::capability::Type as Kind;
    let id = framework.map(|id| v1::FrameworkId { value: id.to_string() });
    let capabilities =
        [Kind::PartitionAware, Kind::RegionAware, Kind::MultiRole, Kind::GpuResources];
    let label = |key: &str| v1::Label { key: key.to_owned(), value: Some("true".to_owned()) };
    let capability = |kind: Kind| Capability { r#type: Some(kind.into()) };
    let (name, page, labels) = match of {
        Framework::Apps => (
            &*config.framework_name,
            "",
            &[OwnLabel::Progress.key(), OwnLabel::MovesTasks.key(), OwnLabel::FollowsAgents.key()]
                [..],
        ),
        // With this label, a drain gives runs the time to finish.
        Framework::Jobs => ("jobs", "/ui/jobs", &[OwnLabel::MovesTasks.key()][..]),
    };
    v1::FrameworkInfo {
        user: config.mesos_user.clone(),
        principal: config.core.principal.clone(),
        name: name.to_owned(),
        id,
        failover_timeout: Some(config.failover_timeout.as_secs_f64()),
        checkpoint: Some(true),
        roles: vec![config.core.role.to_string()],
        hostname: Some(config.hostname.clone()),
        webui_url: Some(config.webui_url() + page),
        capabilities: capabilities.map(capability).into(),
        labels: Some(v1::Labels { labels: labels.iter().copied().map(label).collect() }),
        ..v1::FrameworkInfo::default()
    }
}

#[cfg(test)]
mod tests;
