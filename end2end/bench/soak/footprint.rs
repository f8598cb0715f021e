//! What the nodes hold, over time.

use std::fs;

use anyhow::{Context as _, Result};
use end2end::cluster::Cluster;
use tokio::process::Command;

use crate::Row;
use crate::machine::pss_mib;

const GROUPS: [(&str, &[&str]); 2] =
    [("the masters", &["master-1", "master-2", "master-3"]), ("the real agent", &["agent-1"])];
const MEASURES: [&str; 4] = ["MiB of memory", "open files", "threads", "MiB on disk"];
const MAX_GROWTH_PERCENT: f64 = 10.0;

/// The samples of each group, summed over its nodes.
#[derive(Default)]
pub(super) struct Footprints([Vec<[f64; 4]>; 2]);

impl Footprints {
    /// Takes a sample, and describes it.
    pub(super) async fn sample(&mut self, cluster: &Cluster) -> Result<String> {
        let mut line = MEASURES.join(", ") + ":";
        for ((_, nodes), samples) in GROUPS.into_iter().zip(&mut self.0) {
            let mut sums = [0.0; 4];
            for node in nodes {
                let values = measure(cluster, node).await?;
                line += &format!(" {node} {values:.0?}");
                sums.iter_mut().zip(values).for_each(|(sum, value)| *sum += value);
            }
            samples.push(sums);
        }
        Ok(line)
    }

    pub(super) fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        for ((group, _), samples) in GROUPS.into_iter().zip(&self.0) {
            for (index, measure) in MEASURES.into_iter().enumerate() {
                let values = Vec::from_iter(samples.iter().map(|it| it[index]));
                rows.push(trend(&format!("{measure} of {group}"), &values));
            }
        }
        rows
    }
}

/// Compares the means of the last two thirds of the samples.
pub(super) fn trend(what: &str, samples: &[f64]) -> Row {
    let third = samples.len() / 3;
    let [before, last] = [third, 2 * third]
        .map(|start| samples[start..][..third].iter().sum::<f64>() / third as f64);
    let growth = 100.0 * (last / before - 1.0);
    let verdict = if growth > MAX_GROWTH_PERCENT { ", **still growing**" } else { "" };
    let floor = if last > 0.0 {
        format!("in the third before {before:.1}: {growth:+.1} %{verdict}")
    } else {
        "**none, so this was not tried**".to_owned()
    };
    Row { what: format!("{what}, in the last third"), ours: format!("{last:.1}"), floor }
}

async fn measure(cluster: &Cluster, node: &str) -> Result<[f64; 4]> {
    let pid = cluster.pid_of(node)?;
    let count = |name| fs::read_dir(format!("/proc/{pid}/{name}")).map(|it| it.count() as f64);
    // `du` fails if a file vanishes, but its sum holds.
    let du = Command::new("du").arg("-sk").arg(cluster.data().join(node)).output().await?;
    let kib: f64 = str::from_utf8(&du.stdout)?.split('\t').next().context("no size")?.parse()?;
    Ok([pss_mib(pid)?, count("fd")?, count("task")?, kib / 1024.0])
}
