//! The state of the core. Each part owns its fields, keeps its own invariants, and knows no other part.

mod agents;
mod apps;
mod ending_tasks;
mod environment;
mod offer_scan;
mod pending;
mod resync;
mod set_index;

pub(crate) use self::agents::AgentRules;
pub(crate) use self::apps::Apps;
pub(crate) use self::ending_tasks::{EndingTasks, app_of_task};
pub(crate) use self::environment::{Environment, Timer};
pub(crate) use self::offer_scan::OfferScan;
pub(crate) use self::pending::Pending;
pub(crate) use self::resync::Resync;
pub(crate) use self::set_index::SetIndex;
