//! A minimal HTTP/1.1 client over a plain socket, for timing-sensitive requests.

use anyhow::{Context, Result, ensure};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

/// Sends one request on `stream` and returns the status and the body. The connection is not reused.
pub async fn exchange(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    host: &str,
    method: &str,
    path: &str,
    body: &str,
) -> Result<(u16, String)> {
    let request = format!(
        "{method} {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    let answer = String::from_utf8_lossy(&answer);
    let (head, body) =
        answer.split_once("\r\n\r\n").context("the response has no header section")?;
    let status =
        head.split_whitespace().nth(1).context("the response has no status code")?.parse()?;
    Ok((status, body.to_owned()))
}

/// Sends one request to `authority` (`host:port`) and fails unless the status is 2xx.
pub async fn request(authority: &str, method: &str, path: &str, body: &str) -> Result<String> {
    let stream = TcpStream::connect(authority).await?;
    let (status, answer) = exchange(stream, authority, method, path, body).await?;
    ensure!((200..300).contains(&status), "{method} {path} returned {status}: {answer}");
    Ok(answer)
}
