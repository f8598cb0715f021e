//! What needs attention, as Marathon's leader answers it.

use console_data::LogLocation;
use console_data::attention::LeftOut;
use marathon_core::Snapshot;
use model::{AppId, Instant, TaskId};
use observe_core::attention::apps::{Diagnosis, latest_failure};
use observe_core::attention::roles::Roles;
use observe_core::attention::start_page::StartPage;
use observe_core::attention::volume_use::VolumeUse;
use observe_core::attention::{About, failure, jobs, network};
use observe_core::places;
use wire::attention::{Attention, Concern, Leader, Subject};

use super::{Reader, Request, hide_output};
use crate::Observer;

/// For so many failed tasks of a list, the last lines are read.
const WITH_OUTPUT: usize = 100;

impl Observer {
    pub async fn attention_in(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        about: About,
        reader: Reader,
    ) -> Attention {
        let caller = &self.caller;
        let request = Request { about, reader, caller, sees_apps: true, now: snapshot.wall(now) };
        request.answer(self.own_for(&request, snapshot, now), self.mesos.as_ref()).await
    }

    /// What the start page of the application console shows.
    pub async fn attention_at_start(
        &self,
        snapshot: &Snapshot,
        now: Instant,
    ) -> (Attention, LeftOut) {
        let (about, reader, caller) = (About::Cluster, Reader::Page, &self.caller);
        let request = Request { about, reader, caller, sees_apps: true, now: snapshot.wall(now) };
        let (mutes, own) = (async { self.board.mutes() }, self.own_for(&request, snapshot, now));
        request.answer_for(StartPage::Apps, mutes, own, self.mesos.as_ref()).await
    }

    async fn own_for(
        &self,
        request: &Request<'_>,
        snapshot: &Snapshot,
        now: Instant,
    ) -> Vec<Concern> {
        let mut own = self.concerns(snapshot, now, &request.about, request.reader).await;
        if request.about == About::Cluster {
            own.extend(self.masters.iter().flat_map(|masters| masters.concerns()));
        }
        if request.reader == Reader::Page {
            self.board.backdate(&mut own);
        }
        own
    }

    /// This leader's own concerns, before they are joined with those of the other.
    pub async fn concerns(
        &self,
        snapshot: &Snapshot,
        now: Instant,
        about: &About,
        reader: Reader,
    ) -> Vec<Concern> {
        let mut all = self.diagnose(snapshot, now, about, reader).await;
        self.add_output(snapshot, all.iter_mut().collect()).await;
        all
    }

    /// The same without the last lines of tasks.
    pub(crate) async fn diagnose(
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
        let sets = Vec::from_iter(sets.map(|it| &**it));
        all.extend(diagnosis.uncopied(sets.iter().copied()));
        all.extend(
            sets.iter()
                .flat_map(|it| diagnosis.unmounted(it).into_iter().chain(diagnosis.left_over(it))),
        );
        let of_jobs = snapshot.jobs.jobs.values().filter(|it| about.has_app(it.id().as_str()));
        all.extend(of_jobs.filter_map(|it| jobs::concern(it, snapshot.wall(now))));
        if let (Some(edge), Ok((whole, _))) =
            (&self.edge, self.for_caller(&Default::default()).state())
        {
            let is_wanted =
                |app: &AppId| snapshot.apps.contains_key(app) && about.has_app(app.as_str());
            all.extend(edge.domain_concerns(&whole, snapshot.wall(now), is_wanted));
        }
        all.sort_by_key(|concern| concern.severity);
        all.extend(network::concerns(snapshot));
        if *about == About::Cluster {
            all.extend(self.edge.iter().flat_map(|it| it.concerns(snapshot, snapshot.wall(now))));
            all.extend(self.masters.as_ref().and_then(|it| it.own_disk(Leader::Marathon)));
            all.extend(self.board.concerns());
        }
        all
    }

    pub async fn roles(&self, reader: Reader) -> Roles {
        let Some(master) = &self.standings else { return Roles::default() };
        Roles {
            all: master.ask(reader).await.unwrap_or_default(),
            framework: self.marathon.framework_name(),
        }
    }

    /// Asks the master only if something waits.
    pub async fn diagnosis<'a>(
        &self,
        snapshot: &'a Snapshot,
        now: Instant,
        reader: Reader,
    ) -> Diagnosis<'a> {
        let roles =
            if snapshot.queue.is_empty() { Roles::default() } else { self.roles(reader).await };
        Diagnosis::new(snapshot, now, roles)
    }

    pub async fn volume_use(&self, snapshot: &Snapshot, reader: Reader) -> VolumeUse {
        match self.measures.as_ref().filter(|_| !snapshot.volumes.sets.is_empty()) {
            Some(master) => VolumeUse(master.ask(reader).await.unwrap_or_default()),
            None => VolumeUse::default(),
        }
    }

    /// Adds the last lines of the failed tasks.
    pub async fn add_output(&self, snapshot: &Snapshot, concerns: Vec<&mut Concern>) {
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
pub(crate) fn location(snapshot: &Snapshot, concern: &Concern) -> Option<LogLocation> {
    let task = concern.task.as_ref().filter(|_| failure::has_run(&concern.cause))?;
    let Subject::App { id, .. } = &concern.subject else {
        return places::place_of_run(snapshot, &TaskId::named(&task.id)?);
    };
    let failure = latest_failure(snapshot.apps.get(&AppId::parse(id).ok()?)?)?;
    places::location_of_failure(snapshot, failure).filter(|_| failure.task.as_str() == task.id)
}
