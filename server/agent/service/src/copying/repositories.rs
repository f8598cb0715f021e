//! The repositories that this agent holds for others, served in restic's REST protocol.
//!
//! Each has a token of its own, and is laid out as restic lays out a local one. Its password is never here.
//!
//! Source: restic: doc/REST_backend.rst, version 2 of the API.

use std::fs::{self, DirBuilder};
use std::io::{self, ErrorKind, SeekFrom};
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use futures_util::TryStreamExt as _;
use host::durable;
use host::private::CLOSED;
use http::header::{CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, RANGE};
use http::{Method, StatusCode};
use model::copying::{AUTOMATIC, STREAM, TOKEN, is_among};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::io::{AsyncReadExt as _, AsyncSeekExt as _, AsyncWriteExt as _};
use tokio_util::io::ReaderStream;
use walkdir::WalkDir;

use super::streams::Streams;
use super::{blocking, remove_all};
use crate::room::{Disks, check_room};

pub(super) const UNKNOWN: &str =
    "it does not hold this repository, or the cluster secret has changed";
const TOKEN_FILE: &str = "token";
/// Where files are until they are whole.
const UPLOADS: &str = "uploads";
const KINDS: [&str; 5] = ["data", "index", "keys", "locks", "snapshots"];
/// Twice the largest pack that restic can be told to make.
const MAX_FILE: usize = 256 << 20;

#[derive(Debug)]
pub(crate) struct Repositories {
    root: PathBuf,
    disks: Disks,
    pub(super) streams: Streams,
}

impl Repositories {
    /// Clears away what an earlier process has left unfinished.
    pub(crate) fn open(disks: Disks) -> Self {
        let this = Self {
            root: disks.work_dir.join(agent_core::holdings::VOLUMES).join("repositories"),
            disks,
            streams: Streams::default(),
        };
        this.entries().for_each(|it| drop(fs::remove_dir_all(it.join(UPLOADS))));
        this
    }

    /// Starts to serve a repository, which lies at `elsewhere` if that is given. A new one for an automatic snapshot
    /// needs room for all of its `automatic_bytes`.
    pub(super) fn hold(
        &self,
        name: &str,
        token: &str,
        elsewhere: Option<&Path>,
        automatic_bytes: Option<u64>,
    ) -> Result<()> {
        ensure!(
            !token.is_empty(),
            "Marathon has no cluster secret; give all masters the same --cluster_secret_file"
        );
        // Those of moves go with their volumes.
        self.entries().filter(|it| !it.exists()).for_each(|it| drop(fs::remove_file(it)));
        let folder = self.root.join(name);
        if folder.join(TOKEN_FILE).exists() {
            return self.admits(name, token.as_bytes()).then_some(()).context(UNKNOWN);
        }
        automatic_bytes.map(|it| self.disks.check_spare(&self.disks.work_dir, it)).transpose()?;
        for it in [&self.root, elsewhere.unwrap_or(&folder)] {
            DirBuilder::new().recursive(true).mode(CLOSED).create(it)?;
        }
        elsewhere.filter(|_| !folder.exists()).map(|it| symlink(it, &folder)).transpose()?;
        check_room(&folder)?;
        durable::replace(&folder.join(TOKEN_FILE), token.as_bytes(), durable::PRIVATE)?;
        Ok(self.root.ancestors().take(2).try_for_each(durable::sync_folder)?)
    }

    /// Deletes a repository. With `known` parts, it must have no other snapshot.
    pub(super) fn discard(&self, name: &str, token: &str, known: Option<&[String]>) -> Result<()> {
        let folder = self.root.join(name);
        ensure!(!folder.join(TOKEN_FILE).exists() || self.admits(name, token.as_bytes()), UNKNOWN);
        let snapshots = folder.join("snapshots");
        if let Some(known) = known
            && snapshots.try_exists()?
        {
            for snapshot in fs::read_dir(snapshots)? {
                ensure!(
                    is_among(&snapshot?.file_name().to_string_lossy(), known),
                    "the repository `{}` stays, because it has snapshots that the masters do not know; \
                     delete that folder once nobody needs them",
                    folder.display()
                );
            }
        }
        remove_all(folder)
    }

