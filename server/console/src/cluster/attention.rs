//! What needs attention, as the leading Mesos master answers it.

use std::future::ready;

use console_data::attention::LeftOut;
use host::clock::Clock;
use kit::backend::{BackendFuture, ConsoleError};
use observe::attention::{Reader, Request};
use observe_core::attention::start_page::StartPage;
use observe_core::attention::{About, agents};
use web::auth::policy::Action;
use wire::attention::{Attention, Concern, Leader};

use super::{ClusterConsole, no_leader};
use crate::attention::Diagnose;

impl ClusterConsole {
    /// What the start page shows.
    pub(super) async fn attention_at_start(&self) -> Result<(Attention, LeftOut), ConsoleError> {
        let own = ready(self.with_those_of_masters().await?);
        let mutes = async {
            let Some(bell) = &self.bell else { return Vec::new() };
            bell.mutes().await
        };
        let request = self.asking(About::Cluster, Reader::Page);
        Ok(request.answer_for(StartPage::Machines, mutes, own, self.marathon.as_ref()).await)
    }

    async fn with_those_of_masters(&self) -> Result<Vec<Concern>, ConsoleError> {
        let mut own = self.own_concerns().await?;
        own.extend(self.masters.iter().flat_map(|masters| masters.concerns()));
        Ok(own)
    }

    fn asking(&self, about: About, reader: Reader) -> Request<'_> {
        let caller = &self.caller;
        let sees_apps =
            caller.may_on_all(Action::ViewFramework) && caller.may_on_all(Action::ViewTask);
        Request { about, reader, caller, sees_apps, now: Clock.wall() }
    }
}

impl Diagnose for ClusterConsole {
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention> {
        Box::pin(async move {
            let own = ready(self.with_those_of_masters().await?);
            Ok(self.asking(about, reader).answer(own, self.marathon.as_ref()).await)
        })
    }

    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>> {
        let snapshot = self.published.borrow().clone();
        let concerns = snapshot.ok_or_else(no_leader).map(|snapshot| {
            let disk = self.masters.as_ref().and_then(|it| it.own_disk(Leader::Mesos));
            let reports = self.master.as_ref().and_then(|it| Some(it.use_reports()?.1));
            agents::concerns(&snapshot, &reports.unwrap_or_default())
                .into_iter()
                .chain(disk)
                .collect()
        });
        Box::pin(ready(concerns))
    }
}
