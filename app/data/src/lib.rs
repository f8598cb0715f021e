//! Data that the consoles load from `/ui/api/v1/…`.
//!
//! These types are tailored to the console's pages, but scripts may use them too: they are documented, and the URL is
//! versioned. Times are in milliseconds since the Unix epoch, memory and disk are in MiB, and lists are returned one
//! page at a time.
#![forbid(unsafe_code)]

pub mod accounts;
pub mod addresses;
pub mod alerts;
pub mod app;
pub mod apps;
pub mod attention;
mod audit;
pub mod cluster;
pub mod compose;
pub mod definition;
pub mod deployments;
mod digests;
pub mod domains;
mod error;
pub mod escapes;
pub mod events;
pub mod files;
pub mod find;
pub mod forecast;
pub mod forms;
pub mod history;
mod jobs;
pub mod list;
pub mod logs;
pub mod manual;
pub mod map;
mod params;
pub mod project;
pub mod quorum;
mod read;
pub mod review;
pub mod rollout;
pub mod search;
mod secrets;
pub mod service;
mod timeline;
pub mod usage;
pub mod volumes;
mod zone;
pub mod zookeeper;

pub use addresses::*;
pub use app::*;
pub use apps::*;
pub use audit::AuditQuery;
pub use cluster::*;
pub use definition::*;
pub use deployments::*;
pub use digests::*;
pub use error::ConsoleError;
pub use events::*;
pub use files::*;
pub use find::*;
pub use forecast::*;
pub use history::*;
pub use jobs::*;
pub use list::*;
pub use logs::*;
pub use map::*;
pub use params::Params;
pub use quorum::*;
pub use read::{Read, ReadUrl};
pub use review::*;
pub use rollout::*;
pub use secrets::SecretsQuery;
pub use service::*;
pub use timeline::*;
pub use usage::*;
pub use volumes::*;
pub use wire::mesos::v0::FileEntry;
pub use zone::Zone;
pub use zookeeper::*;
