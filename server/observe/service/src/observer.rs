//! What Marathon's leader can see: its own state, the history, the other leader and the agents' sandboxes.

use std::sync::Arc;

use console_data::ConsoleError;
use coordination::NoSpace;
use marathon_core::access::Scope;
use marathon_core::{Settings, Snapshot};
use marathon_service::Handle;
use marathon_service::http::scope_of;
use model::Instant;
use observe_core::attention::roles::Standing;
use observe_core::attention::volume_use::Measure;
use store::History;
use web::auth::Caller;

use crate::alerts::Board;
use crate::attention::edge::Edge;
use crate::attention::masters::Masters;
use crate::attention::{Peer, ROLES_PATH, VOLUME_USE_PATH};
use crate::logs::Suspects;
use crate::output::LastLines;
use crate::sandboxes::MasterFiles;

/// Source of Marathon's current state.
pub trait Marathon: Send + Sync + 'static {
    /// Latest stored state; `None` while this process is not the leader.
    fn snapshot(&self) -> Option<Arc<Snapshot>>;
    /// Current monotonic time, read from the same clock that snapshots use.
    fn now(&self) -> Instant;
    /// Marathon's settings.
    fn settings(&self) -> Settings {
        Settings::default()
    }
    /// `--framework_name`, which is part of DNS names.
    fn framework_name(&self) -> String {
        "marathon".to_owned()
    }
    /// Why changes cannot be stored; `None` while they can.
    fn no_space(&self) -> Option<NoSpace> {
        None
    }
}

impl Marathon for Handle {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        Self::snapshot(self)
    }

    fn now(&self) -> Instant {
        Self::now(self)
    }

    fn settings(&self) -> Settings {
        self.config().core.clone()
    }

    fn framework_name(&self) -> String {
        self.config().framework_name.clone()
    }

    fn no_space(&self) -> Option<NoSpace> {
        Self::no_space(self)
    }
}

/// The cluster as one caller may see it. It has data only while this process leads Marathon. Clones share their caches.
#[derive(Clone)]
pub struct Observer {
    pub marathon: Arc<dyn Marathon>,
    pub files: MasterFiles,
    pub history: Option<History>,
    pub masters: Option<Masters>,
    pub mesos: Option<Peer>,
    pub edge: Option<Edge>,
    /// Set only if the caller has the deployer role.
    pub scope: Option<Scope>,
    pub caller: Caller,
    /// The last lines of tasks that have ended.
    pub output: LastLines,
    /// The alerts and receivers of this leader.
    pub board: Board,
    pub(crate) measures: Option<Peer<Measure>>,
    pub(crate) standings: Option<Peer<Standing>>,
    pub(crate) suspects: Suspects,
}

impl std::fmt::Debug for Observer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Observer").finish_non_exhaustive()
    }
}

impl Observer {
    /// Sees all that `marathon` knows, and reads sandboxes with `files`.
    pub fn new(marathon: Arc<dyn Marathon>, files: MasterFiles) -> Self {
        Self {
            marathon,
            files,
            history: None,
            masters: None,
            mesos: None,
            edge: None,
            scope: None,
            caller: Caller::default(),
            output: LastLines::default(),
            board: Board::default(),
            measures: None,
            standings: None,
            suspects: Suspects::default(),
        }
    }

    /// Adds the deployments and tasks that have ended.
    pub fn with_history(self, history: History) -> Self {
        Self { history: Some(history), ..self }
    }

    /// Adds the masters, what the leading Mesos master knows, and the balancers.
    pub fn with_neighbours(self, masters: Masters, mesos: Peer, edge: Edge) -> Self {
        Self { masters: Some(masters), edge: Some(edge), ..self.with_mesos(mesos) }
    }

    /// Adds what the leading Mesos master knows.
    pub fn with_mesos(self, mesos: Peer) -> Self {
        Self {
            measures: Some(Peer::at(mesos.other.clone(), VOLUME_USE_PATH)),
            standings: Some(Peer::at(mesos.other.clone(), ROLES_PATH)),
            mesos: Some(mesos),
            ..self
        }
    }

    /// Adds the board on which the alerts are published.
    pub fn with_board(self, board: Board) -> Self {
        Self { board, ..self }
    }

    /// Sees only what `caller` may.
    pub fn for_caller(&self, caller: &Caller) -> Self {
        Self { scope: scope_of(caller), caller: caller.clone(), ..self.clone() }
    }

    /// Returns the latest snapshot, filtered by the caller's permissions, and the current time.
    pub fn state(&self) -> Result<(Arc<Snapshot>, Instant), ConsoleError> {
        let snapshot = self.marathon.snapshot().ok_or_else(|| ConsoleError::Unavailable {
            reason: "Could not determine the current leader".to_owned(),
        })?;
        let view = self.scope.as_ref().map(|scope| Arc::new(scope.view(&snapshot)));
        Ok((view.unwrap_or(snapshot), self.marathon.now()))
    }
}
