//! What needs attention, as Marathon's leader answers it.

use console_data::{AppRow, DeploymentRow, TroubleKind};
use kit::backend::{BackendFuture, LogLocation};
use marathon_core::Snapshot;
use model::{AppId, Instant, TaskId};
use wire::attention::{Attention, Concern, Leader, Subject};

use super::{AppsConsole, task_files};
use crate::attention::apps::latest_failure;
use crate::attention::{About, Diagnose, Reader, Request, failure, hide_output, jobs, network};

/// For so many failed tasks of a list, the last lines are read.
const WITH_OUTPUT: usize = 100;
/// How many concerns are shown for one deployment.
const PER_DEPLOYMENT: usize = 5;

impl AppsConsole {
    pub(super) async fn attention_in(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        about: About,
        reader: Reader,
    ) -> Attention {
        let caller = &self.caller;
        let request = Request { about, reader, caller, sees_apps: true, now: snapshot.wall(now) };
        let own = async {
            let mut own = self.concerns(snapshot, now, &request.about, reader).await;
            if request.about == About::Cluster {
                own.extend(self.masters.iter().flat_map(|masters| masters.concerns()));
            }
            own
        };
        request.answer(own, self.mesos.as_ref()).await
    }

    async fn concerns(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        about: &About,
        reader: Reader,
    ) -> Vec<Concern> {
        let diagnosis = self.diagnosis(snapshot, now, reader).await;
        let measured = self.volume_use(snapshot, reader).await;
        let of_app = |app| {
            let data =
                diagnosis.full_volume(app, &measured).into_iter().chain(diagnosis.copies(app));
            diagnosis.of_app(app).into_iter().chain(data)
        };
        let mut all: Vec<Concern> = match about {
            About::Apps(id) => match snapshot.apps.get(id) {
                Some(app) => of_app(app).chain(diagnosis.movable(app)).collect(),
                None => {
                    let within =
                        snapshot.apps.iter().filter(|(app, _)| about.has_app(app.as_str()));
                    within.flat_map(|(_, app)| of_app(app)).collect()
                }
            },
            About::Cluster | About::Agent(_) => {
                snapshot.apps.values().flat_map(|app| of_app(app)).collect()
            }
        };
        let sets = snapshot
            .volumes
            .all()
            .filter(|it| about.has_app(snapshot.volumes.shown_under(&it.owner).as_str()));
        all.extend(
            sets.flat_map(|it| diagnosis.unmounted(it).into_iter().chain(diagnosis.left_over(it))),
        );
        let of_jobs = snapshot.jobs.jobs.values().filter(|it| about.has_app(it.id().as_str()));
        all.extend(of_jobs.filter_map(|it| jobs::concern(it, snapshot.wall(now))));
        all.sort_by_key(|concern| concern.severity);
        self.add_output(snapshot, all.iter_mut().collect()).await;
        all.extend(network::concerns(&snapshot.network));
        if *about == About::Cluster {
            all.extend(self.edge.iter().flat_map(|it| it.concerns(snapshot, snapshot.wall(now))));
            all.extend(self.masters.as_ref().and_then(|it| it.own_disk(Leader::Marathon)));
        }
        all
    }

    /// Gives each row the most urgent concern of its app.
    pub(super) async fn diagnose_rows(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        rows: &mut [AppRow],
    ) {
        let diagnosis = self.diagnosis(snapshot, now, Reader::Page).await;
        for row in rows.iter_mut() {
            let app = AppId::parse(&row.id).ok().and_then(|id| snapshot.apps.get(&id));
            row.concern = app.and_then(|app| diagnosis.of_app(app).into_iter().next());
        }
        self.add_output(snapshot, rows.iter_mut().flat_map(|row| &mut row.concern).collect()).await;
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
        let diagnosis = self.diagnosis(snapshot, now, Reader::Page).await;
        for row in rows.iter_mut() {
            let step = (row.current_step as usize).checked_sub(1).and_then(|at| row.steps.get(at));
            let ids = step.into_iter().flatten().filter_map(|it| AppId::parse(&it.app).ok());
            let apps = ids.filter_map(|id| snapshot.apps.get(&id));
            row.concerns =
                apps.flat_map(|app| diagnosis.of_app(app)).take(PER_DEPLOYMENT).collect();
        }
        let concerns = rows.iter_mut().flat_map(|row| &mut row.concerns);
        self.add_output(snapshot, concerns.collect()).await;
    }

    /// Adds the last lines of the failed tasks.
    async fn add_output(&self, snapshot: &Snapshot, concerns: Vec<&mut Concern>) {
        let located = concerns.into_iter().filter_map(|it| Some((location(snapshot, it)?, it)));
        let (places, concerns): (Vec<_>, Vec<_>) = located.take(WITH_OUTPUT).unzip();
        let outputs = self.output.of(&self.files, &places).await;
        for (concern, output) in concerns.into_iter().zip(outputs) {
            if let Some(task) = &mut concern.task {
                task.output = output;
            }
            hide_output(concern, &self.caller);
        }
    }
}

/// Where the task of a concern ran, if it has ended and may have written something.
fn location(snapshot: &Snapshot, concern: &Concern) -> Option<LogLocation> {
    let task = concern.task.as_ref().filter(|_| failure::has_run(&concern.cause))?;
    let Subject::App { id, .. } = &concern.subject else {
        return task_files::place_of_run(snapshot, &TaskId::named(&task.id)?);
    };
    let failure = latest_failure(snapshot.apps.get(&AppId::parse(id).ok()?)?)?;
    task_files::location_of_failure(snapshot, failure).filter(|_| failure.task.as_str() == task.id)
}

impl Diagnose for AppsConsole {
    fn attention(&self, about: About, reader: Reader) -> BackendFuture<'_, Attention> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            Ok(self.attention_in(&snapshot, now, about, reader).await)
        })
    }

    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>> {
        Box::pin(async move {
            let (snapshot, now) = self.state()?;
            Ok(self.concerns(&snapshot, now, &About::Cluster, Reader::Page).await)
        })
    }
}
