//! The output of nested containers, in `containers/<id>` in the sandbox of their parent.
//!
//! The parent's task may change that sandbox at any time, so no link in it is followed.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::PathBuf;

use containerizer::{Output, sandbox};
use futures_util::StreamExt as _;
use model::ContainerId;
use rustix::fs::{CWD, Mode, OFlags, mkdirat, openat};
use rustix::io::Errno;
use tokio::io::AsyncWriteExt as _;
use tracing::warn;

use crate::sessions::Attached;

const FOLDER: &str = "containers";
const NO_LINK: OFlags =
    OFlags::PATH.union(OFlags::DIRECTORY).union(OFlags::NOFOLLOW).union(OFlags::CLOEXEC);

/// Creates `stdout` and `stderr`. May block.
pub(crate) fn create(sandbox: &str, id: &ContainerId) -> io::Result<[File; 2]> {
    let mut folder = openat(CWD, sandbox, NO_LINK, Mode::empty())?;
    for name in [FOLDER, id.as_str()] {
        match mkdirat(&folder, name, Mode::from_raw_mode(0o755)) {
            Ok(()) | Err(Errno::EXIST) => folder = openat(&folder, name, NO_LINK, Mode::empty())?,
            Err(error) => return Err(error.into()),
        }
    }
    Ok([sandbox::append(&inside(&folder, "stdout"))?, sandbox::append(&inside(&folder, "stderr"))?])
}

/// Removes the container's folder. May block.
pub(crate) fn remove(sandbox: &str, id: &ContainerId) -> io::Result<()> {
    let folder = openat(CWD, sandbox, NO_LINK, Mode::empty())?;
    let folder = openat(&folder, FOLDER, NO_LINK, Mode::empty())?;
    fs::remove_dir_all(inside(&folder, id.as_str()))
}

/// Stands in for the client of a session: ends its input, and writes its output to the files until it has ended.
pub(crate) async fn keep(mut attached: Attached, files: [File; 2]) {
    if let Some(handles) = attached.entry.handles().await
        && let Some(mut input) = handles.input.lock().await.take()
        && !attached.entry.has_terminal
    {
        // The program may have ended already.
        let _ = input.shutdown().await;
    }
    let ([mut stdout, mut stderr], mut has_warned) = (files.map(tokio::fs::File::from_std), false);
    while let Some(piece) = attached.output.next().await {
        let (file, bytes) = match piece {
            Output::Stdout(bytes) => (&mut stdout, bytes),
            Output::Stderr(bytes) => (&mut stderr, bytes),
        };
        if let Err(error) = file.write_all(&bytes).await.and(file.flush().await)
            && !std::mem::replace(&mut has_warned, true)
        {
            warn!("some output of container `{}` is lost: {error}", attached.entry.id);
        }
    }
    attached.entry.end().await;
}

fn inside(folder: &OwnedFd, name: &str) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}/{name}", folder.as_raw_fd()))
}
