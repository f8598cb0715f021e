//! Turns the messages of a scheduler's driver into calls, and events into messages.

use prost::Name as _;
use proto::mesos::internal::*;
use proto::mesos::v1::offer::{Operation, operation};
use proto::mesos::v1::scheduler::{Call, Event, call, event};
use proto::mesos::v1::{Filters, FrameworkId, MasterInfo, Offer, OfferId, TaskStatus};
use web::libprocess::{AGENT, Message, Peer};
use web::operator::transport::Rejection;

use super::Step;

/// What a driver asks for.
pub(crate) enum Request {
    Login(Step),
    /// With `force`, the scheduler has just been started, and replaces any other of its framework.
    Subscribe {
        call: Box<Call>,
        force: bool,
    },
    /// The driver has been aborted, but stays connected and may still tear the framework down.
    Deactivate(FrameworkId),
    Call(Box<Call>),
}

pub(crate) fn request(sender: &Peer, message: &Message) -> Result<Request, Rejection> {
    let plain = |framework_info, force| {
        subscribe(subscribe_call::Subscribe { framework_info, force, ..Default::default() })
    };
    Ok(match message.kind() {
        AuthenticateMessage::NAME => {
            let AuthenticateMessage { pid } = message.decode()?;
            Request::Login(Step::Begin { scheduler: sender.neighbour(&pid)? })
        }
        AuthenticationStartMessage::NAME => {
            let AuthenticationStartMessage { mechanism } = message.decode()?;
            Request::Login(Step::Choose { mechanism })
        }
        AuthenticationStepMessage::NAME => {
            let AuthenticationStepMessage { data } = message.decode()?;
            Request::Login(Step::Respond(data))
        }
        RegisterFrameworkMessage::NAME => {
            plain(message.decode::<RegisterFrameworkMessage>()?.framework, None)
        }
        ReregisterFrameworkMessage::NAME => {
            let ReregisterFrameworkMessage { framework, failover } = message.decode()?;
            plain(framework, Some(failover))
        }
        DeactivateFrameworkMessage::NAME => {
            Request::Deactivate(message.decode::<DeactivateFrameworkMessage>()?.framework_id)
        }
        "mesos.scheduler.Call" => match message.decode::<SubscribeCall>()?.subscribe {
            Some(content) => subscribe(content),
            None => Request::Call(Box::new(message.decode()?)),
        },
        _ => Request::Call(Box::new(old_call(message)?)),
    })
}

