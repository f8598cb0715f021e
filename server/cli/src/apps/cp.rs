//! `ekiden cp`: tar archives to and from the engine of a task's agent, each in a session.

mod local;
mod rules;

use std::io::{self, IsTerminal as _, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::Poll;

use anyhow::{Context as _, Result, bail, ensure};
use bytes::Bytes;
use futures_util::{FutureExt as _, Stream, TryStreamExt as _, stream};
use host::bridge;
use model::PathId;
use serde_json::json;
use wire::sessions::PathFacts;
use wire::sessions::parameter::{READ, STAT, WRITE, WRITE_AS_USER};

use self::rules::{Found, Place, Source};
use super::Api;
use super::session::{Container, Input, Session, running_tasks, with_parameter};
use crate::flags::CpFlags;
use crate::output::{CutOff, print_bytes, warn};
use crate::progress::Progress;

/// Stands for standard input or output.
const STREAM: &str = "-";

type Packer = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

pub(crate) async fn run(api: &Api, flags: &CpFlags) -> Result<()> {
    let (mut from, mut to) = (rules::remote(&flags.source), rules::remote(&flags.destination));
    if from.is_some() && to.is_some() {
        // An absolute path with a colon looks like an app's.
        (from, to) = (existing(api, from).await?, existing(api, to).await?);
    }
    match (from, to) {
        (Some((app, path)), None) => {
            let tasks = running_tasks(api, &app, &flags.choice).await?;
            Box::pin(download(&Container::of(api, &tasks[0]).await?, &path, flags)).await
        }
        (None, Some((app, path))) => {
            let tasks = running_tasks(api, &app, &flags.choice).await?;
            ensure!(
                tasks.len() == 1 || flags.source != STREAM,
                "{app} has {} instances, but standard input can be read only once; choose one with --instance",
                tasks.len()
            );
            for task in &tasks {
                Box::pin(upload(&Container::of(api, task).await?, &path, flags)).await?;
            }
            Ok(())
        }
        (Some(_), Some(_)) => bail!("both sides are in containers; copy to this machine first"),
        (None, None) => {
            bail!("one side must be in the container of an app, as in /shop/web:/etc/hosts")
        }
    }
}

async fn existing(api: &Api, side: Option<(PathId, String)>) -> Result<Option<(PathId, String)>> {
    let Some((app, path)) = side else { return Ok(None) };
    Ok(api.rows(&app).await?.iter().any(|it| it.id == app.as_str()).then_some((app, path)))
}

async fn download(container: &Container, path: &str, flags: &CpFlags) -> Result<()> {
    let is_stream = flags.destination == STREAM;
    ensure!(
        !is_stream || !io::stdout().is_terminal(),
        "an archive would garble the terminal; send it to a file or a pipe"
    );
    let mut real = path.to_owned();
    if flags.follow_link {
        real = stat(container, path).await?.and_then(|it| it.link_target).unwrap_or(real);
    }
    let (session, archive) =
        container.open(json!({"container": with_parameter(READ, &real)})).await?;
    let meter = Meter::default();
    let archive = meter.count(archive);
    if is_stream {
        let print = async |bytes: Bytes| print_bytes(&bytes).map_err(CutOff::of);
        archive.err_into().try_for_each(print).await?;
    } else {
        let (path, destination) = (PathBuf::from(path), PathBuf::from(&flags.destination));
        let unpack = bridge::read_by(until_interrupted(archive), move |from| {
            local::unpack(from, &path, &destination)
        });
        for name in meter.during(unpack).await? {
            warn(&format!("{} is a device or a pipe, and is left out", name.display()));
        }
    }
    finish(&session).await
}

/// Fails at SIGINT or SIGTERM. Dying of them would leave a file that is half written.
fn until_interrupted<S: Stream<Item = io::Result<Bytes>>>(
    pieces: S,
) -> impl Stream<Item = io::Result<Bytes>> + use<S> {
    let (mut pieces, mut signal) =
        (Box::pin(pieces), Box::pin(host::shutdown::requested(false)).fuse());
    stream::poll_fn(move |context| match signal.poll_unpin(context) {
        Poll::Ready(Ok(name)) => {
            Poll::Ready(Some(Err(io::Error::other(format!("{name} has ended the copy")))))
        }
        Poll::Ready(Err(_)) | Poll::Pending => pieces.as_mut().poll_next(context),
    })
}

async fn upload(container: &Container, path: &str, flags: &CpFlags) -> Result<()> {
    let (real, found) = look_up(container, path).await?;
    let (folder, pack): (PathBuf, Packer) = if flags.source == STREAM {
        ensure!(
            found == Found::Folder,
            "{path} must be a folder in the container, to unpack an archive in it"
        );
        (real, Box::new(|to| io::copy(&mut io::stdin().lock(), to).map(drop)))
    } else {
        let given = Path::new(&flags.source);
        let (from, is_folder) = local::source(given, flags.follow_link)?;
        let Place { folder, name } =
            rules::place(Source { path: given, is_folder }, path.as_ref(), &real, found)?;
        (folder, Box::new(move |to| local::pack(&from, name.as_deref(), to)))
    };
    let parameter = with_parameter(
        if flags.archive { WRITE_AS_USER } else { WRITE },
        &folder.to_string_lossy(),
    );
    let (session, output) = container.open(json!({"container": parameter})).await?;
    let meter = Meter::default();
    let archive = meter.count(bridge::written_by(pack)).map_ok(Input::Data).err_into();
    let done = output.err_into().try_for_each(async |_| Ok(()));
    meter.during(session.converse(archive, done)).await?;
    finish(&session).await
}

/// What is at a destination in the container, and where that is once a link has been followed.
async fn look_up(container: &Container, path: &str) -> Result<(PathBuf, Found)> {
    let mut real = PathBuf::from_iter(Path::new(path).components());
    let mut facts = stat(container, &real.to_string_lossy()).await?;
    if let Some(target) = facts.as_mut().and_then(|it| it.link_target.take()) {
        facts = stat(container, &target).await?;
        real = target.into();
    }
    Ok((
        real,
        facts.map_or(Found::Nothing, |it| if it.is_folder { Found::Folder } else { Found::File }),
    ))
}

async fn stat(container: &Container, path: &str) -> Result<Option<PathFacts>> {
    let (_, output) = container.open(json!({"container": with_parameter(STAT, path)})).await?;
    let pieces = output.try_collect::<Vec<_>>().await?.concat();
    serde_json::from_slice(&pieces)
        .with_context(|| format!("the agent has not said what {path} is"))
}

async fn finish(session: &Session<'_>) -> Result<()> {
    ensure!(session.status().await? == 0, "the copy has failed; a part of it may have arrived");
    Ok(())
}

/// Counts the bytes of an archive.
#[derive(Default)]
struct Meter(Arc<AtomicU64>);

impl Meter {
    fn count<S: Stream<Item = io::Result<Bytes>>>(
        &self,
        pieces: S,
    ) -> impl Stream<Item = io::Result<Bytes>> + use<S> {
        let count = Arc::clone(&self.0);
        pieces.inspect_ok(move |it| _ = count.fetch_add(it.len() as u64, Relaxed))
    }

    fn during<T>(&self, work: impl Future<Output = T>) -> impl Future<Output = T> {
        Progress::during(work, || format!("{} MiB", self.0.load(Relaxed) >> 20))
    }
}
