//! Pages of the application console (port 8080).

mod actions;
mod addresses;
mod app;
mod app_status;
mod changes;
mod configuration;
mod debug;
mod deployments;
mod editor;
mod form;
mod health_bar;
mod instances;
mod json_editor;
mod list;
mod new;
mod review;
mod secrets;
mod state;
mod step_bar;
mod strategy;
mod timeline;
mod urls;
mod waiting;

pub use app::AppPage;
pub use changes::{ChangePage, ChangesPage};
pub use deployments::DeploymentsPage;
pub use list::AppsPage;
pub use secrets::SecretsPage;
pub(crate) use waiting::Suggestion;
