//! Carries out Marathon's orders, and reports.
//!
//! **Invariant:** only this task holds and releases roots, in the order of the requests. So a release that is followed by a
//! new hold cannot take effect after it.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use agent_core::Command;
use host::tasks;
use model::FrameworkId;
use model::content::Digest;
use model::content::messages::{Job, Offsite, Order, Report, Request, Status, Writes};
use model::copying::encode;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::Content;
use super::watching::Findings;

/// How often a want is repeated.
const REPEAT: Duration = Duration::from_secs(1);

type Sources = Result<Vec<String>, String>;

pub(super) enum Event {
    Request(FrameworkId, Box<Request>),
    /// The work of a job is over.
    Ended(u64, anyhow::Result<()>),
    Wanted(Digest, oneshot::Sender<Sources>),
    Found(Findings),
    /// A launch has got a volume.
    Launched,
    Damaged,
}

pub(super) struct Keeper {
    content: Arc<Content>,
    inbox: mpsc::Sender<Command>,
    marathon: Option<FrameworkId>,
    jobs: BTreeMap<u64, Tracked>,
    wants: BTreeMap<Digest, Vec<oneshot::Sender<Sources>>>,
    /// Until the first look at the folders, a report would say that none has been written to.
    findings: Option<Findings>,
    needs_survey: bool,
    last_report: Option<Report>,
}

struct Tracked {
    status: Status,
    /// What to hold once the work has succeeded.
    holds: Option<Digest>,
    _work: Option<AbortOnDropHandle<()>>,
}

impl Keeper {
    pub(super) fn new(content: Arc<Content>, inbox: mpsc::Sender<Command>) -> Self {
        let (marathon, jobs, wants, findings, needs_survey, last_report) = Default::default();
        Self { content, inbox, marathon, jobs, wants, findings, needs_survey, last_report }
    }

    pub(super) async fn run(mut self, mut events: mpsc::UnboundedReceiver<Event>) {
        loop {
            let patience =
                if self.wants.is_empty() && !self.needs_survey { Duration::MAX } else { REPEAT };
            match timeout(patience, events.recv()).await {
                Ok(Some(event)) => Box::pin(self.handle(event)).await,
                Ok(None) => return,
                Err(_) => self.last_report = None,
            }
            self.report().await;
        }
    }

    async fn handle(&mut self, event: Event) {
        match event {
            Event::Request(framework, request) => self.obey(framework, *request).await,
            Event::Ended(id, outcome) => self.end(id, outcome).await,
            Event::Wanted(root, reply) => self.wants.entry(root).or_default().push(reply),
            Event::Found(mut findings) => {
                for (container, folder) in std::mem::take(&mut findings.adoption.mounted) {
                    let _stopping =
                        self.inbox.send(Command::FolderAdopted(container, folder)).await;
                }
                self.findings = Some(findings);
            }
            Event::Launched => {}
            Event::Damaged => self.needs_survey = true,
        }
    }

    async fn obey(&mut self, framework: FrameworkId, Request { jobs, sources, keys }: Request) {
        *self.content.token.lock().unwrap_or_else(PoisonError::into_inner) = keys.token;
        (self.marathon, self.last_report) = (Some(framework), None);
        for (root, answer) in sources {
            for reply in self.wants.remove(&root).unwrap_or_default() {
                let _cancelled = reply.send(answer.clone());
            }
        }
        let mut earlier = std::mem::take(&mut self.jobs);
        for job in jobs {
            let (id, known) = (job.id, earlier.remove(&job.id));
            let tracked = match known {
                Some(tracked) => tracked,
                None => self.begin(job, keys.offsite.clone()).await,
            };
            self.jobs.insert(id, tracked);
        }
    }

    async fn begin(&mut self, Job { id, order }: Job, offsite: Option<Offsite>) -> Tracked {
        let (content, mut holds) = (Arc::clone(&self.content), None);
        let at_once = |outcome: std::io::Result<Status>| {
            let status = outcome.unwrap_or_else(|error| Status::Failed(error.to_string()));
            Tracked { status, holds: None, _work: None }
        };
        let work: futures_util::future::BoxFuture<'static, _> = match order {
            Order::Survey => {
                self.needs_survey = false;
                // A drain goes by this report, and the last look may be minutes old.
                let written =
                    content.blocking(|it| Ok(it.written_volumes())).await.unwrap_or_default();
                for volume in self.findings.iter_mut().flat_map(|findings| &mut findings.volumes) {
                    if written.contains(&volume.id) {
                        volume.state = Writes::Some;
                    }
                }
                return at_once(content.blocking(|it| it.store.survey().map(Status::Found)).await);
            }
            Order::Release(roots) => {
                let release =
                    move |it: &Content| roots.iter().try_for_each(|root| it.store.release(*root));
                return at_once(content.blocking(release).await.map(|()| Status::Done));
            }
            Order::Hold(root, sources) => {
                holds = Some(root);
                Box::pin(async move { content.fetch(root, sources).await })
            }
            Order::Restore(root) => {
                holds = Some(root);
                Box::pin(async move { content.restore(root, offsite).await })
            }
            Order::Save(root) => Box::pin(async move { content.save(root, offsite).await }),
            Order::Forget(roots) => Box::pin(async move { content.forget(&roots, offsite).await }),
        };
        let content = Arc::clone(&self.content);
        let work = tasks::owned(async move { content.tell(Event::Ended(id, work.await)) });
        Tracked { status: Status::Running, holds, _work: Some(work) }
    }

    async fn end(&mut self, id: u64, mut outcome: anyhow::Result<()>) {
        let Some(job) = self.jobs.get_mut(&id) else { return };
        if let Some(root) = job.holds.filter(|_| outcome.is_ok()) {
            outcome =
                self.content.blocking(move |it| it.store.hold(root)).await.map_err(Into::into);
        }
        job.status = outcome.map_or_else(
            |error| {
                warn!("a copy for the content store has failed: {error:#}");
                Status::Failed(format!("{error:#}"))
            },
            |()| Status::Done,
        );
    }

    async fn report(&mut self) {
        self.wants.retain(|_, all| all.iter().any(|it| !it.is_closed()));
        let (Some(marathon), Some(findings)) = (&self.marathon, &self.findings) else { return };
        let mut volumes = findings.volumes.clone();
        if findings.launches != self.content.launches.load(Ordering::SeqCst) {
            let idle = volumes.iter_mut().filter(|it| it.state == Writes::None);
            idle.for_each(|it| it.state = Writes::NoneSoFar);
        }
        let report = Report {
            address: self.content.agent.copier.address.clone(),
            platform: platform(),
            jobs: self.jobs.iter().map(|(id, it)| (*id, it.status.clone())).collect(),
            wants: self.wants.keys().copied().collect(),
            needs_survey: self.needs_survey,
            volumes,
            copies: findings.adoption.pending.clone(),
        };
        if self.last_report.as_ref() != Some(&report) {
            let _stopping =
                self.inbox.send(Command::FromStore(marathon.clone(), encode(&report))).await;
            self.last_report = Some(report);
        }
    }
}

/// This machine's, in the words of images.
fn platform() -> String {
    let processor = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "powerpc64" => "ppc64le",
        "loongarch64" => "loong64",
        same => same,
    };
    format!("linux/{processor}")
}
