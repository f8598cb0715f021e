//! Measures raw disk latency, which is the lower bound for any durable write.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::Path;

use anyhow::Result;
use tokio::time::Instant;

/// Median time in milliseconds to append 512 bytes to a file in `folder` and call fdatasync. Takes 101 samples.
pub(crate) fn fdatasync(folder: &Path) -> Result<f64> {
    let path = folder.join("floor");
    let mut file = OpenOptions::new().create(true).append(true).open(&path)?;
    let mut samples = Vec::new();
    for _ in 0..101 {
        let start = Instant::now();
        file.write_all(&[7; 512])?;
        file.sync_data()?;
        samples.push(start.elapsed().as_secs_f64() * 1e3);
    }
    std::fs::remove_file(path)?;
    samples.sort_by(f64::total_cmp);
    Ok(samples[50])
}
