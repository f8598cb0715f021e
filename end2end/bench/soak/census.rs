//! How many there are of the things that come and go with projects.
//!
//! A forgotten record shows here long before it shows in the memory, and so does a feature that the churn fails to reach.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use end2end::cluster::Cluster;
use end2end::curl::get;
use end2end::ensemble::TIMEOUT;
use end2end::waiting::until;
use wire::{alerts, content, domains, secrets, volumes};

use super::footprint::trend;
use super::receiver::Receiver;
use crate::Row;

/// What is counted, where, and the list or the number in the answer.
const LISTS: [(&str, &str, &str); 7] = [
    ("volumes", volumes::PATH, "/volumes"),
    ("stored folders", content::PATH, "/items"),
    ("secrets", secrets::PATH, "/secrets"),
    ("domains", domains::PATH, "/page/total"),
    ("receivers", alerts::RECEIVERS_PATH, "/receivers"),
    ("mutes", alerts::MUTES_PATH, "/mutes"),
    ("open alerts", alerts::PATH, "/open"),
];

/// The samples of each count.
#[derive(Default)]
pub(super) struct Census(BTreeMap<&'static str, Vec<f64>>);

impl Census {
    /// Takes a sample, and describes it.
    pub(super) async fn take(&mut self, cluster: &Cluster, receiver: &Receiver) -> Result<String> {
        let read = async |path| {
            until(path, TIMEOUT, async || get(&cluster.marathon(path)).await?.expect(200)).await
        };
        let mut counts = Vec::new();
        for (what, path, pointer) in LISTS {
            let answer = read(path).await?;
            let count = answer
                .pointer(pointer)
                .and_then(|it| it.as_array().map(|list| list.len() as f64).or_else(|| it.as_f64()));
            counts.push((what, count.with_context(|| format!("{path} has no {pointer}"))?));
        }
        let shops = read("/v2/apps?id=/shop-").await?;
        let shops = shops["apps"].as_array().into_iter().flatten();
        let scaled = shops.filter(|it| it["instances"].as_u64() > Some(1)).count();
        counts.push(("apps that have scaled themselves up", scaled as f64));
        counts.push(("new messages to receivers", receiver.take_count() as f64));
        counts.iter().for_each(|(what, count)| self.0.entry(what).or_default().push(*count));
        Ok(Vec::from_iter(counts.iter().map(|(what, count)| format!("{count} {what}"))).join(", "))
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = Row> {
        self.0.iter().map(|(what, samples)| trend(what, samples))
    }
}
