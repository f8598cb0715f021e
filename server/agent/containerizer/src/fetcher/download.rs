//! Copies a source into a file, enforcing a size limit and a timeout for stalled transfers.

use std::path::Path;
use std::time::Duration;

use futures_util::StreamExt;
use tokio::fs::File;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::OnceCell;

use super::FetchError;
use super::budget::Meter;
use super::source::Source;

/// How many bytes of a local file are copied at once.
const CHUNK_SIZE: usize = 256 * 1_024;

/// Text that appears in a connection error if this machine does not know the server's certificate authority.
const UNKNOWN_AUTHORITY: &str = "UnknownIssuer";

/// The HTTP client, which is built for the first download. Reading the machine's certificate authorities would otherwise
/// be the longest step of the agent's start.
#[derive(Debug)]
pub(super) struct Client {
    stall_timeout: Duration,
    built: OnceCell<reqwest::Client>,
}

impl Client {
    pub(super) fn new(stall_timeout: Duration) -> Self {
        Self { stall_timeout, built: OnceCell::new() }
    }

    async fn get(&self) -> reqwest::Result<&reqwest::Client> {
        self.built.get_or_try_init(async || build(self.stall_timeout)).await
    }
}

/// If the machine has no list of authorities, the client trusts no server, but can still fetch files without TLS.
fn build(stall_timeout: Duration) -> reqwest::Result<reqwest::Client> {
    let builder = || {
        let builder = reqwest::Client::builder();
        builder.connect_timeout(stall_timeout).read_timeout(stall_timeout)
    };
    builder().build().or_else(|error| {
        let client = builder().tls_certs_only([]).build()?;
        let why = innermost(&error);
        tracing::warn!(
            "files cannot be fetched over https, since no certificate authority is trusted: {why}"
        );
        Ok(client)
    })
}

/// Copies all of `source` to the newly created `file`, and returns the number of bytes written.
pub(super) async fn write_to(
    file: &mut File,
    path: &Path,
    source: &Source,
    client: &Client,
    meter: &mut impl Meter,
) -> Result<u64, FetchError> {
    match source {
        Source::Web(url) => {
            let client = client.get().await.map_err(|error| refused(source, &error))?;
            from_web(file, path, source, client.get(url.clone()), meter).await
        }
        Source::File(from) => from_file(file, path, source, from, meter).await,
    }
}

async fn from_web(
    file: &mut File,
    path: &Path,
    source: &Source,
    request: reqwest::RequestBuilder,
    meter: &mut impl Meter,
) -> Result<u64, FetchError> {
    let broken = |error: reqwest::Error| refused(source, &error);
    let response = request.send().await.map_err(broken)?;
    if !response.status().is_success() {
        let why = format!("the server answered {}", response.status());
        return Err(FetchError::Server { uri: source.display_uri(), why });
    }
    let expected = response.content_length();
    if let Some(expected) = expected {
        meter.expect(expected, source).await?;
    }
    let mut body = response.bytes_stream();
    let mut written = 0_u64;
    while let Some(chunk) = body.next().await {
        let chunk = chunk.map_err(broken)?;
        meter.count(chunk.len() as u64, source).await?;
        file.write_all(&chunk).await.map_err(failed("write", path, source))?;
        written += chunk.len() as u64;
    }
    if let Some(expected) = expected.filter(|expected| *expected != written) {
        let why = format!("the server announced {expected} bytes but sent {written}");
        return Err(FetchError::Server { uri: source.display_uri(), why });
    }
    file.flush().await.map_err(failed("write", path, source))?;
    Ok(written)
}

async fn from_file(
    file: &mut File,
    path: &Path,
    source: &Source,
    from: &Path,
    meter: &mut impl Meter,
) -> Result<u64, FetchError> {
    let file_info = tokio::fs::metadata(from).await.map_err(failed("find", from, source))?;
    if !file_info.is_file() {
        // Reading a pipe or a device might never end.
        let why = "it is not a regular file".to_owned();
        return Err(FetchError::Unsupported { uri: source.display_uri(), why });
    }
    meter.expect(file_info.len(), source).await?;
    let mut original = File::open(from).await.map_err(failed("open", from, source))?;
    let mut chunk = vec![0; CHUNK_SIZE];
    let mut written = 0_u64;
    loop {
        let length = original.read(&mut chunk).await.map_err(failed("read", from, source))?;
        if length == 0 {
            file.flush().await.map_err(failed("write", path, source))?;
            return Ok(written);
        }
        meter.count(length as u64, source).await?;
        file.write_all(&chunk[..length]).await.map_err(failed("write", path, source))?;
        written += length as u64;
    }
}

fn refused(source: &Source, error: &reqwest::Error) -> FetchError {
    let mut why = innermost(error);
    if error.is_timeout() {
        why = format!("the download stalled ({why}; --fetcher_stall_timeout)");
    } else if why.contains(UNKNOWN_AUTHORITY) {
        why = format!(
            "the server's certificate was signed by an unknown authority ({why}): \
             add that authority with `update-ca-certificates`, then restart the agent"
        );
    }
    FetchError::Server { uri: source.display_uri(), why }
}

/// Returns the message of an error's innermost cause. The outermost message is of no use, because it only repeats the
/// URL.
fn innermost(error: &reqwest::Error) -> String {
    let mut why = match error.is_timeout() {
        true => "timed out".to_owned(),
        false => error.to_string(),
    };
    let mut inner = std::error::Error::source(error);
    while let Some(cause) = inner {
        why = cause.to_string();
        inner = cause.source();
    }
    why
}

/// Adds the operation and the path to an error of the operating system.
pub(super) fn failed(
    operation: &'static str,
    path: &Path,
    source: &Source,
) -> impl FnOnce(std::io::Error) -> FetchError {
    let (uri, path) = (source.display_uri(), path.display().to_string());
    move |error| FetchError::File { uri, operation, path, source: error }
}
