//! `ekiden volume import` and `export`.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _, Read, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use bytes::Bytes;
use futures_util::TryStreamExt as _;
use host::{archive, bridge, durable};
use http::header::CONTENT_TYPE;
use http::{Method, Request};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use model::VolumePath;
use wire::volumes::{TAR, Volume};

use super::engine::EngineVolume;
use super::{choose, choose_all, creation, list, tables, url};
use crate::Client;
use crate::flags::{Files, NewDisk};
use crate::output::{move_aside, note};
use crate::progress::Progress;

/// The answer to an import begins only when all of it has arrived.
const LONGEST: Duration = Duration::from_secs(7 * 86_400);

type Source = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;
type Sink = Box<dyn FnOnce(&mut dyn Read) -> io::Result<()> + Send>;

pub(super) async fn import(
    client: &Client,
    which: &str,
    files: Files,
    disk: NewDisk,
) -> Result<String> {
    let (source, all) = (source(files)?, list(client, None).await?);
    let known = choose_all(all.clone(), which);
    let is_new = known.is_err();
    let volume = match (known, VolumePath::parse(which)) {
        (Err(_), Ok(path)) => creation::ensure(client, &path, disk).await?,
        _ => {
            let volume = only(all, which)?;
            let is_change = volume.id.is_empty() || disk.size.is_some() || disk.host.is_some();
            match volume.path.as_ref().filter(|_| volume.state.is_held()) {
                _ if !is_change => volume,
                path => {
                    creation::ensure(
                        client,
                        &VolumePath::parse(
                            path.context("--size and --host are for named volumes")?,
                        )?,
                        disk,
                    )
                    .await?
                }
            }
        }
    };
    let (meter, failure) = (Meter::default(), Arc::new(OnceLock::new()));
    let own = Arc::clone(&failure);
    let pieces = bridge::written_by(source)
        .inspect_ok(meter.counter())
        .inspect_err(move |it| drop(own.set(it.to_string())));
    let request = Request::post(url(&volume, "/import"))
        .header(CONTENT_TYPE, TAR)
        .body(StreamBody::new(pieces.map_ok(Frame::data)))?;
    let sent = meter.during(client.stream(request, LONGEST)).await;
    if let Err(error) = sent {
        if is_new {
            // A project would start on the empty volume. This keeps whatever it has for the usual days.
            let _ = client.call(Method::POST, &url(&volume, "/cancel"), Vec::new()).await;
            let _ = client.call(Method::DELETE, &url(&volume, ""), Vec::new()).await;
        }
        return Err(match failure.get() {
Some(it) => anyhow!("nothing was imported: {it}"),
None => error.context("the import has failed; a volume never gets only a part of one, so you can repeat it"),
});
    }
    note(&format!("Imported {}.", meter.total()));
    let mut all = list(client, None).await?;
    all.retain(|it| (&it.path, &it.app) == (&volume.path, &volume.app));
    Ok(tables::volumes(&all))
}

pub(super) async fn export(client: &Client, which: &str, files: Files) -> Result<String> {
    let (sink, meter, volume) =
        (sink(files)?, Meter::default(), only(list(client, None).await?, which)?);
    let request = crate::client::request(Method::POST, &url(&volume, "/export"), Vec::new())?;
    let broken = |error| {
        io::Error::new(
            io::ErrorKind::UnexpectedEof,
            format!("the download has broken off: {error}"),
        )
    };
    meter
        .during(async {
            let pieces = client.stream(request, LONGEST).await?.into_data_stream().map_err(broken);
            bridge::read_by(pieces.inspect_ok(meter.counter()), sink)
                .await
                .context("the export is incomplete")
        })
        .await?;
    note(&format!("Exported {}.", meter.total()));
    Ok(String::new())
}

/// Unlike other commands, these do not act on all volumes of an instance.
fn only(mut all: Vec<Volume>, which: &str) -> Result<Volume> {
    let volume = choose(all.clone(), which)?;
    all.retain(|it| it.path.is_none() && it.instance == volume.instance);
    ensure!(
        all.len() <= 1 || !which.starts_with('/'),
        "{which} has several volumes; name one by its id\n{}",
        tables::volumes(&all).trim_end()
    );
    Ok(volume)
}

