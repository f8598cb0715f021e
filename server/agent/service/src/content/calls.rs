//! Answers the requests of Marathon and of other agents. Marathon has decided who may ask what.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use anyhow::{Context as _, Result};
use axum::Json;
use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use containerizer::{Containerizer as _, PullOutcome};
use content_store::Known;
use futures_util::TryStreamExt as _;
use host::bridge;
use http::{Method, StatusCode};
use model::content::calls::{
    BEQUEATH, COMMIT, COMPARE, Commit, DOWNLOAD, Found, Gap, LOOKUP, Lookup, Pull, READ, Read,
    TOKEN, UPLOAD, VERIFY, VOLUMES,
};
use model::content::{Digest, ImageName};
use serde::de::DeserializeOwned;
use subtle::ConstantTimeEq as _;
use tokio_util::io::ReaderStream;

use super::Content;

const MAX_JSON: usize = 1 << 20;

impl Content {
    /// `name` is what follows the common path.
    pub(crate) async fn answer(self: &Arc<Self>, name: &str, request: Request) -> Response {
        let (token, given) = (self.token(), request.headers().get(TOKEN));
        if token.is_empty() || !given.is_some_and(|it| it.as_bytes().ct_eq(token.as_bytes()).into())
        {
            let problem = "the token is wrong, or Marathon has not greeted this agent's store yet";
            return (StatusCode::FORBIDDEN, problem).into_response();
        } else if request.method() != Method::POST {
            return StatusCode::METHOD_NOT_ALLOWED.into_response();
        }
        let answer = Box::pin(self.carry_out(name, request.into_body())).await;
        answer.unwrap_or_else(|error| (status_of(&error), format!("{error:#}")).into_response())
    }

    async fn carry_out(self: &Arc<Self>, name: &str, body: Body) -> Result<Response> {
        if let Some(stage) = name.strip_prefix(UPLOAD) {
            let broken = |_| io::Error::new(ErrorKind::UnexpectedEof, "the upload has broken off");
            self.receive(stage.to_owned(), body.into_data_stream().map_err(broken)).await?;
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        Ok(match name {
            COMMIT => {
                let Commit { root, stage, known } = json(body).await?;
                Json(
                    self.blocking(move |it| it.store.commit(root, &stage, Known::Of(&known)))
                        .await?,
                )
                .into_response()
            }
            DOWNLOAD => {
                let (gaps, this): (Vec<Gap>, _) = (json(body).await?, Arc::clone(self));
                Body::from_stream(bridge::written_by(move |to| this.store.send(&gaps, to)))
                    .into_response()
            }
            VERIFY => {
                let blob: Digest = json(body).await?;
                self.verify(move |_| vec![blob]).await;
                StatusCode::NO_CONTENT.into_response()
            }
            READ => Body::from_stream(ReaderStream::new(self.read(json(body).await?).await?))
                .into_response(),
            COMPARE => Json(self.compare(json(body).await?).await?).into_response(),
            LOOKUP => Json(self.look_up(json(body).await?).await?).into_response(),
            BEQUEATH => Json(self.bequeath(json(body).await?).await?).into_response(),
            VOLUMES => Json(self.engine_volumes(json(body).await?).await?).into_response(),
            _ => StatusCode::NOT_FOUND.into_response(),
        })
    }

    async fn read(self: &Arc<Self>, Read { root, blob }: Read) -> io::Result<tokio::fs::File> {
        let open = move |Self { store, .. }: &Self| {
            if store.tree(root)?.files().any(|(_, it, _)| it == blob) || blob == root {
                return std::fs::File::open(store.blob(blob));
            }
            Err(io::Error::new(
                ErrorKind::NotFound,
                format!("the tree has no file with the digest {blob}"),
            ))
        };
        self.blocking(open).await.map(Into::into)
    }

    async fn engine_volumes(&self, names: Vec<String>) -> Result<Vec<String>> {
        let mut found = Vec::new();
        for name in names {
            if self.docker()?.has_volume(&name).await? {
                found.push(name);
            }
        }
        Ok(found)
    }

    async fn look_up(self: &Arc<Self>, Lookup { image, platform, pull }: Lookup) -> Result<Found> {
        // The engine has an image of the store only once a task has needed it.
        if let Some(Ok(ImageName { digest: Some(root), .. })) = ImageName::of(&image) {
            let config = self.blocking(move |it| it.store.config(root)).await?;
            let (facts, check) = (config.facts(), Some(config.check()));
            return Ok(Found { digest: Some(root), facts, check });
        }
        let (docker, images) = (self.docker()?, self.agent.images.as_ref());
        let (missing, _held) = (
            |why: String| io::Error::new(ErrorKind::NotFound, why),
            images.map(|it| it.hold(&image)),
        );
        // No task has fetched credentials into this folder, so the agent's own count.
        let quiet = containerizer::Pull::quiet(&image, pull == Pull::Always, &self.folder);
        let mut is_pulled = pull == Pull::Always;
        if pull != Pull::Never {
            let pulled =
                docker.pull(&containerizer::Pull { platform: platform.as_deref(), ..quiet }).await;
            let pulled = pulled.map_err(|error| missing(error.to_string()))?;
            is_pulled |= pulled == PullOutcome::Image;
            if let Some(images) = images.filter(|_| pulled == PullOutcome::Image) {
                images.note(&image).await;
            }
        }
        let fits = |it: &Found| {
            platform
                .as_ref()
                .is_none_or(|wanted| pull != Pull::Never || wanted.starts_with(&it.facts.platform))
        };
        let found = match docker.describe_image(&image).await {
            // A name that is malformed is no fault of the agent.
            Err(error @ containerizer::Error::Refused { status: 400, .. }) => {
                return Err(missing(error.to_string()).into());
            }
            found => found?.filter(fits),
        };
        let mut found =
            found.ok_or_else(|| missing(format!("the engine has no image `{image}`")))?;
        if let Some(digest) =
            found.digest.filter(|_| !is_pulled && Digest::split(&image).1.is_none())
            && !Box::pin(docker.is_in_registry(&quiet, digest)).await?
        {
            found.digest = None;
        }
        Ok(found)
    }
}

async fn json<T: DeserializeOwned>(body: Body) -> Result<T> {
    let bytes = web::read(body, MAX_JSON).await?;
    serde_json::from_slice(&bytes).map_err(io::Error::from).context("the request is malformed")
}

fn status_of(error: &anyhow::Error) -> StatusCode {
    match error.downcast_ref().map(io::Error::kind) {
        Some(ErrorKind::NotFound) => StatusCode::NOT_FOUND,
        // The reader of archives calls its complaints `Other`.
        Some(ErrorKind::InvalidData | ErrorKind::InvalidInput | ErrorKind::Other) => {
            StatusCode::UNPROCESSABLE_ENTITY
        }
        Some(ErrorKind::StorageFull | ErrorKind::QuotaExceeded) => StatusCode::INSUFFICIENT_STORAGE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
