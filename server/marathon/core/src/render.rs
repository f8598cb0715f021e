//! Converts the core's values to the JSON types of the API.
//!
//! These conversions cannot fail. Values are formatted as in the original Marathon: quantities as doubles, times with
//! three decimal places. Lists are sorted by id, whereas Marathon's order is undefined.

mod change;
mod check;
mod deployment;
mod group;
mod network;
mod pod;
mod progress;
mod project;
mod queue;
mod routes;
mod status;
mod task;

pub use change::{ChangePage, change, changes, dry_run, preview};
pub use deployment::{deployment, deployment_result, deployments};
pub(crate) use deployment::{plan, step};
pub use group::{GroupEmbed, group, subtree, whole_group};
pub use network::{network, refusals};
pub use pod::{pod_instance, pod_status};
pub use progress::progress;
pub use project::{deploy_plan, project, project_plan};
pub use queue::{launch_queue, queue_item};
pub use routes::{app_routes, routes};
pub use run_spec::render::{add_old_form, app, definition, health_check, pod, with_old_form};
pub use status::{Embed, app_with_status, created_app};
pub(crate) use task::addresses;
pub use task::{all_tasks, readiness_results, task, tasks_of, tasks_text};

#[cfg(test)]
mod tests;
