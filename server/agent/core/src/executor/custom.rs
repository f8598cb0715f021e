//! An executor that a framework brings along. It runs its tasks as it likes, and reports on them over the executor API.

use std::sync::Arc;
use std::time::Duration;

use imbl::OrdSet;
use model::protocol::OwnLabel;
use model::{Instant, RequestId};
use proto::mesos::v1;
use serde::{Deserialize, Serialize};

use super::demand::Demand;
use super::group::Holding;
use crate::container::Limits;

/// What the agent knows of a custom executor, besides its container.
#[derive(Debug, Clone, PartialEq)]
pub struct Custom {
    /// Its description, without the values of secrets.
    pub info: Arc<v1::ExecutorInfo>,
    /// The launch that started it. The master tells its runs apart by this id. It is empty for a hidden executor.
    pub launch_id: String,
    /// Whether it receives events.
    pub session: Session,
    /// Why the agent is ending it, if it is.
    pub ending: Option<Ending>,
    /// The tasks that it has not been sent yet, by number.
    pub queued: OrdSet<u64>,
    /// Whether it may have been sent a task.
    pub(crate) has_had_task: bool,
    /// When it has to have subscribed.
    pub(crate) subscribe_by: Option<Instant>,
    /// What it and its live tasks ask for.
    pub(crate) demand: Demand,
    pub(crate) sizing: Sizing,
    /// `None` unless it is a default executor, which has no program that could subscribe or take tasks.
    pub(crate) holding: Option<Holding>,
}

/// The state of an executor's event stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Session {
    /// It has never subscribed.
    New,
    /// It receives its events in the answer to this request.
    Open(RequestId),
    /// Its stream has ended, or may have ended with an earlier agent process.
    Broken,
}

/// Why the agent ends a custom executor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ending {
    /// It is told to end, and is killed after its grace period.
    Shutdown,
    /// It did not subscribe in time after its start.
    NotRegistered,
    /// It did not subscribe again in time.
    NotReregistered,
}

/// How far the container's limits have followed the demand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sizing {
    /// After a restart of the agent, or a change that failed.
    Unknown,
    /// The container has these limits. They are lowered only after a delay, since the next task often needs them again.
    Set { limits: Limits, is_shrink_planned: bool },
    /// The engine is setting limits that suffice for the tasks with numbers below `covers`.
    Changing { limits: Limits, covers: u64 },
}

impl Custom {
    pub(crate) fn new(info: v1::ExecutorInfo, launch_id: String) -> Self {
        Self {
            demand: Demand::of(&info.resources, &Default::default()),
            holding: (info.r#type() == v1::executor_info::Type::Default).then(Holding::default),
            info: Arc::new(info),
            launch_id,
            session: Session::New,
            ending: None,
            queued: OrdSet::new(),
            has_had_task: false,
            subscribe_by: None,
            sizing: Sizing::Unknown,
        }
    }

    /// The request that its events go to.
    pub(crate) fn stream(&self) -> Option<RequestId> {
        match self.session {
            Session::Open(stream) => Some(stream),
            Session::New | Session::Broken => None,
        }
    }

    /// Whether its framework wants it shut down if it does not carry out a kill.
    pub(crate) fn has_enforced_kills(&self) -> bool {
        OwnLabel::EnforceKills.is_on_in(self.info.labels.as_ref())
    }

    /// The time between SHUTDOWN and the kill, if it asks for one.
    pub(crate) fn requested_grace(&self) -> Option<Duration> {
        let nanoseconds = self.info.shutdown_grace_period.as_ref()?.nanoseconds;
        u64::try_from(nanoseconds).ok().map(Duration::from_nanos)
    }
}

/// What the container of an executor runs, in the form of a task, so that it is checked and translated like one.
pub(crate) fn program_of(info: &v1::ExecutorInfo) -> v1::TaskInfo {
    v1::TaskInfo {
        command: info.command.clone(),
        container: info.container.clone(),
        resources: info.resources.clone(),
        ..v1::TaskInfo::default()
    }
}