    /// Answers a request for `path`, which begins with the name of a repository.
    pub(crate) async fn answer(&self, path: &str, request: Request) -> Response {
        let (name, rest) = path.split_once('/').unwrap_or((path, ""));
        if rest == STREAM {
            web::allow_long_body(request.extensions());
            return self.streams.answer(name, request).await;
        }
        if !request.headers().get(TOKEN).is_some_and(|it| self.admits(name, it.as_bytes())) {
            return (StatusCode::FORBIDDEN, UNKNOWN).into_response();
        }
        let folder = self.root.join(name);
        let answer = match (request.method().clone(), locate(rest)) {
            (Method::POST, None) if rest.is_empty() => Ok(StatusCode::OK.into_response()),
            (Method::GET, None) if KINDS.contains(&rest.trim_end_matches('/')) => {
                list(folder.join(rest)).await
            }
            (Method::GET | Method::HEAD, Some(file)) => read(&folder.join(file), request).await,
            (Method::POST, Some(file)) => match self.check_room(&folder, &file, &request) {
                Ok(()) => write(&folder, &file, request.into_body()).await,
                Err(full) => {
                    Ok((StatusCode::INSUFFICIENT_STORAGE, full.to_string()).into_response())
                }
            },
            (Method::DELETE, Some(file)) => delete(folder.join(file)).await,
            _ => Ok(StatusCode::BAD_REQUEST.into_response()),
        };
        answer.unwrap_or_else(|error| match error.downcast_ref::<io::Error>() {
            Some(it) if it.kind() == ErrorKind::NotFound => StatusCode::NOT_FOUND.into_response(),
            _ => (StatusCode::INTERNAL_SERVER_ERROR, format!("{error:#}")).into_response(),
        })
    }

    fn check_room(&self, folder: &Path, file: &str, request: &Request) -> Result<()> {
        // Without a lock and an index, nothing could be thinned to make room.
        if !file.starts_with("data/") {
            Ok(())
        } else if request.headers().contains_key(AUTOMATIC) {
            self.disks.check_spare(folder, 0)
        } else {
            check_room(folder)
        }
    }

    /// The names of those that are served.
    pub(super) fn names(&self) -> Vec<String> {
        let served = self.entries().filter(|it| it.join(TOKEN_FILE).exists());
        served.filter_map(|it| Some(it.file_name()?.to_str()?.to_owned())).collect()
    }

    fn admits(&self, name: &str, token: &[u8]) -> bool {
        let is_name =
            !name.is_empty() && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
        is_name
            && fs::read(self.root.join(name).join(TOKEN_FILE))
                .is_ok_and(|it| it.ct_eq(token).into())
    }

    fn entries(&self) -> impl Iterator<Item = PathBuf> {
        fs::read_dir(&self.root).into_iter().flatten().flatten().map(|it| it.path())
    }
}

/// The file that a path of the protocol stands for.
fn locate(path: &str) -> Option<String> {
    let is_hash = |name: &str| name.len() == 64 && name.bytes().all(|it| it.is_ascii_hexdigit());
    match path.split_once('/') {
        None => (path == "config").then(|| path.to_owned()),
        Some(("data", name)) if is_hash(name) => Some(format!("data/{}/{name}", &name[..2])),
        Some((kind, name)) => (KINDS.contains(&kind) && is_hash(name)).then(|| path.to_owned()),
    }
}

async fn list(folder: PathBuf) -> Result<Response> {
    let listed = blocking(move || {
        let mut files = Vec::new();
        for entry in WalkDir::new(folder) {
            match entry.and_then(|it| Ok((it.metadata()?, it))) {
                Ok((facts, it)) if facts.is_file() => {
                    files.push(json!({"name": it.file_name().to_str(), "size": facts.len()}))
                }
                // restic would take a file that is missing from the list for lost.
                Err(error)
                    if error.io_error().is_none_or(|it| it.kind() != ErrorKind::NotFound) =>
                {
                    Err(error)?
                }
                Ok(_) | Err(_) => {}
            }
        }
        Ok(serde_json::to_vec(&files)?)
    });
    Ok(([(CONTENT_TYPE, "application/vnd.x.restic.rest.v2")], listed.await?).into_response())
}

async fn read(path: &Path, request: Request) -> Result<Response> {
    let range = request.headers().get(RANGE).cloned();
    let mut file = tokio::fs::File::open(path).await?;
    let size = file.metadata().await?.len();
    let asked =
        range.as_ref().and_then(|it| it.to_str().ok()?.strip_prefix("bytes=")?.split_once('-'));
    let (start, end) = match asked {
        None => (0, size),
        Some((start, "")) => (start.parse()?, size),
        Some((start, last)) => (start.parse()?, last.parse::<u64>()?.saturating_add(1).min(size)),
    };
    let mut response = Response::builder();
    if asked.is_some() && start >= end {
        return Ok(StatusCode::RANGE_NOT_SATISFIABLE.into_response());
    } else if asked.is_some() {
        response = response
            .status(StatusCode::PARTIAL_CONTENT)
            .header(CONTENT_RANGE, format!("bytes {start}-{}/{size}", end - 1));
    }
    file.seek(SeekFrom::Start(start)).await?;
    let body = Body::from_stream(ReaderStream::with_capacity(file.take(end - start), 1 << 20));
    Ok(response.header(CONTENT_LENGTH, end - start).body(body)?)
}

