//! The life cycle that both elected services (the Mesos master and Marathon) share: campaign, load, run, resign.

mod announce;
mod forward;
mod unreadable;

use std::time::Duration;

use bytes::Bytes;
use coordination::{Election, Leadership, Session, SessionError};
use host::trouble::Trouble;
use model::RecordWrite;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

pub use self::announce::announce;
pub use self::forward::Forwarder;
use self::unreadable::Unreadable;

/// How long a master waits before it campaigns for leadership again. If the master could not read the stored state, it
/// uses a separate back-off instead.
const PAUSE: Duration = Duration::from_millis(250);
/// The bytes of one write of a migration. Each is a commit to wait for, and the log takes at most 64 MiB at once.
const MIGRATED_AT_ONCE: usize = 4 << 20;

/// A service that runs on the one master that wins its election.
pub trait Candidate: Send + Sync {
    /// Name of the service in log messages.
    const NAME: &str;
    const ELECTION: Election;
    /// The service's state, as loaded from its records.
    type Core: Send;

    /// Begins a campaign, and returns the data of its election node.
    fn announce(&mut self) -> Bytes;

    /// The writes that turn the records of earlier releases into today's. Any prefix of them may be all that is stored.
    fn migration(&self) -> anyhow::Result<Vec<RecordWrite>> {
        Ok(Vec::new())
    }

    /// Loads what earlier leaders have stored.
    fn recover(&self, leadership: &Leadership) -> anyhow::Result<Self::Core>;

    /// Runs the service until the leadership is lost, a write fails or the process stops.
    fn lead(&self, core: Self::Core, leadership: &Leadership) -> impl Future<Output = ()> + Send;
}

/// Repeatedly campaigns for leadership and runs the service when elected, until `stop` is cancelled.
pub async fn campaign<C: Candidate>(mut candidate: C, session: Session, stop: CancellationToken) {
    let (name, mut unreadable) = (C::NAME, Unreadable::default());
    let mut trouble = Trouble::default();
    loop {
        let campaign = session.campaign(C::ELECTION, candidate.announce());
        let pause = match stop.run_until_cancelled(campaign).await {
            None => return,
            Some(Ok(leadership)) => {
                trouble.ended();
                let pause = lead(&candidate, &session, &leadership, &mut unreadable).await;
                stop.run_until_cancelled(leadership.resign()).await;
                pause
            }
            Some(Err(error @ (SessionError::Superseded | SessionError::Stopped))) => {
                error!("{name} has stopped campaigning for leadership: {error}");
                return;
            }
            Some(Err(error)) => {
                let reason = format!("{:#}", anyhow::Error::from(error));
                if trouble.failed(&reason) {
                    warn!("{name} cannot campaign for leadership, retrying: {reason}");
                }
                PAUSE
            }
        };
        stop.run_until_cancelled(tokio::time::sleep(pause)).await;
    }
}

async fn migrate<C: Candidate>(
    candidate: &C,
    session: &Session,
    leadership: &Leadership,
) -> anyhow::Result<()> {
    for step in steps(&candidate.migration()?) {
        session.write(&leadership.fence, step.to_vec()).await?;
    }
    Ok(())
}

fn steps(mut writes: &[RecordWrite]) -> impl Iterator<Item = &[RecordWrite]> {
    std::iter::from_fn(move || {
        let mut bytes = 0;
        let fitting = writes.iter().take_while(|write| {
            bytes += write.path.len() + write.value.as_ref().map_or(0, Bytes::len);
            bytes <= MIGRATED_AT_ONCE
        });
        let count = fitting.count().max(1);
        writes.split_off(..count)
    })
}

/// Leads until the leadership is over. Returns how long to wait before the next campaign.
async fn lead<C: Candidate>(
    candidate: &C,
    session: &Session,
    leadership: &Leadership,
    unreadable: &mut Unreadable,
) -> Duration {
    let name = C::NAME;
    let migrated = migrate(candidate, session, leadership).await;
    let leading = match migrated.and_then(|()| candidate.recover(leadership)) {
        Ok(core) => Box::pin(candidate.lead(core, leadership)),
        Err(error) => {
            let reason = format!("{error:#}");
            if unreadable.note(&reason) {
                error!(
                    "{name} cannot recover its stored state and is resigning as leader: {reason}; it will keep trying"
                );
            }
            return unreadable.pause();
        }
    };
    *unreadable = Unreadable::default();
    info!(epoch = leadership.epoch.0, "{name} is now the leader");
    leading.await;
    info!("{name} is no longer the leader");
    PAUSE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_migration_takes_few_commits_and_none_is_too_large() {
        let counts = |count, bytes| {
            let writes = vec![RecordWrite::put("/a", vec![0; bytes]); count];
            Vec::from_iter(steps(&writes).map(<[_]>::len))
        };
        assert_eq!(counts(10_000, 300), [10_000]);
        assert_eq!(counts(7, 1 << 20), [3, 3, 1]);
        assert!(counts(0, 0).is_empty());
    }
}
