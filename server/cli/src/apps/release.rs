//! `ekiden app release`.

use anyhow::Result;
use http::Method;
use model::PathId;
use wire::volumes::Move;

use super::Api;
use crate::output::{confirm, note};

pub(super) async fn run(api: &Api, id: &PathId, host: Option<String>, yes: bool) -> Result<()> {
    let place = host.clone().unwrap_or_else(|| "another machine".to_owned());
    if !yes {
        confirm(
            &format!("Start {id}, and what shares its paths, on {place}? No file is copied there."),
            "there is no terminal to ask on; confirm with --yes to let go of the machine",
        )?;
    }
    api.client.send(Method::POST, &format!("/ekiden/v1/release{id}"), &Move { host }).await?;
    note(&format!(
        "{id} goes to {place}. Any named volumes of it have to be moved or restored there first."
    ));
    Ok(())
}
