//! `ekiden roles`.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::table;
use crate::Client;
use crate::flags::RolesCommand;

pub(super) async fn run(client: &Client, command: RolesCommand) -> Result<String> {
    match command {
        RolesCommand::List => {
            let answer: Value = client.get("/roles").await?;
            let rows = answer["roles"].as_array().into_iter().flatten().map(row);
            Ok(table(["ROLE", "WEIGHT", "FRAMEWORKS", "CPUS", "MEM"], rows))
        }
        RolesCommand::Weight { role, weight } => {
            client
                .send(Method::PUT, "/weights", &json!([{"role": role, "weight": weight}]))
                .await?;
            Ok(format!("set the weight of {role} to {weight}\n"))
        }
    }
}

fn row(role: &Value) -> [String; 5] {
    let number = |value: &Value| value.as_f64().unwrap_or(0.0).to_string();
    [
        role["name"].as_str().unwrap_or_default().to_owned(),
        number(&role["weight"]),
        role["frameworks"].as_array().map_or(0, Vec::len).to_string(),
        number(&role["resources"]["cpus"]),
        number(&role["resources"]["mem"]),
    ]
}
