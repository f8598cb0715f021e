//! The errands that import and export a volume, and the requests with which Marathon carries their tar streams.
//!
//! An export reads a clone of its own after its errand has ended, so a slow client delays no snapshot.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, Result, ensure};
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use futures_util::{StreamExt as _, TryStreamExt as _};
use host::{archive, bridge};
use http::{Method, StatusCode};
use model::copying::{Job, TOKEN};
use subtle::ConstantTimeEq as _;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::filling::{has_content, settle};
use super::{Work, blocking, check_room, mirror, remove_all};
use crate::until_stopped;

/// How long a stream waits for Marathon.
const PATIENCE: Duration = Duration::from_secs(30);

/// The body of a request, and where its answer goes.
type Exchange = (Body, oneshot::Sender<Response>);
/// Each with its token.
type Awaited = BTreeMap<String, (String, oneshot::Sender<Exchange>)>;

/// The streams that wait for their one request.
#[derive(Debug, Default)]
pub(super) struct Streams(Mutex<Awaited>);

impl Streams {
    /// `HEAD` only asks whether the stream is awaited.
    pub(super) async fn answer(&self, name: &str, request: Request) -> Response {
        let given =
            request.headers().get(TOKEN).map(|it| it.as_bytes()).filter(|it| !it.is_empty());
        if !self
            .lock()
            .get(name)
            .zip(given)
            .is_some_and(|((token, _), given)| token.as_bytes().ct_eq(given).into())
        {
            return StatusCode::FORBIDDEN.into_response();
        } else if request.method() == Method::HEAD {
            return StatusCode::OK.into_response();
        }
        let (reply, answer) = oneshot::channel();
        drop(self.lock().remove(name).map(|(_, it)| it.send((request.into_body(), reply))));
        answer.await.unwrap_or_else(|_| StatusCode::GONE.into_response())
    }

    fn expect(&self, job: &Job) -> impl Future<Output = Option<Exchange>> + use<> {
        let ((sender, exchange), mut all) = (oneshot::channel(), self.lock());
        all.retain(|_, (_, it)| !it.is_closed());
        all.insert(job.repository.clone(), (job.keys.token.clone(), sender));
        async { timeout(PATIENCE, exchange).await.ok()?.ok() }
    }

    fn lock(&self) -> MutexGuard<'_, Awaited> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Work<'_> {
    /// Like a restore, this gives the volume all its data in one rename.
    pub(super) async fn import(&mut self) -> Result<()> {
        let exchange = self.copier.repositories.streams.expect(&self.errand.job);
        let exchange = self.cancel.run_until_cancelled(exchange).await.flatten();
        let (body, reply) = exchange.context("the import has been interrupted; begin it again")?;
        let filled = self.fill_from(body).await;
        let _gone = reply.send(match &filled {
            Ok(()) => StatusCode::OK.into_response(),
            Err(error) => (StatusCode::UNPROCESSABLE_ENTITY, format!("{error:#}")).into_response(),
        });
        filled
    }

    async fn fill_from(&mut self, body: Body) -> Result<()> {
        let workshop = self.workshops.first_mut().context("no volume")?;
        workshop.prepare_incoming().await?;
        let host_path = workshop.host_path.clone();
        let (incoming, volume) = (workshop.incoming(), workshop.volume.clone());
        let (folder, disk) = (incoming.join(&workshop.name), incoming.clone());
        let (incoming, volume, folder) = blocking(move || {
            ensure!(!has_content(&volume)?, "the volume has been filled meanwhile; wipe it first");
            remove_all(incoming.clone())?;
            mirror::time_in(&incoming)?;
            fs::create_dir(&folder)?;
            fs::set_permissions(&folder, fs::metadata(&volume)?.permissions())?;
            Ok((incoming, volume, folder))
        })
        .await?;
        let pieces = body
            .into_data_stream()
            .map_err(|_| io::Error::new(io::ErrorKind::UnexpectedEof, "the upload has broken off"));
        let full = |error| io::Error::new(io::ErrorKind::StorageFull, error);
        let pieces = pieces
            .map(move |it| check_room(&disk).map_err(full).and(it))
            .take_until(self.cancel.clone().cancelled_owned());
        bridge::read_by(pieces, move |it| archive::unpack(it, &folder)).await?;
        ensure!(!self.cancel.is_cancelled(), "cancelled");
        blocking(move || settle(&incoming, Some(&volume), host_path.as_ref())).await
    }

    pub(super) async fn export(&mut self, max_pause: u32) -> Result<()> {
        self.clone_at_one_moment(max_pause).await?;
        let workshop = self.workshops.first_mut().context("no volume")?;
        let (folder, in_use) = (
            workshop.exports().join(format!("{:032x}", rand::random::<u128>())),
            Arc::clone(&workshop.memory.exports),
        );
        // A path of the machine may be a single file, which the archive then has under its name.
        let file = workshop.volume.file_name().filter(|_| workshop.volume.is_file());
        let target = file.map_or_else(|| folder.clone(), |name| folder.join(name));
        tokio::fs::create_dir_all(target.parent().context("no folder")?).await?;
        tokio::fs::rename(workshop.clones().join(&workshop.name), &target).await?;
        workshop.sweep().await;
        let exchange = self.copier.repositories.streams.expect(&self.errand.job);
        let offer = async move {
            let Some((_, reply)) = exchange.await else { return };
            let pieces = bridge::written_by(move |to| {
                let packed = archive::pack(&folder, to).and_then(|()| to.flush());
                // What this leaves goes with the next sweep.
                drop((remove_all(folder), in_use));
                packed
            });
            let _gone = reply.send(Body::from_stream(pieces).into_response());
        };
        self.copier.tracker.spawn(until_stopped(offer, self.copier.stop.clone()));
        Ok(())
    }
}
