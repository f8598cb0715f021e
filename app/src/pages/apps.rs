//! Pages of the application console (port 8080).

mod actions;
mod addresses;
mod app;
mod changes;
mod configuration;
mod debug;
mod deployments;
mod editor;
mod form;
mod instances;
mod list;
mod modal;
mod new;
mod review;
mod secrets;
mod state;
mod strategy;
mod timeline;
mod urls;
mod waiting;

pub use app::AppPage;
pub use changes::{ChangePage, ChangesPage};
pub use deployments::DeploymentsPage;
pub use list::AppsPage;
pub(crate) use modal::{Modal, without_dialog};
pub use secrets::SecretsPage;
pub(crate) use waiting::Suggestion;
