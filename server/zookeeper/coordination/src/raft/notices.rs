//! Spares a follower the notices of commits while entries follow each other closely.
//!
//! Raft announces each commit in a request without entries, and the next entry has to wait for the reply. That entry
//! would announce the commit too. So within a run of entries a notice is held back for a moment, and dropped if an entry comes.
//!
//! Invariant: entries never wait, and neither does the notice of a single write. A follower that has submitted a write
//! needs no notice, since the answer tells it of the commit.

use std::time::Duration;

use futures_util::{Stream, StreamExt as _, stream};
use tokio::time::{Instant, timeout};

/// A longer pause ends a run.
const PAUSE: Duration = Duration::from_millis(2);
/// So many requests with entries make a run.
const RUN: usize = 16;

/// Passes on `requests` without the notices that a later request makes needless.
pub(super) fn thin_out<R>(
    requests: impl Stream<Item = R> + Unpin,
    is_notice: fn(&R) -> bool,
) -> impl Stream<Item = R> {
    stream::unfold((requests.fuse(), 0), move |(mut requests, mut run)| async move {
        let idle_since = Instant::now();
        let mut request = requests.next().await?;
        if idle_since.elapsed() > PAUSE {
            run = 0;
        }
        if is_notice(&request) && run >= RUN {
            match timeout(PAUSE, requests.next()).await {
                Ok(Some(later)) => request = later,
                Ok(None) | Err(_) => run = 0,
            }
        }
        run += usize::from(!is_notice(&request));
        Some((request, (requests, run)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends `e` for an entry and `n` for a notice; a blank is a long pause. Returns what comes out, with `N` for a late notice.
    async fn thinned(script: &str) -> String {
        let requests = stream::iter(script.chars()).filter_map(async |step| {
            if step == ' ' {
                tokio::time::sleep(PAUSE * 10).await;
            }
            (step != ' ').then(|| (step, Instant::now()))
        });
        thin_out(Box::pin(requests), |(step, _)| *step == 'n')
            .map(|(step, at)| if at == Instant::now() { step } else { step.to_ascii_uppercase() })
            .collect()
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn a_run_of_writes_is_announced_at_its_end() {
        let script = "en".repeat(RUN + 3) + " en ";
        assert_eq!(thinned(&script).await, "en".repeat(RUN - 1) + "eeeeNen");
    }

    #[tokio::test(start_paused = true)]
    async fn single_writes_are_announced_at_once() {
        let all = "en".repeat(RUN * 2);
        assert_eq!(thinned(&"en ".repeat(RUN * 2)).await, all);
    }
}
