//! Changes records that no core owns, such as the accounts: one change at a time, and only on the leader.

use std::sync::Arc;
use std::time::Duration;

use coordination::{Election, Fence, Session, Zxid};
use host::tasks::Tasks;
use http::StatusCode;
use model::RecordWrite;
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::ApiError;

const STORE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(crate) struct Writer {
    /// A change holds this lock from when it reads the records until it commits. Changes are rare, so a simple lock is
    /// enough.
    writing: Arc<Mutex<()>>,
    writes: Tasks,
}

impl Writer {
    /// Commits the writes that `plan` returns, if there are any. Fails unless this process leads `election`.
    pub(crate) async fn change<E: From<ApiError>>(
        &self,
        session: &Session,
        election: Election,
        plan: impl Future<Output = Result<Vec<RecordWrite>, E>>,
    ) -> Result<Option<Zxid>, E> {
        let unavailable =
            |message: &str| E::from(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
        let writing = timeout(STORE_TIMEOUT, Arc::clone(&self.writing).lock_owned()).await;
        let writing =
            writing.map_err(|_| unavailable("an earlier change is still pending; try again"))?;
        let fence = own_fence(session, election)
            .ok_or_else(|| unavailable("there is no leader; try again"))?;
        let writes = plan.await?;
        if writes.is_empty() {
            return Ok(None);
        }
        // Write in a separate task that owns the lock guard. That way, the lock is held until the write finishes, even
        // if the client disconnects and this request is cancelled.
        let session = session.clone();
        let write = self.writes.spawn(async move {
            let _writing = writing;
            session.write(&fence, writes).await
        });
        match timeout(STORE_TIMEOUT, write).await {
            Ok(Ok(Ok(zxid))) => Ok(Some(zxid)),
            Ok(Ok(Err(error))) => Err(unavailable(&format!("cannot store the change: {error}"))),
            Ok(Err(_)) | Err(_) => {
                Err(unavailable("the change was not confirmed; check whether it was stored"))
            }
        }
    }
}

/// The fence for writes of this process, if it leads `election`.
pub fn own_fence(session: &Session, election: Election) -> Option<Fence> {
    let leader = session.election(election).borrow().clone()?;
    let session = leader.session.filter(|id| *id == session.id())?;
    Some(Fence { session, node: leader.node, epoch: leader.epoch })
}
