//! Puts the concerns of apps into the rows of pages.

use console_data::{AppRow, DeploymentRow, TroubleKind};
use kit::backend::BackendFuture;
use marathon_core::Snapshot;
use model::{AppId, Instant};
use observe::attention::Reader;
use observe_core::attention::About;
use wire::attention::{Attention, Concern};

use super::AppsConsole;
use crate::attention::Diagnose;

/// How many concerns are shown for one deployment.
const PER_DEPLOYMENT: usize = 5;

impl AppsConsole {
    /// Gives each row the most urgent concern of its app.
    pub(super) async fn diagnose_rows(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        rows: &mut [AppRow],
    ) {
        let diagnosis = self.observer.diagnosis(snapshot, now, Reader::Page).await;
        for row in rows.iter_mut() {
            let app = AppId::parse(&row.id).ok().and_then(|id| snapshot.apps.get(&id));
            row.concern = app.and_then(|app| diagnosis.of_app(app).into_iter().next());
        }
        self.observer
            .add_output(snapshot, rows.iter_mut().flat_map(|row| &mut row.concern).collect())
            .await;
        for row in rows {
            let task = row.concern.as_ref().and_then(|it| it.task.as_ref());
            if let Some((trouble, task)) = row.trouble.as_mut().zip(task)
                && trouble.kind == TroubleKind::Failed
                && trouble.task == task.id
            {
                trouble.output.clone_from(&task.output);
            }
        }
    }

    /// Gives each deployment the concerns of the apps that its current step waits for.
    pub(super) async fn diagnose_deployments(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        rows: &mut [DeploymentRow],
    ) {
        let diagnosis = self.observer.diagnosis(snapshot, now, Reader::Page).await;
        for row in rows.iter_mut() {
            let step = (row.current_step as usize).checked_sub(1).and_then(|at| row.steps.get(at));
            let ids = step.into_iter().flatten().filter_map(|it| AppId::parse(&it.app).ok());
            let apps = ids.filter_map(|id| snapshot.apps.get(&id));
            row.concerns =
                apps.flat_map(|app| diagnosis.of_app(app)).take(PER_DEPLOYMENT).collect();
        }
        let concerns = rows.iter_mut().flat_map(|row| &mut row.concerns);
        self.observer.add_output(snapshot, concerns.collect()).await;
    }
}

impl Diagnose for AppsConsole {
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            Ok(self.observer.attention_in(&snapshot, now, about, reader).await)
        })
    }

    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            Ok(self.observer.concerns(&snapshot, now, &About::Cluster, Reader::Page).await)
        })
    }
}
