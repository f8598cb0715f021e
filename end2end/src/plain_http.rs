//! A minimal HTTP client over a plain socket, for timing-sensitive requests.

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

/// Sends one request on `stream` and returns the status and the body. The connection is not reused.
pub async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    host: &str,
    method: &str,
    path: &str,
    body: &str,
) -> Result<(u16, String)> {
    let (status, response) = send(stream, host, &format!("{method} {path} HTTP/1.1"), body).await?;
    Ok((status, String::from_utf8_lossy(&response).into_owned()))
}

/// Like [`exchange`], but takes the whole request line and returns the body as it was received.
pub async fn send(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    host: &str,
    line: &str,
    body: &str,
) -> Result<(u16, Vec<u8>)> {
    let request = format!(
        "{line}\r\nHost: {host}\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await?;
    let end = response.windows(4).position(|bytes| bytes == b"\r\n\r\n");
    let body = response.split_off(end.context("the response has no header section")? + 4);
    let head = String::from_utf8_lossy(&response);
    let status =
        head.split_whitespace().nth(1).context("the response has no status code")?.parse()?;
    Ok((status, body))
}

/// Sends one request to `authority` (`host:port`) and fails unless the status is 2xx.
pub async fn request(authority: &str, method: &str, path: &str, body: &str) -> Result<String> {
    let stream = TcpStream::connect(authority).await?;
    let (status, response) = exchange(stream, authority, method, path, body).await?;
    ensure!((200..300).contains(&status), "{method} {path} returned {status}: {response}");
    Ok(response)
}
