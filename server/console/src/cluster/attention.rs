//! What needs attention, as the leading Mesos master answers it.

use host::clock::Clock;
use kit::backend::BackendFuture;
use observe::attention::{Reader, Request};
use observe_core::attention::{About, agents};
use web::auth::policy::Action;
use wire::attention::{Attention, Concern, Leader};

use super::{ClusterConsole, no_leader};
use crate::attention::Diagnose;

impl Diagnose for ClusterConsole {
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention> {
        Box::pin(async move {
            let mut own = self.own_concerns().await?;
            own.extend(self.masters.iter().flat_map(|masters| masters.concerns()));
            let caller = &self.caller;
            let sees_apps =
                caller.may_on_all(Action::ViewFramework) && caller.may_on_all(Action::ViewTask);
            let request = Request { about, reader, caller, sees_apps, now: Clock.wall() };
            Ok(request.answer(std::future::ready(own), self.marathon.as_ref()).await)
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
        Box::pin(std::future::ready(concerns))
    }
}
