//! Links to agents. Each link is an upgraded HTTP connection that carries frames in both directions.
//!
//! Reading pauses while the core's inbox is full, which slows down an agent that floods the master. The outgoing queue
//! is bounded; an agent that stops reading is disconnected. The bound counts bytes rather than frames, because one
//! ACCEPT may launch tens of thousands of small tasks on an agent.
//!
//! After a failover all agents register at once. Registrations are throttled so that they do not starve other commands.

mod beats;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::BytesMut;
use coordination::Lease;
use host::connections::Ends;
use master_core::{Command, LinkId};
use prost::Message as _;
use proto::link::agent_frame::Body;
use proto::link::{AgentFrame, JoinError, Joiner, MAX_FRAME, MasterFrame, master_frame};
use proto::recordio;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::{Instant, timeout_at};
use tracing::{debug, warn};
use web::auth::{Notices, Revocation};

use super::leading::Leading;
use super::streams::Sent;

/// Maximum total size of the outgoing frames queued for a slow agent.
const QUEUE_BYTES: usize = 256 << 20;
/// Messages to executors are dropped beyond this size of the queue, so that a flood of them cannot close the link.
const MESSAGE_BYTES: usize = QUEUE_BYTES / 4;
/// Approximate memory overhead of a queued frame, in addition to its encoded size.
const FRAME_OVERHEAD: usize = 1_024;
/// How long an agent may take to send its first frame.
const FIRST_FRAME_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of agent registrations that may be awaiting a reply from the core.
const MAX_REGISTERING: usize = 256;
/// Initial size of the read buffer. It is small because most of the thousands of links carry little more than pings.
const MIN_BUFFER: usize = 2 << 10;
const MAX_BUFFER: usize = 64 << 10;

/// The open agent links of one leadership term.
#[derive(Debug)]
pub struct Links {
    open: Mutex<BTreeMap<LinkId, Link>>,
    /// Number of links opened so far, which is also used to assign link ids. Ids start at 1, because 0 means "no link"
    /// on the wire.
    opened: AtomicU64,
    permits: Arc<Semaphore>,
    beats: Mutex<beats::Beats>,
}

#[derive(Debug)]
struct Link {
    frames: mpsc::UnboundedSender<Box<MasterFrame>>,
    /// The size of the frames that have not been written yet.
    bytes: Arc<AtomicUsize>,
    /// The registration permit, held until the core answers the registration or the link is closed.
    permit: Option<OwnedSemaphorePermit>,
    ends: Option<Ends>,
    /// That of the frames, once the core has answered the registration.
    epoch: Option<u64>,
    /// Whether a frame has come since the last ping or beat.
    is_heard: Arc<AtomicBool>,
}

/// The reading side of a link's queue.
struct Outgoing {
    frames: mpsc::UnboundedReceiver<Box<MasterFrame>>,
    bytes: Arc<AtomicUsize>,
    is_heard: Arc<AtomicBool>,
}

impl Default for Links {
    fn default() -> Self {
        let permits = Arc::new(Semaphore::new(MAX_REGISTERING));
        Self { open: Mutex::default(), opened: AtomicU64::new(0), permits, beats: Mutex::default() }
    }
}

impl Links {
    fn open(&self, ends: Option<Ends>) -> (LinkId, Outgoing) {
        let id = LinkId(self.opened.fetch_add(1, Ordering::Relaxed) + 1);
        let (frames, receiver) = mpsc::unbounded_channel();
        let bytes = Arc::new(AtomicUsize::new(0));
        let is_heard = Arc::<AtomicBool>::default();
        let link = Link {
            frames,
            bytes: Arc::clone(&bytes),
            permit: None,
            ends,
            epoch: None,
            is_heard: Arc::clone(&is_heard),
        };
        self.open.lock().unwrap_or_else(PoisonError::into_inner).insert(id, link);
        (id, Outgoing { frames: receiver, bytes, is_heard })
    }

    /// Waits until the agent on this link may register.
    async fn wait_for_permit(&self, id: LinkId) {
        let permit = Arc::clone(&self.permits).acquire_owned().await.ok();
        if let Some(link) = self.open.lock().unwrap_or_else(PoisonError::into_inner).get_mut(&id) {
            link.permit = permit;
        }
    }

