//! Lets blocking code write and read the streams of bytes that HTTP bodies are.
//!
//! **Invariant:** a stream whose writer has failed ends with that error, and never as if it were whole.

use std::io::{self, BufWriter, Read, Write};
use std::time::Duration;

use bytes::{Buf as _, Bytes};
use futures_util::{Stream, StreamExt as _, stream};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::timeout;

const PIECE: usize = 256 << 10;
/// How long either end waits for the other.
const STALL: Duration = Duration::from_secs(600);

/// What `write` writes, on a thread of its own.
pub fn written_by(
    write: impl FnOnce(&mut dyn Write) -> io::Result<()> + Send + 'static,
) -> impl Stream<Item = io::Result<Bytes>> + Send {
    let ((pieces, mut received), runtime) = (mpsc::channel(4), Handle::current());
    let (ended, end) = tokio::sync::oneshot::channel();
    // A read of standard input cannot be cancelled, and would keep the runtime from ending.
    std::thread::spawn(move || {
        let mut writer = BufWriter::with_capacity(PIECE, Writer { pieces, runtime });
        ended.send(write(&mut writer).and_then(|()| writer.flush()))
    });
    let failure = stream::once(end)
        .filter_map(async |it| it.map_err(io::Error::other).flatten().err().map(Err));
    stream::poll_fn(move |context| received.poll_recv(context)).map(Ok).chain(failure)
}

/// Has `read` read `pieces`, on a thread that may block.
///
/// # Errors
/// Those of `read`.
pub async fn read_by<T: Send + 'static>(
    pieces: impl Stream<Item = io::Result<Bytes>> + Send + 'static,
    read: impl FnOnce(&mut dyn Read) -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let mut reader =
        Reader { pieces: pieces.fuse().boxed(), rest: Bytes::new(), runtime: Handle::current() };
    tokio::task::spawn_blocking(move || read(&mut reader)).await?
}

struct Writer {
    pieces: mpsc::Sender<Bytes>,
    runtime: Handle,
}

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.runtime.block_on(async {
            timeout(STALL, self.pieces.send(Bytes::copy_from_slice(bytes))).await
        })?;
        sent.map(|()| bytes.len()).map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Reader {
    pieces: stream::BoxStream<'static, io::Result<Bytes>>,
    rest: Bytes,
    runtime: Handle,
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.rest.is_empty() {
            let Some(piece) =
                self.runtime.block_on(async { timeout(STALL, self.pieces.next()).await })?
            else {
                return Ok(0);
            };
            self.rest = piece?;
        }
        (&mut self.rest).reader().read(buffer)
    }
}
