//! What 10,000 simulated agents cost a master while they only answer its pings.

use std::time::Duration;

use anyhow::{Context as _, Result};
use end2end::nodes::Nodes;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::fleet::{self, Master, messages};
use crate::zookeeper::usage::{cpu, cpu_since};
use crate::{Row, middle, spread};

const AGENTS: usize = 10_000;
const ROUNDS: usize = 5;
/// Three intervals between pings.
const ROUND: Duration = Duration::from_secs(9);

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let agents = AGENTS.min(fleet::raise_file_limit()?);
    let ours = percents(&Nodes::prepare()?, agents).await?;
    let floor = match crate::earlier_program() {
        Some(program) => {
            let earlier = percents(&Nodes::prepare()?.with_program(program), agents).await?;
            format!("earlier: {}; {:.2} x", spread(&earlier, "%"), middle(&ours) / middle(&earlier))
        }
        None => String::new(),
    };
    let what = format!("share of a core of a master with {agents} idle agents");
    Ok(vec![Row { what, ours: spread(&ours, "%"), floor }])
}

async fn percents(nodes: &Nodes, agents: usize) -> Result<Vec<f64>> {
    let master = Master::start(nodes).await?;
    let (links, _) = master.admit(&messages::registrations(0..agents, 1, 1)?).await?;
    let _answering = JoinSet::from_iter(links.into_iter().map(fleet::Link::answer_pings));
    let (pid, mut all) = ([master.process.id().context("the master has exited")?], Vec::new());
    // The first round still has the work of the registrations.
    for _ in 0..=ROUNDS {
        let before = cpu(&pid)?;
        sleep(ROUND).await;
        all.push(100.0 * cpu_since(&pid, &before)?[0].div_duration_f64(ROUND));
    }
    master.ensure_metric("master/slaves_active", agents).await?;
    Ok(all.split_off(1))
}
