//! The cases of `fixtures/compose`, on Ekiden and under Docker Compose.

use anyhow::Result;
use end2end::comparison;

#[tokio::test]
async fn all_cases_hold_on_ekiden() -> Result<()> {
    Box::pin(comparison::on_ekiden()).await
}

#[tokio::test]
async fn all_cases_hold_on_compose() -> Result<()> {
    Box::pin(comparison::on_compose()).await
}
