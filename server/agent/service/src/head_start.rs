//! Lets a restarted agent register before it asks the engine about each of its containers.
//!
//! Measuring and watching a hundred containers takes the engine some hundred calls. The one call that the registration
//! needs would queue behind them, and so would the master, if it shares the machine.

use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// Without a master, the agent gets on with its work after this long.
const LONGEST: Duration = Duration::from_secs(1);

/// The time between the agent's start and its first registration.
#[derive(Clone)]
pub(super) struct HeadStart {
    state: watch::Receiver<Arc<Snapshot>>,
    deadline: Instant,
}

impl HeadStart {
    pub(super) fn begin(state: watch::Receiver<Arc<Snapshot>>) -> Self {
        Self { state, deadline: Instant::now() + LONGEST }
    }

    pub(super) async fn over(mut self) {
        let _ = timeout_at(self.deadline, self.state.wait_for(|it| it.is_registered)).await;
    }
}
