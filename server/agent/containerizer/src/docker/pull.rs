//! Makes sure that images are present, and pulls them if necessary.
//!
//! A pull times out only when it stops making progress. If it fails, the task fails with the engine's message, because
//! only the engine knows what is wrong with the name, the registry or the network.

use std::time::Duration;

use agent_core::container::HOLDER_IMAGE;
use bollard::query_parameters::InspectImageOptions;
use bytes::Bytes;
use http::{HeaderValue, Method, StatusCode};
use http_body_util::BodyExt;
use net::client;
use tokio::time::Instant;

use super::credentials;
use super::exchange::{encoded, error_message, request};
use super::progress::{Progress, Step};
use super::{Docker, chain};
use crate::{Error, Pull, PullOutcome};

impl Docker {
    pub(super) async fn pull_image(&self, pull: &Pull<'_>) -> Result<PullOutcome, Error> {
        let image = pull.image;
        if image == HOLDER_IMAGE {
            return self.provide_own_image(HOLDER_IMAGE).await.map(|()| PullOutcome::Nothing);
        }
        let local = self.platform_of(image).await?;
        if !pull.force && local.as_ref().is_some_and(|local| fits(local, pull.platform)) {
            return Ok(PullOutcome::Nothing);
        }
        tracing::info!(image, "pulling image `{image}`");
        let failed = |message: String| Error::Pull { image: image.to_owned(), message };
        let found = credentials::of_pull(pull, &self.config.credentials).await;
        let found = found.map_err(failed)?;
        let client = (credentials::registry(image).to_owned(), found.header.clone());
        self.limits.check(&client, Instant::now()).map_err(failed)?;
        let pulled = self.pull_with(pull, found.header).await;
        if let Err(Error::Pull { message, .. }) = &pulled {
            self.limits.note(client, message, Instant::now());
        }
        match (pulled, found.note) {
            (Err(Error::Pull { image, message }), Some(note)) => {
                Err(Error::Pull { image, message: format!("{message} ({note})") })
            }
            // Podman does not say that it has downloaded an image.
            (Ok(_), _) if local.is_none() => Ok(PullOutcome::Image),
            (pulled, _) => pulled,
        }
    }

    async fn pull_with(
        &self,
        pull: &Pull<'_>,
        credentials: Option<String>,
    ) -> Result<PullOutcome, Error> {
        let image = pull.image;
        let failed = |message: String| Error::Pull { image: image.to_owned(), message };
        let operation = format!("pull image `{image}`");
        let stall_timeout = self.config.pull_stall_timeout;
        let (name, tag) = with_tag(image);
        let version = self.api(&operation, self.config.call_timeout).await?;
        let platform = pull.platform.map(|platform| format!("&platform={}", encoded(platform)));
        let path = format!(
            "/images/create?fromImage={}&tag={}{}",
            encoded(name),
            encoded(tag.unwrap_or("")),
            platform.unwrap_or_default()
        );
        let mut request = request(version, Method::POST, &path, Bytes::new());
        if let (Ok(request), Some(credentials)) = (&mut request, credentials) {
            let credentials = HeaderValue::from_str(&credentials);
            let credentials = credentials.map_err(|error| failed(error.to_string()))?;
            request.headers_mut().insert("X-Registry-Auth", credentials);
        }
        let follow = async |response| follow(pull, stall_timeout, response).await;
        let pulled = self.exchange(&operation, stall_timeout, request, follow).await;
        if let Err(Error::Pull { message, .. }) = &pulled {
            self.handle_version_error(StatusCode::BAD_REQUEST.as_u16(), message);
        }
        pulled
    }

    /// The system, architecture and variant of an image; `None` if the engine does not have it.
    pub(super) async fn platform_of(&self, image: &str) -> Result<Option<[String; 3]>, Error> {
        let operation = format!("look up image `{image}`");
        let (name, tag) = with_tag(image);
        let reference = tag.map_or_else(|| name.to_owned(), |tag| format!("{name}:{tag}"));
        let found = self
            .call(&operation, self.config.call_timeout, async |client| {
                client.inspect_image(&reference, None::<InspectImageOptions>).await
            })
            .await;
        match found {
            Ok(found) => Ok(Some(
                [found.os, found.architecture, found.variant].map(Option::unwrap_or_default),
            )),
            Err(Error::Refused { status: 404, .. }) => Ok(None),
            Err(other) => Err(as_pull(image, other)),
        }
    }
}

