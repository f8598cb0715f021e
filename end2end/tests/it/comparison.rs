//! Compose projects behave as under Docker: the most telling cases of `fixtures/compose`.

use anyhow::Result;
use end2end::comparison::{self, Mark};

#[tokio::test]
async fn the_most_telling_cases_hold_on_ekiden() -> Result<()> {
    Box::pin(comparison::on_ekiden(|case| case.has(Mark::Ci))).await
}
