//! Tells the rest of the process whether the raft log has space for more writes.

use std::sync::{Arc, Weak};

use tokio::sync::watch;

use crate::log::WriterHandle;
use crate::session::Session;

/// Why the log cannot grow by another segment.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoSpace {
    /// The disk or a quota is full.
    #[error("the disk is full: the log cannot grow")]
    DiskFull,
    /// Some other failure, as reported by the operating system.
    #[error("the log cannot grow: {0}")]
    Failed(Arc<str>),
}

/// The space left in a log at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
struct State {
    /// Bytes left in the segment that is being written.
    left: u64,
    /// Segments that are ready but not in use yet.
    spares: u64,
    /// Bytes reserved for writes whose outcome is not known yet.
    reserved: u64,
    /// Why the next segment cannot be created.
    no_space: Option<NoSpace>,
    /// Why the current segment cannot be written. Such a write can fail even though the segment's disk space was
    /// allocated in advance.
    write_error: Option<NoSpace>,
    /// The log is closed.
    is_closed: bool,
}

impl State {
    /// Why the log is out of space; `None` if it is not.
    fn why(&self) -> Option<&NoSpace> {
        self.write_error.as_ref().or(self.no_space.as_ref())
    }
}

/// Tracks the free space in a log. The log's threads report every change in free space, and writers wait until there is
/// enough. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct LogSpace {
    state: watch::Sender<State>,
    no_space: watch::Sender<Option<NoSpace>>,
    segment: u64,
}

impl LogSpace {
    /// Describes a log whose segments are `segment` bytes long. The current segment has `left` free bytes, and `spares`
    /// more segments are ready.
    pub(crate) fn new(segment: u64, left: u64, spares: u64) -> Self {
        let state = State {
            left,
            spares,
            reserved: 0,
            no_space: None,
            write_error: None,
            is_closed: false,
        };
        Self { state: watch::Sender::new(state), no_space: watch::Sender::new(None), segment }
    }

    /// Bytes at the end of every segment that are reserved for elections and for raft itself.
    fn emergency_reserve(&self) -> u64 {
        self.segment / 4
    }

    /// Reports the bytes left in the current segment.
    pub(crate) fn set_left(&self, bytes: u64) {
        self.state.send_modify(|state| state.left = bytes);
    }

    /// Reports that the writer has moved on to a spare log segment.
    pub(crate) fn next_segment(&self) {
        let segment = self.segment;
        self.state.send_modify(|state| {
            state.spares = state.spares.saturating_sub(1);
            state.left = segment;
        });
    }

    /// Records that a log segment was created. If the previous attempt to create a segment failed, returns the reason
    /// for that failure.
    pub(crate) fn segment_created(&self) -> Option<NoSpace> {
        let mut before = None;
        self.change(|state| {
            state.spares += 1;
            before = state.no_space.take();
        });
        before
    }

    /// Records why a log segment cannot be created. Returns false if the reason is unchanged.
    pub(crate) fn segment_failed(&self, why: NoSpace) -> bool {
        self.change(|state| state.no_space = Some(why))
    }

    /// Records why the current segment cannot be written. Pass `None` once it is writable again. Returns false if
    /// nothing changed.
    pub(crate) fn set_write_error(&self, why: Option<NoSpace>) -> bool {
        if self.state.borrow().write_error == why {
            return false;
        }
        self.change(|state| state.write_error = why)
    }

    /// Applies `change` to the state, then publishes why the log is out of space (`None` if it has space). Returns
    /// whether the published value changed.
    fn change(&self, change: impl FnOnce(&mut State)) -> bool {
        let mut is_changed = false;
        self.state.send_modify(|state| {
            change(state);
            // Publish the reason why space ran out before waking the tasks that wait on `state`. That way, `Storage`
            // already shows that the disk is full by the time those tasks report the error.
            let why = state.why().cloned();
            is_changed = self
                .no_space
                .send_if_modified(|known| std::mem::replace(known, why.clone()) != why);
        });
        is_changed
    }

    /// Reports that the log is closed, which releases all tasks that are waiting for space.
    pub(crate) fn closed(&self) {
        self.state.send_modify(|state| state.is_closed = true);
    }

