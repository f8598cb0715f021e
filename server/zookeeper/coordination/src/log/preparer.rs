//! The thread that creates the next segments ahead of time, and deletes old segments that are no longer needed.

use std::collections::VecDeque;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use super::segment::{Segment, create, path_of, sync_folder};
use super::{Disk, LogError};
use crate::execution::Execution;
use crate::storage::{LogSpace, NoSpace};

/// How long to wait before trying again to create a segment.
const RETRY: Duration = Duration::from_secs(1);

enum Job {
    /// Create the segments up to this number, in order.
    Create(u64),
    /// Delete these segments.
    Remove(Vec<u64>),
}

/// Creates segments ahead of time and deletes old ones, on a separate thread.
pub(crate) struct Preparer {
    jobs: Option<Sender<Job>>,
    ready: Receiver<Segment>,
    thread: Option<JoinHandle<()>>,
    /// Set only in a simulation, where there is no separate thread. The closure is called after each request, and does
    /// the thread's work inline.
    step: Option<Box<dyn FnMut() + Send>>,
}

impl Preparer {
    /// Starts the thread. It creates segments, beginning with number `next`, and reports each success or failure to
    /// `space`.
    pub(crate) fn start(
        disk: impl Disk,
        folder: PathBuf,
        segment_bytes: u64,
        next: u64,
        space: LogSpace,
    ) -> io::Result<Self> {
        let (jobs, incoming) = channel();
        let (finished, ready) = channel();
        let unused = VecDeque::new();
        let wanted = next.saturating_sub(1);
        let mut work =
            Work { disk, folder, segment_bytes, next, wanted, space, incoming, finished, unused };
        if let Execution::Stepped(_) = work.disk.execution() {
            let step = Box::new(move || work.step());
            return Ok(Self { jobs: Some(jobs), ready, thread: None, step: Some(step) });
        }
        let thread =
            std::thread::Builder::new().name("log-segments".into()).spawn(move || work.run())?;
        Ok(Self { jobs: Some(jobs), ready, thread: Some(thread), step: None })
    }

    /// Requests the creation of all segments up to `number`.
    pub(crate) fn order(&mut self, number: u64) {
        self.send(Job::Create(number));
    }

    /// Requests the deletion of fully purged segments. The purge must already be durable.
    pub(crate) fn remove(&mut self, numbers: Vec<u64>) {
        if !numbers.is_empty() {
            self.send(Job::Remove(numbers));
        }
    }

    fn send(&mut self, job: Job) {
        if let Some(jobs) = &self.jobs {
            let _ = jobs.send(job);
        }
        if let Some(step) = &mut self.step {
            step();
        }
    }

    /// Waits for the next requested segment. Returns `None` if the thread has ended.
    pub(crate) fn take(&self) -> Option<Segment> {
        self.ready.recv().ok()
    }
}

impl Drop for Preparer {
    fn drop(&mut self) {
        self.jobs = None;
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// State of the thread that creates log segments.
struct Work<D> {
    disk: D,
    folder: PathBuf,
    segment_bytes: u64,
    /// Number of the next segment to create.
    next: u64,
    /// Number of the last requested segment.
    wanted: u64,
    space: LogSpace,
    incoming: Receiver<Job>,
    finished: Sender<Segment>,
    /// Segments to delete, oldest first.
    unused: VecDeque<u64>,
}

/// The result of trying to create a segment.
enum Creation {
    Created,
    Failed,
    /// Creation was abandoned, because the segment is no longer needed or the process is ending.
    Stop,
}

impl<D: Disk> Work<D> {
    fn run(&mut self) {
        let mut pause = Duration::ZERO;
        loop {
            let job = if self.next > self.wanted {
                self.incoming.recv().map_err(|_| RecvTimeoutError::Disconnected)
            } else {
                self.incoming.recv_timeout(pause)
            };
            match job {
                Ok(job) => self.handle(job),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return,
            }
            if self.next <= self.wanted {
                pause = match self.create_next() {
                    Creation::Created => Duration::ZERO,
                    Creation::Failed => RETRY,
                    Creation::Stop => return,
                };
            }
        }
    }

    /// Handles the pending requests without blocking.
    fn step(&mut self) {
        while let Ok(job) = self.incoming.try_recv() {
            self.handle(job);
        }
        while self.next <= self.wanted && matches!(self.create_next(), Creation::Created) {}
    }

    fn handle(&mut self, job: Job) {
        match job {
            Job::Create(number) => self.wanted = self.wanted.max(number),
            // Deletions must run even on a full disk, because they free space.
            Job::Remove(numbers) => self.remove(numbers),
        }
    }

    /// Creates the next segment, or reports why that is not possible at the moment.
    fn create_next(&mut self) -> Creation {
        let number = self.next;
        match create(&mut self.disk, &self.folder, number, self.segment_bytes) {
            Ok(segment) => {
                self.next += 1;
                if self.space.segment_created().is_some() {
                    tracing::info!("created log segment {number}; writes are accepted again");
                }
                if self.finished.send(segment).is_ok() { Creation::Created } else { Creation::Stop }
            }
            // A failed sync is fatal, unless the disk is merely full. If the disk is full, the new file can be
            // discarded and created again later, because nothing depends on it yet.
            Err(error @ LogError::Sync { .. }) if !error.is_disk_full() => {
                let message = error.sentence();
                self.disk.halt(&format!(
                    "the raft log {message}; stopping, because nothing can be stored"
                ));
                Creation::Stop
            }
            Err(error) => {
                let reason = if error.is_disk_full() {
                    NoSpace::DiskFull
                } else {
                    NoSpace::Failed(error.sentence().into())
                };
                if self.space.segment_failed(reason) {
                    let message = error.sentence();
                    tracing::error!(
                        "cannot add log segment {number}: {message}; writes are refused until that succeeds"
                    );
                }
                Creation::Failed
            }
        }
    }

    /// Deletes segments, oldest first, so that there is never a gap between the remaining ones.
    fn remove(&mut self, numbers: Vec<u64>) {
        self.unused.extend(numbers);
        while let Some(number) = self.unused.front() {
            let path = path_of(&self.folder, *number);
            // Sync the folder after each deletion. Otherwise the deletions could reach the disk out of order.
            let deleted = match fs::remove_file(&path) {
                // The file was deleted externally, or by an earlier attempt that then failed to sync the folder.
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
                removed => removed.map_err(LogError::io("remove", &path)),
            };
            if let Err(error) = deleted.and_then(|()| sync_folder(&self.folder)) {
                let message = error.sentence();
                tracing::warn!(
                    "cannot delete old log segments: {message}; will try again after the next purge"
                );
                return;
            }
            self.unused.pop_front();
        }
    }
}