/// Finds what can be wrong before anything is created.
fn source(Files { local, docker }: Files) -> Result<Source> {
    let Some(path) = local else {
        let volume = EngineVolume::open(&docker.unwrap_or_default())?;
        return Ok(Box::new(move |to| volume.read(to)));
    };
    let mut reader: Box<dyn Read + Send> = if path == Path::new("-") {
        ensure!(
            !io::stdin().is_terminal(),
            "`-` reads a tar stream, but standard input is a terminal"
        );
        Box::new(io::stdin())
    } else if path.is_dir() {
        return Ok(Box::new(move |to| archive::pack(&path, to)));
    } else {
        Box::new(File::open(&path).with_context(|| format!("cannot read {}", path.display()))?)
    };
    let mut start = Vec::new();
    reader.by_ref().take(512).read_to_end(&mut start)?;
    ensure!(
        start.get(257..262) == Some(b"ustar"),
        "{} is no tar archive; if it is compressed, decompress it, as in `zcat FILE | ekiden volume import VOLUME -`",
        path.display()
    );
    Ok(Box::new(move |to| io::copy(&mut start.chain(reader), to).map(drop)))
}

fn sink(Files { local, docker }: Files) -> Result<Sink> {
    let Some(path) = local else {
        let name = docker.unwrap_or_default();
        EngineVolume::check_absent(&name)?;
        return Ok(Box::new(move |from| EngineVolume::create(&name, from)));
    };
    let extension = path.extension().and_then(|it| it.to_str()).unwrap_or_default();
    ensure!(
        !["gz", "tgz", "xz", "zst", "bz2", "zip"].contains(&extension),
        "an export is not compressed; write `-` for {}, and pipe that through gzip",
        path.display()
    );
    if path == Path::new("-") {
        ensure!(
            !io::stdout().is_terminal(),
            "`-` writes a tar stream, but standard output is a terminal"
        );
        Ok(Box::new(|from| io::copy(from, &mut io::stdout()).and_then(|_| io::stdout().flush())))
    } else if extension == "tar" {
        Ok(Box::new(move |from| save(from, &path)))
    } else {
        let is_free = !path.exists() || fs::read_dir(&path).is_ok_and(|mut it| it.next().is_none());
        ensure!(
            is_free,
            "{} exists, and is no empty folder; name a new folder, or a file that ends in .tar",
            path.display()
        );
        Ok(Box::new(move |from| {
            fs::create_dir_all(&path).and_then(|()| archive::unpack(from, &path.canonicalize()?))
        }))
    }
}

/// The file appears only when it is whole, so a failure leaves an earlier export where it is.
fn save(from: &mut dyn Read, path: &Path) -> io::Result<()> {
    let part: PathBuf = path.with_extension("tar.part");
    durable::remove_if_exists(&part)?;
    let mut file =
        File::options().write(true).create_new(true).mode(durable::PRIVATE).open(&part)?;
    let saved = io::copy(from, &mut file)
        .and_then(|_| file.sync_all())
        .and_then(|()| move_aside(path))
        .and_then(|()| fs::rename(&part, path));
    saved.inspect_err(|_| drop(fs::remove_file(&part)))
}

/// Counts the bytes of a stream.
#[derive(Default)]
struct Meter(Arc<AtomicU64>);

impl Meter {
    fn counter(&self) -> impl Fn(&Bytes) + use<> {
        let count = Arc::clone(&self.0);
        move |piece| _ = count.fetch_add(piece.len() as u64, Relaxed)
    }

    fn total(&self) -> String {
        format!("{:.1} MiB", self.0.load(Relaxed) as f64 / f64::from(1 << 20))
    }

    fn during<T>(&self, work: impl Future<Output = T>) -> impl Future<Output = T> {
        Progress::during(work, || self.total())
    }
}