    /// Reserves bytes for a write until the guard is dropped.
    pub(crate) fn reserve(&self, bytes: u64) -> Reservation {
        // Do not wake the waiters: they are waiting for more free space, and a reservation leaves less.
        self.state.send_if_modified(|state| {
            state.reserved = state.reserved.saturating_add(bytes);
            false
        });
        Reservation { space: self.clone(), bytes }
    }

    /// If the log has no room even for the writes that an election needs, returns the reason. Otherwise returns `None`.
    /// Election writes may use half of the log's emergency reserve.
    pub(crate) fn is_exhausted(&self) -> Option<NoSpace> {
        let state = self.state.borrow();
        if state.write_error.is_some() {
            return state.write_error.clone();
        }
        let left = state.left.saturating_add(state.spares.saturating_mul(self.segment));
        state.no_space.clone().filter(|_| left < self.emergency_reserve() / 2)
    }

    /// Whether changes of this many bytes fit without touching the reserve.
    pub(crate) fn has_space(&self, bytes: u64) -> bool {
        let state = self.state.borrow();
        state.is_closed || bytes <= self.usable(&state)
    }

    fn usable(&self, state: &State) -> u64 {
        if state.write_error.is_some() {
            return 0;
        }
        state.left.max(self.in_spares(state.spares)).saturating_sub(self.emergency_reserve())
    }

    /// How many bytes are guaranteed to fit into `spares` spare log segments. This can be less than their total size,
    /// because the end of a segment is wasted if the next group of writes does not fit there.
    fn in_spares(&self, spares: u64) -> u64 {
        let wasted = spares.saturating_sub(1).saturating_mul(self.segment / 8);
        spares.saturating_mul(self.segment).saturating_sub(wasted)
    }

    /// Number of spare log segments needed to store changes that total `bytes` bytes.
    fn spares_for(&self, bytes: u64) -> u64 {
        let beyond_one =
            bytes.saturating_add(self.emergency_reserve()).saturating_sub(self.segment);
        1 + beyond_one.div_ceil((self.segment - self.segment / 8).max(1))
    }

    /// Waits until the log has room for `bytes` bytes of changes. Asks the writer for more log segments if necessary.
    ///
    /// # Errors
    /// If a required segment cannot be created.
    pub(crate) async fn make_space(
        &self,
        bytes: u64,
        writer: &WriterHandle,
    ) -> Result<(), NoSpace> {
        if self.has_space(bytes) {
            return Ok(());
        }
        writer.spares(self.spares_for(bytes));
        let decided =
            |state: &State| state.is_closed || bytes <= self.usable(state) || state.why().is_some();
        let mut states = self.state.subscribe();
        let Ok(state) = states.wait_for(decided).await else { return Ok(()) };
        let fits = state.is_closed || bytes <= self.usable(&state);
        if fits { Ok(()) } else { state.why().cloned().map_or(Ok(()), Err) }
    }

    /// Waits until the log has space for `bytes` of changes, on top of the space that is already reserved. There is no
    /// time-out.
    async fn wait_for(&self, bytes: u64, writer: &Weak<WriterHandle>) {
        let fits = |state: &State| {
            state.is_closed || state.reserved.saturating_add(bytes) <= self.usable(state)
        };
        let mut states = self.state.subscribe();
        loop {
            let before = match &*states.borrow_and_update() {
                state if fits(state) => return,
                state => (state.reserved, state.spares),
            };
            // Drop the strong reference to the log writer before waiting, so that a waiting task does not keep the log
            // open.
            if let Some(writer) = writer.upgrade() {
                writer.spares(self.spares_for(bytes));
            }
            // Earlier writes may use up the segments that were just requested. So wake up whenever the number of
            // reserved bytes or of spare segments changes, and request segments again.
            let _ = states
                .wait_for(|state| fits(state) || (state.reserved, state.spares) != before)
                .await;
        }
    }

    async fn wait_for_segment(&self) {
        let has_space = |state: &State| state.is_closed || state.why().is_none();
        let _ = self.state.subscribe().wait_for(has_space).await;
    }
}

