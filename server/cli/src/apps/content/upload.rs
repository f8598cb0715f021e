//! Claims a root, and sends the blobs that the store lacks until it has them all.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Seek as _, SeekFrom, Write};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use console_data::escape;
use content_store::{bundle, hash};
use futures_util::TryStreamExt as _;
use host::bridge;
use http::header::CONTENT_TYPE;
use http::{Method, Request, StatusCode};
use http_body_util::StreamBody;
use hyper::body::Frame;
use model::content::Digest;
use model::content::calls::Gap;
use tokio::time::{Instant, sleep};
use wire::content::{Claim, Item, Lack, PATH};

use super::trees::Scanned;
use super::{amount, saved};
use crate::Client;
use crate::client::{Failure, request};
use crate::output::{inert_lines, note};
use crate::progress::Progress;

/// The answer to a claim waits for the second copy, and that to a bundle for all of it.
const LONGEST: Duration = Duration::from_secs(3_600);
/// How long the store may go on lacking the very same bytes.
const PATIENCE: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_secs(1);

/// Where the blobs of a root are.
#[derive(Clone)]
pub(super) enum Load {
    Tree(Arc<Scanned>),
    Parcel(Arc<Parcel>),
    /// The id of an image in the user's engine, which the store is thought to have.
    Unsaved(String),
}

/// All blobs of a root, each with its size.
#[derive(Default)]
pub(super) struct Parcel(pub(super) BTreeMap<Digest, (u64, Blob)>);

pub(super) enum Blob {
    Bytes(Vec<u8>),
    File(PathBuf),
    /// In an archive, from this offset.
    Member(Arc<File>, u64),
}

/// Returns when the group of `claim` may use `root`.
pub(super) async fn send(client: &Client, root: Digest, claim: &Claim, load: Load) -> Result<()> {
    let upload = Upload { client, root, claim, sent: Arc::default() };
    let text = || format!("uploading {}: {}", claim.name, amount(upload.sent.load(Relaxed)));
    let item = Progress::during(upload.run(load), text).await;
    let item = item.with_context(|| format!("cannot upload {}", claim.name))?;
    if let sent @ 1.. = upload.sent.load(Relaxed) {
        // The bundle of a tiny tree is larger than the tree.
        let (sent, all) = (amount(sent), amount(item.bytes.max(sent)));
        let name = inert_lines(&claim.name);
        note(&format!("Uploaded {name}: sent {sent} of {all}."));
    }
    Ok(())
}

struct Upload<'a> {
    client: &'a Client,
    root: Digest,
    claim: &'a Claim,
    /// After compression.
    sent: Arc<AtomicU64>,
}

enum Answer {
    Held(Box<Item>),
    Lacks(Lack),
}

impl Upload<'_> {
    async fn run(&self, mut load: Load) -> Result<Item> {
        // What each agent lacked last. Two that take turns must not pass for progress.
        let mut lacks = BTreeMap::new();
        let (mut failure, mut stalled) = (None, None);
        loop {
            let lack = match self.ask().await? {
                Answer::Held(item) => return Ok(*item),
                Answer::Lacks(lack) => lack,
            };
            let parcel = load.parcel(self.root).await?;
            let gaps = parcel.gaps(&lack)?;
            // While it lacks nothing, the store is making the second copy.
            let patience = if gaps.is_empty() { LONGEST } else { PATIENCE };
            if lacks.insert(lack.agent.clone(), lack.blobs.clone()) != Some(lack.blobs) {
                (failure, stalled) = (None, None);
            } else if stalled.get_or_insert_with(Instant::now).elapsed() < patience {
                sleep(PAUSE).await;
            } else {
                parcel.check(&gaps)?;
                let error = failure.unwrap_or_else(|| anyhow!("the store keeps none of it"));
                return Err(error.context("it makes no progress; a repetition sends only the rest"));
            }
            match self.post(&lack.agent, &parcel, &gaps).await {
                Ok(()) => {}
                Err(error) if is_interruption(&error) => failure = Some(error),
                Err(error) => return parcel.check(&gaps).and(Err(error)),
            }
        }
    }

    async fn ask(&self) -> Result<Answer> {
        let path = format!("{PATH}/{}", self.root);
        let claim = request(Method::PUT, &path, serde_json::to_vec(self.claim)?)?;
        let response = self.client.repeat(claim, LONGEST).await?;
        let answer = match response.status() {
            StatusCode::ACCEPTED => serde_json::from_slice(response.body()).map(Answer::Lacks),
            _ => serde_json::from_slice(response.body()).map(Answer::Held),
        };
        answer.with_context(|| format!("cannot parse the response to {path}"))
    }

    async fn post(&self, agent: &str, parcel: &Arc<Parcel>, gaps: &[Gap]) -> Result<()> {
        if gaps.is_empty() {
            return Ok(());
        }
        let (parcel, gaps, sent) = (Arc::clone(parcel), gaps.to_vec(), Arc::clone(&self.sent));
        let unread = Arc::new(OnceLock::new());
        let own = Arc::clone(&unread);
        let pieces = bridge::written_by(move |to| parcel.write(&gaps, to))
            .inspect_ok(move |it| _ = sent.fetch_add(it.len() as u64, Relaxed))
            .inspect_err(move |it| {
                if it.kind() != io::ErrorKind::TimedOut {
                    own.get_or_init(|| it.to_string());
                }
            });
        let (group, agent) = (escape(&self.claim.group), escape(agent));
        let request =
            Request::post(format!("{PATH}/{}/blobs?group={group}&agent={agent}", self.root))
                .header(CONTENT_TYPE, "application/octet-stream")
                .body(StreamBody::new(pieces.map_ok(Frame::data)))?;
        let outcome = self.client.stream(request, LONGEST).await;
        unread.get().map_or(outcome.map(drop), |it| Err(anyhow!("{it}")))
    }
}