/// Whether an image serves for `wanted`, such as `linux/arm/v7`. Parts that the engine does not name fit anything.
fn fits(local: &[String; 3], wanted: Option<&str>) -> bool {
    let wanted = wanted
        .unwrap_or_default()
        .to_ascii_lowercase()
        .replace("x86_64", "amd64")
        .replace("aarch64", "arm64");
    let skipped = usize::from(!wanted.contains('/') && wanted != local[0]);
    local[skipped..]
        .iter()
        .zip(wanted.split('/'))
        .all(|(has, wants)| has.is_empty() || wants.is_empty() || has == wants)
}

/// Reads the progress of a pull until it has finished.
async fn follow(
    pull: &Pull<'_>,
    stall_timeout: Duration,
    response: http::Response<client::Body>,
) -> Result<PullOutcome, Error> {
    let failed = |message: String| Error::Pull { image: pull.image.to_owned(), message };
    let (is_success, mut body) = (response.status().is_success(), response.into_body());
    let (mut progress, mut received) = (Progress::default(), Vec::new());
    loop {
        let frame = match tokio::time::timeout(stall_timeout, body.frame()).await {
            Err(_) => return Err(failed(format!("no progress for {} s", stall_timeout.as_secs()))),
            Ok(None) => break,
            Ok(Some(Err(error))) => return Err(failed(chain(&error))),
            Ok(Some(Ok(frame))) => frame,
        };
        received.extend_from_slice(frame.data_ref().map(Bytes::as_ref).unwrap_or_default());
        if !is_success {
            continue;
        }
        while let Some(end) = received.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = received.drain(..=end).collect();
            handle_line(&line, pull, &mut progress)?;
        }
    }
    if is_success {
        handle_line(&received, pull, &mut progress)?;
        return Ok(progress.outcome());
    }
    Err(failed(error_message(&received)))
}

/// Updates `progress` from one line of the pull response. Lines that are not progress messages are ignored.
fn handle_line(line: &[u8], pull: &Pull<'_>, progress: &mut Progress) -> Result<(), Error> {
    let Ok(step) = serde_json::from_slice::<Step>(line) else { return Ok(()) };
    if let Some(message) = step.failure() {
        return Err(Error::Pull { image: pull.image.to_owned(), message });
    }
    progress.update(&step);
    (pull.progress)(progress.text(pull.image));
    Ok(())
}

/// Converts an error response about an image into `Error::Pull`. Other errors, such as an unreachable engine, stay as
/// they are.
fn as_pull(image: &str, error: Error) -> Error {
    match error {
        Error::Refused { message, .. } | Error::Malformed { message, .. } => {
            Error::Pull { image: image.to_owned(), message }
        }
        other => other,
    }
}

/// Splits an image reference into its name and the tag to pull. If the reference has neither a tag nor a digest, the
/// tag is `latest`.
pub(super) fn with_tag(image: &str) -> (&str, Option<&str>) {
    let last = image.rfind('/').map_or(0, |slash| slash + 1);
    if image[last..].contains('@') {
        return (image, None);
    }
    match image[last..].split_once(':') {
        Some((name, tag)) => (&image[..last + name.len()], Some(tag)),
        None => (image, Some("latest")),
    }
}

#[cfg(test)]
mod tests {
    use super::with_tag;

    #[test]
    fn an_image_without_a_tag_means_latest() {
        assert_eq!(with_tag("docker.io/nginx"), ("docker.io/nginx", Some("latest")));
        assert_eq!(with_tag("nginx"), ("nginx", Some("latest")));
    }

    #[test]
    fn a_registrys_port_is_not_a_tag() {
        assert_eq!(with_tag("127.0.0.1:5000/web"), ("127.0.0.1:5000/web", Some("latest")));
        assert_eq!(with_tag("127.0.0.1:5000/web:2"), ("127.0.0.1:5000/web", Some("2")));
    }

    #[test]
    fn a_digest_is_left_alone() {
        assert_eq!(with_tag("nginx@sha256:00"), ("nginx@sha256:00", None));
    }

    #[test]
    fn an_image_for_another_platform_does_not_count() {
        let fits = |wanted| super::fits(&["linux", "amd64", ""].map(str::to_owned), wanted);
        assert!(
            [None, Some("linux"), Some("amd64"), Some("linux/x86_64"), Some("linux/amd64/v2")]
                .into_iter()
                .all(fits)
        );
        assert!(![Some("linux/arm64"), Some("arm64"), Some("windows/amd64")].into_iter().any(fits));
    }
}
