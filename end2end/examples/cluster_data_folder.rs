//! `cargo xtask data-folder NAME`: runs a cluster with the current build and saves its data folder as a fixture, to
//! test that future builds can still read it.

use anyhow::{Context, Result};
use end2end::data_folders;

#[tokio::main]
async fn main() -> Result<()> {
    let name = std::env::args()
        .nth(1)
        .context("`cargo xtask data-folder` needs a name for the folder, such as the version")?;
    data_folders::make(&name).await
}
