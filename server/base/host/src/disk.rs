//! How full a disk is.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::watch;

const INTERVAL: Duration = Duration::from_secs(5);

/// Measures the disk that holds `folder` every few seconds, and publishes each new figure. Never returns.
pub async fn watch(folder: PathBuf, used: watch::Sender<Option<u32>>) {
    loop {
        let folder = folder.clone();
        let now = tokio::task::spawn_blocking(move || used_percent(&folder)).await.ok().flatten();
        used.send_if_modified(|before| std::mem::replace(before, now) != now);
        tokio::time::sleep(INTERVAL).await;
    }
}

/// How much of the disk that holds `folder` is in use.
pub fn used_percent(folder: &Path) -> Option<u32> {
    let space = rustix::fs::statvfs(folder).ok()?;
    percent(space.f_blocks.saturating_sub(space.f_bfree), space.f_bavail)
}

/// The figure that `df` prints: rounded up, and without the blocks that are reserved for root.
fn percent(used: u64, available: u64) -> Option<u32> {
    let (used, all) = (u128::from(used), u128::from(used) + u128::from(available));
    (all > 0).then(|| u32::try_from((100 * used).div_ceil(all)).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn use_is_rounded_up_and_unknown_for_a_disk_without_blocks() {
        assert_eq!([percent(891, 109), percent(5, 0), percent(0, 0)], [Some(90), Some(100), None]);
    }
}
