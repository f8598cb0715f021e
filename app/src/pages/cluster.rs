//! Pages of the cluster console (port 5050).

mod agent;
mod agent_actions;
mod agents;
mod audit;
mod dialog;
mod frameworks;
mod home;
mod links;
mod maintenance;
mod roles;
mod settings;
mod tasks;
mod zookeeper;

pub use agent::AgentPage;
pub use agents::AgentsPage;
pub use audit::AuditPage;
pub use frameworks::FrameworksPage;
pub use home::HomePage;
pub use maintenance::MaintenancePage;
pub use roles::RolesPage;
pub use zookeeper::ZooKeeperPage;