/// Bytes reserved for a write.
#[derive(Debug)]
pub(crate) struct Reservation {
    space: LogSpace,
    bytes: u64,
}

impl Reservation {
    /// Number of reserved bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let bytes = self.bytes;
        self.space.state.send_modify(|state| state.reserved = state.reserved.saturating_sub(bytes));
    }
}

/// Tells whether the log has space for more writes. Clones refer to the same log.
///
/// The log is out of space when another segment cannot be created, usually because the disk is full. The Mesos and
/// Marathon servers then immediately refuse changes from clients with [`crate::WriteError::NoSpace`]. Writes that the
/// servers trigger themselves, for example because a task has ended or an agent is gone, may still use the rest of the
/// current segment, except for a reserve. Once that space is used up, callers must wait for more space before they
/// propose such a write, because a write that does not fit is refused.
#[derive(Debug, Clone, Default)]
pub struct Storage {
    no_space: Option<watch::Receiver<Option<NoSpace>>>,
    /// Tracks how much space is left in the log. If this is `None`, the amount is unknown, so callers must wait
    /// whenever a new log segment cannot be created.
    log: Option<(LogSpace, Weak<WriterHandle>)>,
}

impl Storage {
    /// Creates a handle from the channel `no_space`. While the log cannot grow, the channel holds the reason, and no
    /// writes are allowed.
    pub fn new(no_space: watch::Receiver<Option<NoSpace>>) -> Self {
        Self { no_space: Some(no_space), log: None }
    }

    /// Creates a handle for a log whose remaining space is known.
    pub(crate) fn of_log(space: LogSpace, writer: Weak<WriterHandle>) -> Self {
        Self { no_space: Some(space.no_space.subscribe()), log: Some((space, writer)) }
    }

    /// A handle that always reports that there is free space.
    pub fn endless() -> Self {
        Self { no_space: None, log: None }
    }

    /// Why another log segment cannot be created; `None` if it can.
    pub fn no_space(&self) -> Option<NoSpace> {
        self.no_space.as_ref().and_then(|no_space| no_space.borrow().clone())
    }

    /// True if creating another log segment is impossible, for whatever reason.
    pub fn is_full(&self) -> bool {
        self.no_space.as_ref().is_some_and(|no_space| no_space.borrow().is_some())
    }

    /// Waits until [`Self::no_space`] has changed since the last call. Never returns if the value can no longer change.
    pub async fn changed(&mut self) {
        let is_over = match &mut self.no_space {
            Some(no_space) => no_space.changed().await.is_err(),
            None => true,
        };
        if is_over {
            std::future::pending().await
        }
    }

    /// Waits until another log segment can be created. Returns immediately if that is already possible.
    pub async fn wait_for_segment(&self) {
        // The wait also ends if the log is closed. Waiting any longer would be pointless, because every write will then
        // fail.
        match (&self.log, &self.no_space) {
            (Some((space, _)), _) => space.wait_for_segment().await,
            (None, Some(no_space)) => {
                let _ = no_space.clone().wait_for(Option::is_none).await;
            }
            (None, None) => {}
        }
    }

    /// Waits until the log has space for `bytes` of internally triggered writes.
    ///
    /// These bytes and all earlier proposals must fit into the current and spare log segments, whose disk space is
    /// already allocated. So if a write is proposed after this method returns, it is not refused for lack of space,
    /// even if the disk fills up in the meantime. The method waits until twice `bytes` would fit, in case another
    /// caller writes the same amount at the same moment.
    pub async fn wait_for_space(&self, bytes: usize) {
        /// Allowance for the encoding overhead of small changes.
        const FRAMES: u64 = 64 << 10;
        let wanted = u64::try_from(bytes).unwrap_or(u64::MAX).saturating_mul(2);
        match &self.log {
            Some((space, writer)) => space.wait_for(wanted.saturating_add(FRAMES), writer).await,
            None => self.wait_for_segment().await,
        }
    }
}

