//! Operations per second beside an earlier version of Ekiden.
//!
//! Two versions differ less than two minutes on one machine do, so they take turns in every round.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use end2end::zookeeper::{Kind, Options, Servers};
use tokio::task::spawn_blocking;

use super::SETTINGS;
use super::generator::Generator;
use super::throughput::{ROUNDS, rows, warm_up};
use crate::{middle, spread};

pub(super) async fn table(program: &Path, count: usize) -> Result<String> {
    let start = |program| {
        let options = Options { settings: &SETTINGS, program, ..Options::default() };
        Servers::start_with(Kind::Ekiden, count, options)
    };
    let servers = [start(None).await?, start(Some(program)).await?];
    let [ours, earlier] = servers.each_ref().map(Servers::addresses);
    let measure = move || compare(&[Generator::connect(&ours)?, Generator::connect(&earlier)?]);
    let rows = spawn_blocking(measure)
        .await?
        .with_context(|| servers.each_ref().map(Servers::logs).concat())?;
    Ok(format!(
        "| servers: {count} | in flight | ours | earlier | ratio |\n|---|--:|---|---|--:|\n{rows}"
    ))
}

fn compare(generators: &[Generator; 2]) -> Result<String> {
    generators.iter().try_for_each(|it| warm_up(it, Duration::from_secs(2)))?;
    let mut table = String::new();
    for (name, load) in rows() {
        let mut rates = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            for (generator, rates) in generators.iter().zip(&mut rates) {
                let outcome = generator.run(load)?;
                rates.push(outcome.operations as f64 / outcome.elapsed.as_secs_f64());
            }
        }
        let ratio = middle(&rates[0]) / middle(&rates[1]);
        let [ours, earlier] = rates.map(|it| spread(&it, "a second"));
        table += &format!("| {name} | {} | {ours} | {earlier} | {ratio:.2} |\n", load.in_flight);
    }
    Ok(table)
}
