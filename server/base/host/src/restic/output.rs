//! Reads what restic prints: its progress, and why it fails.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use tokio::io::{AsyncBufReadExt as _, AsyncRead, BufReader};
use tokio::time::{Instant, timeout_at};

/// How long one request may keep failing. From version 0.17 on, restic itself would go on for 15 minutes.
const RETRYING: Duration = Duration::from_secs(15);

/// Takes a line of output, and returns whether that shows progress.
pub type Reader<'a> = &'a mut (dyn FnMut(&str) -> bool + Send);

/// Passes each line to `read`.
///
/// # Errors
/// If none shows progress for `patience`.
pub async fn follow(
    output: impl AsyncRead + Unpin,
    patience: Duration,
    read: Reader<'_>,
) -> Result<()> {
    let (mut lines, mut deadline) =
        (BufReader::new(output).split(b'\n'), Instant::now() + patience);
    let stalled = || format!("restic has made no progress for {} minutes", patience.as_secs() / 60);
    while let Some(line) =
        timeout_at(deadline, lines.next_segment()).await.with_context(stalled)??
    {
        if read(&String::from_utf8_lossy(&line)) {
            deadline = Instant::now() + patience;
        }
    }
    Ok(())
}

/// The line that says best what went wrong: the first about a file, or else the fatal one, or else the last.
///
/// # Errors
/// With restic's reason, once a request has been repeated for too long.
pub async fn complaint(errors: impl AsyncRead + Unpin) -> Result<String> {
    let (mut lines, mut best, mut is_settled) =
        (BufReader::new(errors).split(b'\n'), String::new(), false);
    let mut failing = BTreeMap::new();
    while let Some(line) = lines.next_segment().await? {
        let line = String::from_utf8_lossy(&line);
        // From 0.18 on, `--json` turns errors into objects.
        let object: serde_json::Value = line.parse().unwrap_or_default();
        let message = object["message"].as_str().or(object["error"]["message"].as_str());
        let line = message.and_then(|it| it.lines().next()).unwrap_or(&line);
        if let Some((request, rest)) = line.split_once(" returned error, retrying after ") {
            if failing.entry(request.to_owned()).or_insert_with(Instant::now).elapsed() >= RETRYING
            {
                bail!(
                    "restic keeps failing at {request}: {}",
                    rest.split_once(": ").map_or(rest, |it| it.1)
                );
            }
        } else if let Some((request, _)) = line.split_once(" operation successful after ") {
            failing.remove(request);
        }
        if !is_settled && !line.trim().is_empty() {
            is_settled = ["Fatal:", "ignoring error", "locked"].iter().any(|it| line.contains(it));
            line.trim().trim_start_matches("Fatal: ").clone_into(&mut best);
        }
    }
    Ok(best)
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_repository_that_stays_away_is_given_up_with_the_cause() {
        const RETRY: &str =
            "Stat(<config/>) returned error, retrying after 1.2s: connection refused\n";
        let after = async |lines: [&str; 3]| {
            let (mut writer, reader) = tokio::io::duplex(1_024);
            let write = async move {
                for line in lines {
                    writer.write_all(line.as_bytes()).await.unwrap();
                    tokio::time::sleep(RETRYING / 2).await;
                }
            };
            tokio::join!(complaint(reader), write).0.map(drop).map_err(|it| it.to_string())
        };
        let cause = "restic keeps failing at Stat(<config/>): connection refused";
        assert_eq!(after([RETRY; 3]).await, Err(cause.to_owned()));
        assert_eq!(
            after([RETRY, "Stat(<config/>) operation successful after 1 retries\n", RETRY]).await,
            Ok(())
        );
    }

    #[tokio::test]
    async fn an_error_in_json_is_told_by_its_message() {
        let line =
            br#"{"message_type":"exit_error","code":12,"message":"Fatal: wrong password\nmore"}"#;
        assert_eq!(complaint(&line[..]).await.unwrap(), "wrong password");
    }
}