fn subscribe(content: subscribe_call::Subscribe) -> Request {
    let subscribe_call::Subscribe { framework_info, force, suppressed_roles, offer_constraints } =
        content;
    let framework_id = framework_info.id.clone().filter(|id| !id.value.is_empty());
    let force = force == Some(true) || framework_id.is_none();
    let subscribe = Some(call::Subscribe { framework_info, suppressed_roles, offer_constraints });
    let r#type = Some(call::Type::Subscribe.into());
    Request::Subscribe {
        call: Box::new(Call { r#type, framework_id, subscribe, ..Call::default() }),
        force,
    }
}

/// Drivers from before Mesos 0.24, and those modelled on them, have a message for each call.
fn old_call(message: &Message) -> Result<Call, Rejection> {
    Ok(match message.kind() {
        UnregisterFrameworkMessage::NAME => {
            bare(call::Type::Teardown, message.decode::<UnregisterFrameworkMessage>()?.framework_id)
        }
        LaunchTasksMessage::NAME => launch(message.decode()?),
        ResourceRequestMessage::NAME => {
            let ResourceRequestMessage { framework_id, requests } = message.decode()?;
            let request = Some(call::Request { requests });
            Call { request, ..bare(call::Type::Request, framework_id) }
        }
        ReviveOffersMessage::NAME => {
            let ReviveOffersMessage { framework_id, roles } = message.decode()?;
            Call { revive: Some(call::Revive { roles }), ..bare(call::Type::Revive, framework_id) }
        }
        KillTaskMessage::NAME => {
            let KillTaskMessage { framework_id, task_id, kill_policy } = message.decode()?;
            let kill = Some(call::Kill { task_id, agent_id: None, kill_policy });
            Call { kill, ..bare(call::Type::Kill, framework_id) }
        }
        StatusUpdateAcknowledgementMessage::NAME => {
            let StatusUpdateAcknowledgementMessage { agent_id, framework_id, task_id, uuid } =
                message.decode()?;
            let acknowledge = Some(call::Acknowledge { agent_id, task_id, uuid });
            Call { acknowledge, ..bare(call::Type::Acknowledge, framework_id) }
        }
        ReconcileTasksMessage::NAME => {
            let ReconcileTasksMessage { framework_id, statuses } = message.decode()?;
            let task =
                |TaskStatus { task_id, agent_id, .. }| call::reconcile::Task { task_id, agent_id };
            let reconcile =
                Some(call::Reconcile { tasks: statuses.into_iter().map(task).collect() });
            Call { reconcile, ..bare(call::Type::Reconcile, framework_id) }
        }
        FrameworkToExecutorMessage::NAME => {
            let FrameworkToExecutorMessage { agent_id, framework_id, executor_id, data } =
                message.decode()?;
            let message = Some(call::Message { agent_id, executor_id, data });
            Call { message, ..bare(call::Type::Message, framework_id) }
        }
        _ => return Err(message.unknown()),
    })
}

fn launch(message: LaunchTasksMessage) -> Call {
    let LaunchTasksMessage { framework_id, tasks, filters, offer_ids } = message;
    if tasks.is_empty() {
        return decline(framework_id, offer_ids, filters);
    }
    let operations = vec![Operation {
        r#type: Some(operation::Type::Launch.into()),
        launch: Some(operation::Launch { task_infos: tasks }),
        ..Operation::default()
    }];
    let accept = Some(call::Accept { offer_ids, operations, filters });
    Call { accept, ..bare(call::Type::Accept, framework_id) }
}

pub(crate) fn decline(id: FrameworkId, offer_ids: Vec<OfferId>, filters: Option<Filters>) -> Call {
    Call { decline: Some(call::Decline { offer_ids, filters }), ..bare(call::Type::Decline, id) }
}

pub(crate) fn bare(kind: call::Type, framework: FrameworkId) -> Call {
    Call { r#type: Some(kind.into()), framework_id: Some(framework), ..Call::default() }
}

/// Writes the messages for one scheduler.
#[derive(Debug)]
pub(crate) struct Writer {
    pub(crate) framework: FrameworkId,
    pub(crate) master: MasterInfo,
    /// Whether the driver may send its messages for executors straight to the agents. They cannot tell who it is.
    pub(crate) names_agents: bool,
}

impl Writer {
    /// Confirms a subscription.
    pub(crate) fn greeting(&self, is_first: bool) -> Message {
        let (framework_id, master_info) = (self.framework.clone(), self.master.clone());
        match is_first {
            true => Message::of(&FrameworkRegisteredMessage { framework_id, master_info }),
            false => Message::of(&FrameworkReregisteredMessage { framework_id, master_info }),
        }
    }

    /// `None` for an event that drivers have no callback for.
    pub(crate) fn message(&self, event: Event) -> Option<Message> {
        let framework_id = self.framework.clone();
        Some(match event.r#type() {
            event::Type::Offers => {
                let offers = event.offers?.offers;
                let pids = offers.iter().map(|it| self.agent(it).unwrap_or_default()).collect();
                Message::of(&ResourceOffersMessage { offers, pids })
            }
            event::Type::Rescind => rescind(event.rescind?.offer_id),
            event::Type::Update => self.update(event.update?.status),
            event::Type::Message => {
                let event::Message { agent_id, executor_id, data } = event.message?;
                Message::of(&ExecutorToFrameworkMessage {
                    agent_id,
                    framework_id,
                    executor_id,
                    data,
                })
            }
            event::Type::Failure => {
                let event::Failure { agent_id, executor_id, status } = event.failure?;
                let (agent_id, status) = (agent_id?, status.unwrap_or(-1));
                match executor_id {
                    Some(executor_id) => Message::of(&ExitedExecutorMessage {
                        agent_id,
                        framework_id,
                        executor_id,
                        status,
                    }),
                    None => Message::of(&LostSlaveMessage { agent_id }),
                }
            }
            event::Type::Error => error(event.error?.message),
            event::Type::Subscribed
            | event::Type::InverseOffers
            | event::Type::RescindInverseOffer
            | event::Type::UpdateOperationStatus
            | event::Type::Heartbeat
            | event::Type::Unknown => return None,
        })
    }

    fn agent(&self, offer: &Offer) -> Option<String> {
        let address = &offer.url.as_ref().filter(|_| self.names_agents)?.address;
        Some(format!("{AGENT}@{}:{}", address.ip(), address.port))
    }

    fn update(&self, status: TaskStatus) -> Message {
        let pid = status.uuid.as_ref().and(self.master.pid.clone());
        let update = StatusUpdate {
            framework_id: self.framework.clone(),
            executor_id: status.executor_id.clone(),
            agent_id: status.agent_id.clone(),
            timestamp: status.timestamp(),
            uuid: status.uuid.clone(),
            status,
        };
        Message::of(&StatusUpdateMessage { update, pid })
    }
}

pub(crate) fn rescind(offer_id: OfferId) -> Message {
    Message::of(&RescindResourceOfferMessage { offer_id })
}

/// The driver aborts, and passes the text to its scheduler.
pub(crate) fn error(text: impl Into<String>) -> Message {
    Message::of(&FrameworkErrorMessage { message: text.into() })
}
