//! The rolling upgrades that `cargo xtask upgrade-test` runs.

pub(crate) mod hosts;
mod machine;

use std::path::PathBuf;

use anyhow::{Context as _, Result};

use crate::Row;

/// Number of writes in each phase: before a node stops, while it is down, and after it is back.
const WRITES: usize = 100;
const NO_COMPOSE: &str = "not tried, since the earlier version has no compose projects";

/// Upgrades a cluster from the previous release in `EKIDEN_EARLIER_PROGRAM`; fails if anything is lost.
pub(crate) async fn rows() -> Result<Vec<Row>> {
    let earlier = earlier_program()?;
    let project = if Box::pin(end2end::upgrade::project::from(&earlier)).await? {
        "the same containers, volumes and files"
    } else {
        NO_COMPOSE
    };
    let writes = Box::pin(end2end::upgrade::from(&earlier, WRITES)).await?;
    Ok(vec![
        Row {
            what: "rolling upgrade of three masters and an agent".to_owned(),
            ours: format!("all {writes} acknowledged writes kept, equal states, the same tasks"),
            floor: String::new(),
        },
        Row {
            what: "upgrade under a compose project with shared volumes".to_owned(),
            ours: project.to_owned(),
            floor: String::new(),
        },
    ])
}

fn earlier_program() -> Result<PathBuf> {
    crate::earlier_program()
        .context("EKIDEN_EARLIER_PROGRAM is not set; run `cargo xtask upgrade-test REV|PROGRAM`")
}