impl Session {
    /// Tells whether the log has space for more writes.
    pub fn storage(&self) -> &Storage {
        &self.storage
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;
    use crate::log::Request;

    const SEGMENT: u64 = 4 << 20;
    const RESERVE: u64 = 1 << 20;

    async fn is_ready(waiting: impl Future<Output = ()>) -> bool {
        futures_util::poll!(std::pin::pin!(waiting)).is_ready()
    }

    #[tokio::test]
    async fn on_a_full_disk_small_changes_use_the_remaining_space_and_large_ones_wait() {
        let space = LogSpace::new(SEGMENT, 2 * RESERVE, 0);
        let storage = Storage::of_log(space.clone(), Weak::new());
        assert!(space.segment_failed(NoSpace::DiskFull) && storage.is_full());
        assert!(!space.segment_failed(NoSpace::DiskFull), "the reason has not changed");
        assert!(is_ready(storage.wait_for_space(1_000)).await);
        assert!(
            !is_ready(storage.wait_for_space(600_000)).await,
            "there must be room for twice the requested size"
        );
        assert!(!is_ready(storage.wait_for_segment()).await);
        space.set_left(RESERVE + 10_000);
        assert!(!is_ready(storage.wait_for_space(1_000)).await, "it would use the reserve");
        assert_eq!(space.segment_created(), Some(NoSpace::DiskFull));
        assert!(
            is_ready(storage.wait_for_space(600_000)).await
                && is_ready(storage.wait_for_segment()).await
        );
    }

    #[tokio::test]
    async fn while_the_current_segment_cannot_be_written_nothing_fits() {
        let space = LogSpace::new(SEGMENT, SEGMENT, 1);
        let storage = Storage::of_log(space.clone(), Weak::new());
        assert!(space.set_write_error(Some(NoSpace::DiskFull)) && storage.is_full());
        assert!(!space.set_write_error(Some(NoSpace::DiskFull)), "the reason has not changed");
        assert!(!space.has_space(1) && !is_ready(storage.wait_for_space(1)).await);
        assert_eq!(space.is_exhausted(), Some(NoSpace::DiskFull));
        assert!(!space.segment_failed(NoSpace::DiskFull));
        space.set_write_error(None);
        assert!(storage.is_full(), "the next segment cannot be created either");
        space.segment_created();
        assert!(!storage.is_full() && space.has_space(1));
    }

    #[tokio::test]
    async fn reserved_space_does_not_count_as_free() {
        let space = LogSpace::new(SEGMENT, SEGMENT, 0);
        let storage = Storage::of_log(space.clone(), Weak::new());
        assert!(is_ready(storage.wait_for_space(1 << 20)).await);
        let other = space.reserve(2 << 20);
        // Space that is reserved for another write must not count as free. The log cannot count on gaining more space
        // later, because the disk may fill up before another segment is created.
        let mut waiting = std::pin::pin!(storage.wait_for_space(1 << 20));
        assert!(futures_util::poll!(waiting.as_mut()).is_pending());
        drop(other);
        assert!(futures_util::poll!(waiting).is_ready());
    }

    #[tokio::test]
    async fn a_change_that_does_not_fit_requests_the_segments_it_needs() {
        let (writer, requests) = channel();
        let writer = Arc::new(WriterHandle(writer));
        let space = LogSpace::new(SEGMENT, SEGMENT, 0);
        let storage = Storage::of_log(space.clone(), Arc::downgrade(&writer));
        for (bytes, spares) in [(2 << 20, 2), (1_600_000, 2), (5 << 20, 4)] {
            let mut waiting = std::pin::pin!(storage.wait_for_space(bytes));
            assert!(futures_util::poll!(waiting.as_mut()).is_pending());
            let Ok(Request::Spares(count)) = requests.try_recv() else { panic!("{bytes} bytes") };
            assert_eq!(count, spares, "{bytes} bytes");
        }
        for _ in 0..4 {
            assert_eq!(space.segment_created(), None);
        }
        assert!(is_ready(storage.wait_for_space(5 << 20)).await);
        space.next_segment();
        assert!(!is_ready(storage.wait_for_space(5 << 20)).await);
        // Once the log is closed nobody has to wait; the write itself will fail.
        space.closed();
        assert!(is_ready(storage.wait_for_space(5 << 20)).await);
    }
}