/// Whether the next claim may find that a part has arrived, or name another agent.
fn is_interruption(error: &anyhow::Error) -> bool {
    let statuses = [StatusCode::REQUEST_TIMEOUT, StatusCode::CONFLICT, StatusCode::BAD_REQUEST];
    Failure::is_passing(error) || statuses.iter().any(|it| Failure::has_status(error, *it))
}

impl Load {
    async fn parcel(&mut self, root: Digest) -> Result<Arc<Parcel>> {
        let parcel = match self {
            Self::Parcel(parcel) => return Ok(Arc::clone(parcel)),
            Self::Tree(scanned) => Parcel::of(scanned),
            Self::Unsaved(id) => {
                let (found, parcel) = Box::pin(saved::read(id)).await?;
                ensure!(found == root, "the store has just lost this image; try again");
                parcel
            }
        };
        let parcel = Arc::new(parcel);
        *self = Self::Parcel(Arc::clone(&parcel));
        Ok(parcel)
    }
}

impl Parcel {
    fn of(scanned: &Scanned) -> Self {
        let files = scanned.tree.files();
        let files = files.map(|(path, it, size)| (it, (size, Blob::File(scanned.locate(path)))));
        let mut parcel = Self(files.collect());
        parcel.add(scanned.tree.list());
        parcel
    }

    pub(super) fn add(&mut self, bytes: Vec<u8>) -> Digest {
        let digest = hash::of(&bytes);
        self.0.insert(digest, (bytes.len() as u64, Blob::Bytes(bytes)));
        digest
    }

    fn gaps(&self, lack: &Lack) -> Result<Vec<Gap>> {
        let mut all = Vec::new();
        for gap in &lack.blobs {
            let digest = gap.digest.parse()?;
            ensure!(
                self.0.contains_key(&digest),
                "the store asks for {digest}, which is no part of it"
            );
            all.push(Gap { digest, offset: gap.offset });
        }
        Ok(all)
    }

    fn write(&self, gaps: &[Gap], to: &mut dyn Write) -> io::Result<()> {
        let mut writer = bundle::Writer::new(bundle::compressing(to));
        for &gap in gaps {
            let (size, blob) = &self.0[&gap.digest];
            let mut from = |mut file: &File, start: u64| {
                file.seek(SeekFrom::Start(start.saturating_add(gap.offset)))?;
                writer.add(gap, *size, file)
            };
            match blob {
                Blob::File(path) => from(&File::open(path)?, 0),
                Blob::Member(file, start) => from(file, *start),
                Blob::Bytes(bytes) => {
                    let rest = usize::try_from(gap.offset).ok().and_then(|it| bytes.get(it..));
                    writer.add(gap, *size, rest.unwrap_or_default())
                }
            }?;
        }
        writer.finish()
    }

    /// Finds the file that explains a failure, if there is one.
    fn check(&self, gaps: &[Gap]) -> Result<()> {
        for gap in gaps {
            if let (_, Blob::File(path)) = &self.0[&gap.digest]
                && !File::open(path).and_then(hash::of_stream).is_ok_and(|it| it.0 == gap.digest)
            {
                bail!(
                    "{} has changed meanwhile; deploy again when nothing writes to it",
                    path.display()
                );
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