    /// Queues a frame.
    pub fn send(&self, id: LinkId, frame: Box<MasterFrame>) -> Sent {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(link) = open.get_mut(&id) else { return Sent::NotOpen };
        (link.permit, link.epoch) = (None, Some(frame.epoch));
        if matches!(frame.body, Some(master_frame::Body::Ping(_))) {
            link.is_heard.store(false, Ordering::Relaxed);
            self.note_ping(id);
        }
        let size = frame.encoded_len() + FRAME_OVERHEAD;
        let is_message = matches!(frame.body, Some(master_frame::Body::ExecutorMessage(_)));
        if is_message && link.bytes.load(Ordering::Relaxed) > MESSAGE_BYTES {
            return Sent::Dropped;
        }
        let has_capacity = link.bytes.fetch_add(size, Ordering::Relaxed) + size <= QUEUE_BYTES;
        if has_capacity && link.frames.send(frame).is_ok() {
            return Sent::Queued;
        }
        open.remove(&id);
        Sent::Overrun
    }

    /// Closes a link once the queued frames have been sent.
    pub fn close(&self, id: LinkId) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
    }
}

/// Why a link ended, for the log.
#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error("the connection failed")]
    Io(#[from] std::io::Error),
    #[error("the agent sent malformed RecordIO data")]
    Framing(#[from] recordio::Malformed),
    #[error("the agent sent a frame that cannot be decoded")]
    Frame(#[from] prost::DecodeError),
    #[error("the agent interleaved the parts of different multi-part messages")]
    Parts(#[from] JoinError),
    #[error("the agent did not send its first frame in time")]
    Silent,
}

/// Reads the frames that an agent sends.
struct Incoming<R> {
    reader: R,
    buffer: BytesMut,
    decoder: recordio::Decoder,
    joiner: Joiner,
    /// Deadline for the first frame; `None` once it has arrived.
    first_frame_deadline: Option<Instant>,
}

impl<R: AsyncRead + Unpin> Incoming<R> {
    /// Creates a frame reader for a new connection. The first frame must arrive within `timeout`.
    fn new(reader: R, timeout: Duration) -> Self {
        Self {
            reader,
            buffer: BytesMut::with_capacity(MIN_BUFFER),
            decoder: recordio::Decoder::new(MAX_FRAME),
            joiner: Joiner::default(),
            first_frame_deadline: Some(Instant::now() + timeout),
        }
    }

    /// Returns the next frame, or `None` when the agent has closed the connection.
    async fn next(&mut self) -> Result<Option<AgentFrame>, LinkError> {
        loop {
            while let Some(frame) = self.decoder.next_frame()? {
                self.first_frame_deadline = None;
                if let Some(frame) = self.joiner.take(AgentFrame::decode(frame)?)? {
                    return Ok(Some(frame));
                }
            }
            self.buffer.clear();
            let reading = self.reader.read_buf(&mut self.buffer);
            let read = match self.first_frame_deadline {
                // Use one deadline for all reads, so that an agent cannot extend it by trickling bytes.
                Some(deadline) => {
                    timeout_at(deadline, reading).await.map_err(|_| LinkError::Silent)??
                }
                None => reading.await?,
            };
            if read == 0 {
                return Ok(None);
            }
            self.decoder.feed(&self.buffer);
            if read == self.buffer.capacity() && read < MAX_BUFFER {
                self.buffer = BytesMut::with_capacity(2 * read);
            }
        }
    }
}

/// Serves one connection until either side closes it or the leadership is over.
pub(crate) async fn serve<C>(
    leading: Arc<Leading>,
    connection: C,
    ends: Option<Ends>,
    notices: Notices,
    removal: Revocation,
) where
    C: AsyncRead + AsyncWrite + Send + Unpin,
{
    let (link, frames) = leading.links.open(ends);
    let is_heard = Arc::clone(&frames.is_heard);
    let (reader, writer) = tokio::io::split(connection);
    let ended = tokio::select! {
        () = leading.ended.cancelled() => Ok(()),
        () = removal.happened() => Ok(()),
        ended = write(leading.handle.lease(), writer, frames, notices) => ended,
        ended = read(&leading, link, reader, &is_heard) => ended,
    };
    if let Err(error) = ended {
        warn!(link = link.0, "agent link {} ended: {:#}", link.0, anyhow::Error::from(error));
    } else {
        debug!(link = link.0, "agent link {} ended", link.0);
    }
    leading.links.close(link);
    leading.use_reports.forget(link);
    // Ignore a failure to send. It can happen only after the leadership has ended, and by then the command no longer
    // matters.
    let _ = leading.send(Command::LinkClosed { link }).await;
}

async fn read(
    leading: &Leading,
    link: LinkId,
    reader: impl AsyncRead + Unpin,
    is_heard: &AtomicBool,
) -> Result<(), LinkError> {
    let mut incoming = Incoming::new(reader, FIRST_FRAME_TIMEOUT);
    while let Some(frame) = incoming.next().await? {
        is_heard.store(true, Ordering::Relaxed);
        if let Some(Body::UseReport(report)) = frame.body {
            leading.use_reports.keep(link, report, Instant::now());
            continue;
        }
        let frame = Box::new(frame);
        if matches!(frame.body, Some(Body::Register(_) | Body::Reregister(_))) {
            leading.links.wait_for_permit(link).await;
        }
        if leading.send(Command::AgentFrame { link, frame }).await.is_err() {
            break;
        }
    }
    Ok(())
}

async fn write(
    lease: &Lease,
    mut writer: impl AsyncWrite + Unpin,
    Outgoing { mut frames, bytes, .. }: Outgoing,
    mut notices: Notices,
) -> Result<(), LinkError> {
    let mut waiting = Vec::new();
    let mut buffer = BytesMut::new();
    loop {
        tokio::select! {
            // Send account notices before other frames. A new agent must learn whether user accounts exist before it
            // gets its first task.
            biased;
            notice = notices.changed() => recordio::encode_into(&notice, &mut buffer),
            count = frames.recv_many(&mut waiting, 256) => {
                if count == 0 {
                    break;
                }
            }
        }
        let mut size = 0;
        for frame in waiting.drain(..) {
            let encoded = frame.encode_to_vec();
            size += encoded.len() + FRAME_OVERHEAD;
            recordio::encode_into(&encoded, &mut buffer);
        }
        // Frames may be sent only while the leader holds its lease. This also applies to frames that are already
        // queued.
        lease.held().await;
        writer.write_all_buf(&mut buffer).await?;
        writer.flush().await?;
        bytes.fetch_sub(size, Ordering::Relaxed);
    }
    writer.shutdown().await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;

    #[test]
    fn a_registration_waits_until_an_earlier_one_is_answered_or_closed() {
        let links = Links::default();
        let register = || {
            let (id, frames) = links.open(None);
            links.wait_for_permit(id).now_or_never().map(|()| (id, frames))
        };
        let earlier: Vec<_> = std::iter::from_fn(register).collect();
        assert_eq!(earlier.len(), MAX_REGISTERING);
        assert_eq!(links.send(earlier[0].0, Box::default()), Sent::Queued);
        links.close(earlier[1].0);
        assert_eq!(std::iter::from_fn(register).count(), 2);
    }

    #[test]
    fn a_link_that_is_not_read_drops_messages_and_closes_only_for_other_frames() {
        let links = Links::default();
        let (id, _frames) = links.open(None);
        let data = vec![0; 1 << 20].into();
        let body = master_frame::Body::ExecutorMessage(proto::link::ExecutorMessage {
            data,
            ..Default::default()
        });
        let message = Box::new(MasterFrame { body: Some(body), ..MasterFrame::default() });
        let count = |frame: &MasterFrame, end| {
            let mut outcomes = (0..).map(|n| (n, links.send(id, Box::new(frame.clone()))));
            let (count, outcome) = outcomes.find(|(_, sent)| *sent != Sent::Queued).unwrap();
            assert_eq!(outcome, end);
            count
        };
        assert_eq!(count(&message, Sent::Dropped), 64);
        assert!((100_000..200_000).contains(&count(&MasterFrame::default(), Sent::Overrun)));
    }

    #[tokio::test]
    async fn an_agent_that_sends_its_first_frame_byte_by_byte_times_out() {
        let (mut agent_end, master_end) = tokio::io::duplex(64);
        let mut incoming = Incoming::new(master_end, Duration::from_millis(100));
        let trickle = async {
            agent_end.write_all(b"1000\n").await.unwrap();
            while agent_end.write_all(b"x").await.is_ok() {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let next = tokio::time::timeout(Duration::from_secs(20), incoming.next());
        tokio::select! {
            outcome = next => assert!(matches!(outcome, Ok(Err(LinkError::Silent))), "{outcome:?}"),
            () = trickle => panic!("the connection was closed first"),
        }
    }

    #[tokio::test]
    async fn the_timeout_applies_only_to_the_first_frame() {
        let (mut agent_end, master_end) = tokio::io::duplex(1_024);
        let mut incoming = Incoming::new(master_end, Duration::from_millis(50));
        let frame = AgentFrame { epoch: 7, link: 1, body: None };
        let record = recordio::encode(&frame.encode_to_vec());
        agent_end.write_all(&record).await.unwrap();
        assert_eq!(incoming.next().await.unwrap(), Some(frame.clone()));
        let later = async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            agent_end.write_all(&record).await.unwrap();
        };
        let (next, ()) = tokio::join!(incoming.next(), later);
        assert_eq!(next.unwrap(), Some(frame));
    }
}