/// A file appears whole and synced, or not at all.
async fn write(folder: &Path, name: &str, body: Body) -> Result<Response> {
    let upload = Upload(folder.join(UPLOADS).join(format!("{:032x}", rand::random::<u128>())));
    tokio::fs::create_dir_all(folder.join(UPLOADS)).await?;
    let (mut file, mut size) = (tokio::fs::File::create_new(&upload.0).await?, 0);
    let (mut pieces, mut hash) = (body.into_data_stream(), Sha256::new());
    while let Some(piece) = pieces.try_next().await? {
        size += piece.len();
        ensure!(size <= MAX_FILE, "a file may have {MAX_FILE} bytes");
        hash.update(&piece);
        file.write_all(&piece).await?;
    }
    let hash: String = hash.finalize().iter().map(|it| format!("{it:02x}")).collect();
    ensure!(name == "config" || name.ends_with(&hash), "the file was damaged on its way");
    file.flush().await?;
    file.sync_all().await?;
    let (path, depth) = (folder.join(name), name.split('/').count());
    blocking(move || {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        upload.rename(&path)?;
        Ok(path.ancestors().skip(1).take(depth).try_for_each(durable::sync_folder)?)
    })
    .await?;
    Ok(StatusCode::OK.into_response())
}

async fn delete(path: PathBuf) -> Result<Response> {
    blocking(move || {
        fs::remove_file(&path)?;
        // A snapshot that came back after a power failure would lack its data.
        Ok(path.parent().map_or(Ok(()), durable::sync_folder)?)
    })
    .await?;
    Ok(StatusCode::OK.into_response())
}

/// Removes a file whose request has broken off.
struct Upload(PathBuf);

impl Upload {
    fn rename(self, to: &Path) -> io::Result<()> {
        fs::rename(&self.0, to)
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        let _renamed = fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output_bounds::Pressure;

    /// On a disk on which volumes may still grow by `reserved` bytes.
    fn open(work_dir: &Path, reserved: u64) -> Repositories {
        let pressure = tokio::sync::watch::Sender::new(Pressure::default());
        pressure.send_modify(|it| it.reserved = Some(reserved));
        Repositories::open(Disks { work_dir: work_dir.to_owned(), pressure })
    }

    #[tokio::test]
    async fn only_a_snapshot_that_somebody_has_asked_for_may_use_the_room_of_volumes() {
        let work_dir = tempfile::tempdir().unwrap();
        let all = open(work_dir.path(), 1 << 60);
        let refusal = all.hold("a", "of-a", None, Some(1)).unwrap_err().to_string();
        assert!(refusal.contains("a fifth") && all.names().is_empty(), "{refusal}");
        all.hold("a", "of-a", None, None).unwrap();
        let file = "a/data/2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881";
        for (header, status) in [(AUTOMATIC, 507), ("other", 200)] {
            let request = Request::post("/").header(TOKEN, "of-a").header(header, "true");
            let answer = all.answer(file, request.body(Body::from("x")).unwrap()).await;
            assert_eq!(answer.status(), status);
        }
    }

    #[tokio::test]
    async fn a_repository_takes_only_whole_files_from_those_who_have_its_token() {
        let work_dir = tempfile::tempdir().unwrap();
        let all = open(work_dir.path(), 0);
        all.hold("a", "of-a", None, None).and_then(|()| all.hold("b", "of-b", None, None)).unwrap();
        let ask = async |method: &str, path: &str, token: &str, body: &'static str| {
            let request =
                Request::builder().method(method).header(TOKEN, token).body(Body::from(body));
            all.answer(path, request.unwrap()).await.status().as_u16()
        };
        let file = "a/data/2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881";
        assert_eq!(
            [ask("POST", file, "of-b", "x").await, ask("POST", "c/config", "", "x").await],
            [403, 403]
        );
        assert_eq!(
            [ask("POST", file, "of-a", "y").await, ask("GET", file, "of-a", "").await],
            [500, 404]
        );
        assert_eq!(
            [ask("POST", file, "of-a", "x").await, ask("GET", file, "of-a", "").await],
            [200, 200]
        );
        for path in ["a/token", "a/../b/config", "a/data/../token"] {
            assert_eq!(ask("GET", path, "of-a", "").await, 400, "{path}");
        }
        assert!(
            all.hold("a", "of-b", None, None).is_err() && all.discard("a", "of-b", None).is_err()
        );
        all.discard("a", "of-a", None).unwrap();
        assert_eq!(ask("GET", file, "of-a", "").await, 403);
    }

    #[test]
    fn a_repository_with_a_snapshot_that_the_masters_do_not_know_is_not_given_up() {
        let work_dir = tempfile::tempdir().unwrap();
        let all = open(work_dir.path(), 0);
        all.hold("a", "token", None, None).unwrap();
        let (snapshots, parts) = (all.root.join("a/snapshots"), ["1a", "2b"].map(str::to_owned));
        fs::create_dir(&snapshots).unwrap();
        parts.iter().for_each(|it| fs::write(snapshots.join(it.repeat(32)), "").unwrap());
        assert!(all.discard("a", "token", Some(&parts[..1])).is_err() && snapshots.exists());
        assert!(all.discard("a", "token", Some(&parts)).is_ok() && !snapshots.exists());
    }
}
