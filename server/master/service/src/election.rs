//! The Mesos master's part in leader election. The master announces itself as a candidate. Once elected, it loads its
//! records and runs its state machine.

use std::sync::Arc;

use bytes::Bytes;
use coordination::{Election, Leadership, Session};
use driver::{Ended, Fenced, Journal, leader};
use master_core::{Master, Recovery, Snapshot, record};
use model::MasterId;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info};

use super::Shared;
use super::effects::EffectRunner;
use super::leading::Leading;
use super::meters::{FETCH, TimedJournal, TimedMaster};

/// Maximum number of commands waiting for the driver.
const INBOX: usize = 16_384;

type Publish = watch::Sender<Option<Arc<Snapshot>>>;

/// The Mesos master of this process.
pub(super) struct Candidate {
    pub(super) session: Session,
    pub(super) shared: Arc<Shared>,
    pub(super) publish: Publish,
    /// The master's id in the current campaign.
    pub(super) id: MasterId,
}

/// Creates a master id. Each leadership term gets a new one, so ids generated in different terms never collide.
pub(super) fn new_id() -> MasterId {
    MasterId::generate(format_args!("{}", uuid::Uuid::new_v4()))
}

impl leader::Candidate for Candidate {
    const NAME: &str = "this Mesos master";
    const ELECTION: Election = Election::Mesos;
    type Core = Recovery;

    fn announce(&mut self) -> Bytes {
        self.id = new_id();
        serde_json::to_vec(&self.shared.config.info(&self.id))
            .expect("a MasterInfo always serialises to JSON")
            .into()
    }

    fn migration(&self) -> anyhow::Result<Vec<model::RecordWrite>> {
        let (mark, all) = (self.session.load(migrations::MASTER.mark), self.session.load("/"));
        Ok(migrations::MASTER.upgrade(mark.iter().next().map(|(_, it)| it), all.iter())?)
    }

    fn recover(&self, leadership: &Leadership) -> anyhow::Result<Recovery> {
        let start = self.shared.clock.now();
        let Shared { config, clock, .. } = &*self.shared;
        let loaded = self.session.load(record::PREFIX);
        let records = loaded.iter().map(|(path, value)| (path, value.as_ref()));
        let recovery = Master::recover(
            config.core(&self.id, leadership.epoch),
            clock.now(),
            clock.wall(),
            records,
        )?;
        self.shared.meters.record(FETCH, start, clock.now());
        Ok(recovery)
    }

    async fn lead(&self, recovery: Recovery, leadership: &Leadership) {
        let journal = Fenced::new(self.session.clone(), leadership);
        tokio::select! {
            () = serve(recovery, journal, &self.shared, &self.publish) => {}
            () = leadership.lost() => {}
        }
        self.shared.leading.store(None);
        self.publish.send_replace(None);
    }
}

/// A drop guard that cancels the leadership's token, regardless of how the leadership ends.
struct CancelOnDrop(CancellationToken);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// Runs a recovered master until the process stops or a write fails.
pub(crate) async fn serve<J: Journal>(
    recovery: Recovery,
    journal: J,
    shared: &Arc<Shared>,
    publish: &Publish,
) {
    let Recovery { master, effects } = recovery;
    let master = TimedMaster::new(master, Arc::clone(&shared.meters));
    let journal = TimedJournal(journal, Arc::clone(&shared.meters));
    let (handle, inbox) = driver::channel(&master, INBOX, journal.lease());
    let term = CancelOnDrop(shared.stop.child_token());
    let budget = shared.config.stream_budget.clone();
    let leading = Leading::new(handle, budget, shared.tracker.clone(), term.0.clone());
    let runner = EffectRunner::new(Arc::clone(&leading));
    shared.leading.store(Some(Arc::clone(&leading)));
    let (clock, storage) = (shared.clock, shared.storage.clone());
    let mut driver =
        driver::start((master, effects), inbox, runner, journal, move || clock.read(), &term.0);
    tokio::select! {
        ended = driver.ended() => match ended {
            Ended::Stopped => info!("the master is stopping"),
            Ended::Unused => {}
            Ended::WriteFailed(error) => error!("the master could not store its state: {error}"),
        },
        () = leading.report_disk_space(storage) => {}
        () = leading.state_cache.drop_when_idle() => {}
        () = super::sounding::keep_sounding(&leading) => {}
        () = republish(&leading, publish) => {}
    }
}

/// Forwards the leader's state snapshots to the channel `publish`. Readers of that channel stay subscribed when the
/// leader changes. Publishes `None` while the leader is suspended because its lease has lapsed.
async fn republish(leading: &Leading, publish: &Publish) {
    let mut states = leading.handle.subscribe();
    let lease = leading.handle.lease();
    loop {
        lease.held().await;
        let state = Arc::clone(&states.borrow_and_update());
        publish.send_replace(Some(state));
        tokio::select! {
            () = lease.lapsed() => {
                debug!("the leader lease has expired, the master is suspended");
                publish.send_replace(None);
            }
            changed = states.changed() => {
                if changed.is_err() {
                    return;
                }
            }
        }
    }
}
