//! Marathon's part in leader election: announcing itself, loading its records and running the core.
//!
//! The core starts from the records that were committed when the election was won. If leadership is lost or a write
//! fails, the core is dropped with all its uncommitted state. While the leader lease is not held, the core is kept but
//! none of its effects are carried out.

use std::num::NonZero;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use bytes::Bytes;
use coordination::{Election, Leadership, Session};
use driver::{Fenced, leader};
use host::clock::Clock;
use marathon_core::command::PutDocument;
use marathon_core::document::{Collection, Expected};
use marathon_core::{Command, Framework, Marathon, Start, records};
use tokio::sync::{Notify, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::info;

use super::config::MarathonConfig;
use super::core::EffectHandlers;
use super::event_stream::Events;
use super::handle::Replies;
use super::metrics::Metrics;
use super::scheduler::{self, Scheduler};
use super::{prober, secrets, webhooks};
use crate::secrets::former::Former;

/// With more threads than this, the rest of the loading takes most of its time.
const MAX_DECODERS: usize = 8;
/// Capacity of the core's command queue. Senders wait while it is full.
const INBOX: usize = 4_096;
const POLL: Duration = Duration::from_secs(1);
const SECRET_SWEEP: Duration = Duration::from_secs(600);

/// What a candidate for leadership needs.
#[derive(Clone)]
pub(super) struct Candidate {
    pub(super) session: Session,
    pub(super) config: MarathonConfig,
    pub(super) clock: Clock,
    pub(super) core: watch::Sender<Option<driver::Handle<Marathon>>>,
    pub(super) replies: Replies,
    pub(super) events: Events,
    pub(super) metrics: Metrics,
    /// Ends the current leadership.
    pub(super) abdication: Arc<Notify>,
    pub(super) stop: CancellationToken,
}

impl leader::Candidate for Candidate {
    const NAME: &str = "Marathon";
    const ELECTION: Election = Election::Marathon;
    type Core = Marathon;

    fn announce(&mut self) -> Bytes {
        self.config.address().into()
    }

    fn migration(&self) -> anyhow::Result<Vec<model::RecordWrite>> {
        let (mark, all) = (self.session.load(migrations::MARATHON.mark), self.session.load("/"));
        Ok(migrations::MARATHON.upgrade(mark.iter().next().map(|(_, it)| it), all.iter())?)
    }

    fn recover(&self, _: &Leadership) -> anyhow::Result<Marathon> {
        let start = Start {
            settings: self.config.core.clone(),
            seed: rand::random(),
            now: self.clock.now(),
            wall: self.clock.wall(),
            generation: self.session.generation(),
        };
        // The records are loaded in one call for each folder. They cannot change between the calls, because only
        // the leader (this process) writes them.
        let loaded = records::FOLDERS.map(|it| self.session.load(it));
        let stored = Vec::from_iter(loaded.iter().flat_map(|records| records.iter()));
        let mut core = recover_on_all_processors(start, &stored)?;
        if self.is_rehearsal() {
            core.rehearse(true);
        }
        Ok(core)
    }

    async fn lead(&self, core: Marathon, leadership: &Leadership) {
        // Boxed, because this future is large and nested in others.
        Box::pin(self.run_core(core, leadership)).await;
        self.core.send_replace(None);
        self.replies.cancel_all();
        self.events.end_all();
    }
}

/// Decoding is about half of the time that a large cluster's leader needs to load its records.
fn recover_on_all_processors(
    start: Start,
    stored: &[(&str, &Bytes)],
) -> Result<Marathon, records::DamagedRecord> {
    let threads = available_parallelism().map_or(1, NonZero::get).min(MAX_DECODERS);
    let decode = |first: usize| {
        // Records of one kind lie together and differ in cost from others, so each thread takes every nth.
        let own = stored.iter().skip(first).step_by(threads);
        Vec::from_iter(own.copied().map(records::Decoded::new)).into_iter()
    };
    let mut shares = std::thread::scope(|scope| {
        let others = Vec::from_iter((1..threads).map(|first| scope.spawn(move || decode(first))));
        let others = others.into_iter().map(|it| it.join().unwrap_or_else(|it| resume_unwind(it)));
        Vec::from_iter([decode(0)].into_iter().chain(others))
    });
    Marathon::recover_decoded(start, (0..stored.len()).filter_map(|at| shares[at % threads].next()))
}

impl Candidate {
    /// Campaigns for leadership until the process stops. If a ZooKeeper leader latch is configured, this process
    /// campaigns only while it holds the latch.
    pub(super) async fn campaign(self) {
        let until = |stop: CancellationToken| {
            let candidate = Self { stop: stop.clone(), ..self.clone() };
            Box::pin(leader::campaign(candidate, self.session.clone(), stop))
        };
        let Some(latch) = &self.config.latch else { return until(self.stop.clone()).await };
        let address = self.config.address();
        while let Some(mut held) = self.stop.run_until_cancelled(latch.acquire(&address)).await {
            let term = self.stop.child_token();
            let mut campaign = until(term.clone());
            tokio::select! {
                () = &mut campaign => return,
                () = held.lost() => term.cancel(),
            }
            campaign.await;
        }
    }

    fn is_rehearsal(&self) -> bool {
        self.config.offsite.as_ref().is_some_and(web::offsite::Offsite::is_rehearsal)
    }

    /// Tells the core of each new location of the off-site repository. Never returns.
    async fn follow_offsite(&self, core: &driver::Handle<Marathon>) {
        let location = || Some(self.config.offsite.as_ref()?.remote()?.location);
        let (mut known, mut told) = (location(), None);
        loop {
            let fingerprint = self
                .config
                .seal
                .as_ref()
                .zip(location())
                .map(|(seal, it)| secrets::fingerprint_of(seal, &it));
            if told != fingerprint {
                told.clone_from(&fingerprint);
                let _stopped = core.send(Command::OffsiteIs(fingerprint)).await;
            }
            tokio::time::sleep(POLL).await;
            if let Some(new) = location().filter(|it| known.as_ref() != Some(it)) {
                known = Some(new);
                let _stopped = core.send(Command::OffsiteMoved).await;
            }
        }
    }

    /// Deletes the earlier values of secrets once they have expired. Never returns.
    async fn expire_secrets(&self, core: &driver::Handle<Marathon>) {
        loop {
            tokio::time::sleep(SECRET_SWEEP).await;
            let (Some(seal), state) = (&self.config.seal, core.subscribe().borrow().clone()) else {
                continue;
            };
            for (path, document) in state.documents_in(Collection::FormerSecrets) {
                let mut former = Former::open(seal, &state, path);
                if former.expire(self.clock.wall()) {
                    let (key, value, expected) = (
                        Former::key(path),
                        former.close(seal, path),
                        Expected::Revision(document.revision),
                    );
                    // Nobody waits for this id, so the reply is dropped.
                    let put =
                        PutDocument { request: model::RequestId(u64::MAX), key, value, expected };
                    let _stopped = core.send(Command::PutDocument(put)).await;
                }
            }
        }
    }

    async fn run_core(&self, core: Marathon, leadership: &Leadership) {
        let (handle, inbox) = driver::channel(&core, INBOX, leadership.lease());
        let (calls, outgoing) = scheduler::calls();
        let (calls_of_jobs, outgoing_of_jobs) = scheduler::calls();
        let (probes, probe_orders) = mpsc::unbounded_channel();
        let ports = EffectHandlers {
            replies: self.replies.clone(),
            events: self.events.clone(),
            metrics: self.metrics.clone(),
            stored: handle.subscribe(),
            calls,
            calls_of_jobs,
            probes,
        };
        let (mut tap, was_rehearsal) = (self.events.tap(), core.is_rehearsal());
        let confirmed = async {
            if was_rehearsal {
                while self.is_rehearsal() {
                    tokio::time::sleep(POLL).await;
                    // The webhooks still belong to the old cluster.
                    while tap.try_recv().is_ok() {}
                }
                let _stopped = handle.send(Command::RehearsalEnded).await;
            }
            webhooks::run(&self.config, tap, handle.subscribe(), leadership.lease()).await;
        };
        self.metrics.elected(self.clock.now());
        let scheduler = |framework, calls| Scheduler {
            framework,
            config: self.config.clone(),
            core: handle.clone(),
            master: self
                .config
                .leading_master
                .clone()
                .unwrap_or_else(|| self.session.leader(Election::Mesos)),
            calls,
            events: self.events.clone(),
            metrics: self.metrics.clone(),
        };
        let journal = Fenced::new(self.session.clone(), leadership);
        let clock = self.clock;
        let mut driver = driver::start(
            (core, Vec::new()),
            inbox,
            ports,
            journal,
            move || clock.read(),
            &self.stop,
        );
        let abdicated = self.abdication.notified();
        let _stopped = handle.send(Command::Resume).await;
        // Send the wall-clock time before any request. This command makes the core resume any unfinished work that it
        // found in the stored records. The core also uses the time to correct timestamps that were written by a master
        // whose clock is ahead.
        if handle.send(Command::WallClockRead(clock.wall())).await.is_err() {
            return;
        }
        self.core.send_replace(Some(handle.clone()));
        tokio::select! {
            ended = driver.ended() => info!(?ended, "Marathon's main loop has stopped"),
            () = leadership.lost() => {}
            () = abdicated => {}
            () = Box::pin(self.follow_offsite(&handle)) => {}
            () = Box::pin(self.expire_secrets(&handle)) => {}
            () = Box::pin(scheduler(Framework::Apps, outgoing).run()) => {}
            () = Box::pin(scheduler(Framework::Jobs, outgoing_of_jobs).run()) => {}
            () = confirmed => {}
            () = prober::run(probe_orders, self.config.core.max_concurrent_probes, handle.clone()) => {}
        }
        // Wait for the driver to stop. Otherwise it could still be replying to clients after this node has regained
        // leadership and started a new core.
        driver.stop().await;
    }
}
