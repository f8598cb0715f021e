//! Pages of the application console (port 8080).
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod actions;
mod addresses;
pub mod api;
mod app;
mod app_status;
mod change_form;
mod changes;
mod configuration;
mod debug;
pub mod definition;
mod deployer;
mod deployments;
mod editor;
mod fit;
mod form;
mod health_bar;
mod history;
pub mod i18n;
mod images;
mod instances;
pub mod job_form;
mod jobs;
pub mod json;
mod json_editor;
mod list;
mod logs;
mod new;
mod overview;
mod pod;
mod review;
mod routes;
mod secrets;
mod state;
mod step_bar;
mod strategy;
pub mod strategy_form;
mod terminal;
mod timeline;
mod urls;
mod volumes;
mod waiting;

pub use routes::routes;
