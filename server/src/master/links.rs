//! Links to agents: one upgraded connection each, with frames in both directions.
//!
//! While the core's inbox is full, the readers wait, so an agent that floods the master is slowed down. The
//! writer's queue is bounded; an agent that does not read loses its link.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::BytesMut;
use coordination::Lease;
use master_core::{Command, LinkId};
use prost::Message as _;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tracing::{debug, warn};
use wire::link::{AgentFrame, Disjointed, Joiner, MAX_FRAME, MasterFrame};
use wire::recordio;

use super::leading::Leading;
use super::streams::Sent;

/// Maximum number of frames that wait for a slow agent.
const QUEUE: usize = 8_192;
/// How long an agent may take to send its first frame.
const INTRODUCTION: Duration = Duration::from_secs(30);

/// The open links of one leadership.
#[derive(Debug, Default)]
pub(crate) struct Links {
    open: Mutex<BTreeMap<LinkId, mpsc::Sender<Box<MasterFrame>>>>,
    /// Number of links opened so far. Ids start at 1, since 0 means "no link" on the wire.
    opened: AtomicU64,
}

impl Links {
    fn open(&self) -> (LinkId, mpsc::Receiver<Box<MasterFrame>>) {
        let id = LinkId(self.opened.fetch_add(1, Ordering::Relaxed) + 1);
        let (sender, receiver) = mpsc::channel(QUEUE);
        self.open.lock().unwrap_or_else(PoisonError::into_inner).insert(id, sender);
        (id, receiver)
    }

    /// Queues a frame.
    pub(crate) fn send(&self, id: LinkId, frame: Box<MasterFrame>) -> Sent {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(sender) = open.get(&id) else { return Sent::NotOpen };
        if sender.try_send(frame).is_ok() {
            return Sent::Queued;
        }
        open.remove(&id);
        Sent::Overrun
    }

    /// Closes a link once the queued frames have been sent.
    pub(crate) fn close(&self, id: LinkId) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
    }
}

/// Why a link ended, for the log.
#[derive(Debug, thiserror::Error)]
enum LinkError {
    #[error("the connection failed")]
    Io(#[from] std::io::Error),
    #[error("the agent sent data that is not a frame")]
    Framing(#[from] recordio::Malformed),
    #[error("the agent sent a frame that cannot be decoded")]
    Frame(#[from] prost::DecodeError),
    #[error("the agent mixed the parts of different messages")]
    Parts(#[from] Disjointed),
    #[error("the agent did not send its first frame in time")]
    Silent,
}

/// What an agent sends.
struct Incoming<R> {
    reader: R,
    buffer: BytesMut,
    decoder: recordio::Decoder,
    joiner: Joiner,
    /// Deadline for the first frame; `None` once it has arrived.
    introduction: Option<Instant>,
}

impl<R: AsyncRead + Unpin> Incoming<R> {
    /// Reads frames from a new connection, the first of which must arrive within `introduction`.
    fn new(reader: R, introduction: Duration) -> Self {
        Self {
            reader,
            buffer: BytesMut::with_capacity(64 * 1024),
            decoder: recordio::Decoder::new(MAX_FRAME),
            joiner: Joiner::default(),
            introduction: Some(Instant::now() + introduction),
        }
    }

    /// Returns the next frame, or `None` when the agent has closed the connection.
    async fn next(&mut self) -> Result<Option<AgentFrame>, LinkError> {
        loop {
            while let Some(frame) = self.decoder.next_frame()? {
                self.introduction = None;
                if let Some(frame) = self.joiner.take(AgentFrame::decode(frame)?)? {
                    return Ok(Some(frame));
                }
            }
            self.buffer.clear();
            let reading = self.reader.read_buf(&mut self.buffer);
            let read = match self.introduction {
                // Use one deadline for all reads, so that an agent cannot extend it by trickling bytes.
                Some(end) => timeout_at(end, reading).await.map_err(|_| LinkError::Silent)??,
                None => reading.await?,
            };
            if read == 0 {
                return Ok(None);
            }
            self.decoder.feed(&self.buffer);
        }
    }
}

/// Serves one connection until either side closes it or the leadership is over.
pub(crate) async fn serve<C>(leading: Arc<Leading>, connection: C)
where
    C: AsyncRead + AsyncWrite + Send + Unpin,
{
    let (link, frames) = leading.links.open();
    let (reader, writer) = tokio::io::split(connection);
    let ended = tokio::select! {
        () = leading.over.cancelled() => Ok(()),
        ended = write(leading.handle.lease(), writer, frames) => ended,
        ended = read(&leading, link, reader) => ended,
    };
    if let Err(error) = ended {
        warn!(link = link.0, "agent link {} ended: {:#}", link.0, anyhow::Error::from(error));
    } else {
        debug!(link = link.0, "agent link {} ended", link.0);
    }
    leading.links.close(link);
    // Sending fails only after the leadership has ended, and then nobody needs the command.
    let _ = leading.send(Command::LinkClosed { link }).await;
}

async fn read(
    leading: &Leading,
    link: LinkId,
    reader: impl AsyncRead + Unpin,
) -> Result<(), LinkError> {
    let mut incoming = Incoming::new(reader, INTRODUCTION);
    while let Some(frame) = incoming.next().await? {
        let frame = Box::new(frame);
        if leading.send(Command::AgentFrame { link, frame }).await.is_err() {
            break;
        }
    }
    Ok(())
}

async fn write(
    lease: &Lease,
    mut writer: impl AsyncWrite + Unpin,
    mut frames: mpsc::Receiver<Box<MasterFrame>>,
) -> Result<(), LinkError> {
    let mut waiting = Vec::new();
    let mut buffer = BytesMut::new();
    while frames.recv_many(&mut waiting, 256).await > 0 {
        for frame in waiting.drain(..) {
            recordio::encode_into(&frame.encode_to_vec(), &mut buffer);
        }
        // Even released frames may be sent only while the leader holds its lease.
        lease.held().await;
        writer.write_all_buf(&mut buffer).await?;
        writer.flush().await?;
    }
    writer.shutdown().await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_agent_that_sends_its_first_frame_byte_by_byte_runs_out_of_time() {
        let (mut ours, theirs) = tokio::io::duplex(64);
        let mut incoming = Incoming::new(theirs, Duration::from_millis(100));
        let trickle = async {
            ours.write_all(b"1000\n").await.unwrap();
            while ours.write_all(b"x").await.is_ok() {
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
    async fn an_agent_that_has_introduced_itself_may_be_silent() {
        let (mut ours, theirs) = tokio::io::duplex(1_024);
        let mut incoming = Incoming::new(theirs, Duration::from_millis(50));
        let frame = AgentFrame { epoch: 7, link: 1, body: None };
        let record = recordio::encode(&frame.encode_to_vec());
        ours.write_all(&record).await.unwrap();
        assert_eq!(incoming.next().await.unwrap(), Some(frame.clone()));
        let later = async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            ours.write_all(&record).await.unwrap();
        };
        let (next, ()) = tokio::join!(incoming.next(), later);
        assert_eq!(next.unwrap(), Some(frame));
    }
}
