//! The cases of `fixtures/compose` that CI leaves out, and all of them under Docker Compose.

use anyhow::Result;
use end2end::comparison::{self, Mark};

#[tokio::test]
async fn the_other_cases_hold_on_ekiden() -> Result<()> {
    Box::pin(comparison::on_ekiden(|case| !case.has(Mark::Ci))).await
}

#[tokio::test]
async fn all_cases_hold_on_compose() -> Result<()> {
    Box::pin(comparison::on_compose()).await
}
