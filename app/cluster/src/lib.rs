//! Pages of the cluster console (port 5050).
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod add_machine;
mod agent;
mod agent_actions;
mod agents;
mod all_tasks;
mod amounts;
mod audit;
mod dialog;
mod executor;
mod executors;
mod framework;
mod frameworks;
mod home;
mod i18n;
mod links;
mod maintenance;
mod map;
mod masters;
mod roles;
mod routes;
mod settings;
mod tasks;
mod what_if;
mod zookeeper;

pub use i18n::switches::scheduled_notice;
pub use roles::quota::resource_label;
pub use routes::routes;
