//! The commands for apps, pods, groups and jobs. They read what the console reads, and change things through Marathon's API.

pub(crate) mod alerts;
mod api;
mod bytes;
mod causes;
mod changes;
pub(crate) mod completion;
pub(crate) mod compose;
pub(crate) mod content;
pub(crate) mod cp;
mod data;
mod definition;
pub(crate) mod deploy;
mod diff;
pub(crate) mod domains;
pub(crate) mod exec;
pub(crate) mod finding;
pub(crate) mod jobs;
pub(crate) mod logs;
pub(crate) mod network;
pub(crate) mod one_off;
mod order;
pub(crate) mod port_forward;
pub(crate) mod project;
pub(crate) mod reads;
mod release;
mod report;
mod scaling;
mod session;
mod tables;
mod wait;

use anyhow::Result;
use model::PathId;
use wire::projects::Action;

pub(crate) use self::api::{Api, overview};
pub(crate) use self::wait::Interrupted;
use crate::flags::AppCommand;

/// What an id can name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    App,
    Pod,
    Group,
    Job,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::App => "app",
            Self::Pod => "pod",
            Self::Group => "group",
            Self::Job => "job",
        }
    }

    fn path(self, id: &PathId) -> String {
        format!("/v2/{}s{id}", self.name())
    }
}

/// Runs `ekiden app`.
pub(crate) async fn run(api: &Api, command: AppCommand) -> Result<()> {
    match command {
        AppCommand::List { id, quiet, format } => reads::list(api, &id, quiet, format).await,
        AppCommand::Status(it) => reads::status(api, &it.of.id()?, it.format).await,
        AppCommand::Get(it) => reads::get(api, &it.of.id()?).await,
        AppCommand::History(it) => reads::history(api, &it.of.id()?, it.format).await,
        AppCommand::Scale { change, flags } => changes::scale(api, &change, &flags).await,
        AppCommand::Restart(change) => changes::act(api, &change, Action::Restart).await,
        AppCommand::Stop(change) => changes::act(api, &change, Action::Stop).await,
        AppCommand::Start(change) => changes::act(api, &change, Action::Start).await,
        AppCommand::Rollback { change, to, start_empty } => {
            changes::roll_back(api, &change, to, start_empty).await
        }
        AppCommand::Promote(it) => {
            changes::steer(api, &it.of.id, "promote", Some(it.waiting)).await
        }
        AppCommand::Release { of, host, yes } => release::run(api, &of.id, host, yes).await,
        AppCommand::Pause(it) => changes::steer(api, &it.id, "pause", None).await,
        AppCommand::Resume(it) => changes::steer(api, &it.of.id, "resume", Some(it.waiting)).await,
        AppCommand::Destroy { change, yes } => changes::destroy(api, &change, yes).await,
    }
}
