//! `ekiden roles`.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::table;
use crate::Client;
use crate::flags::RolesCommand;

pub(super) async fn run(client: &Client, command: RolesCommand) -> Result<String> {
    match command {
        RolesCommand::List(format) => {
            let answer: Value = client.get("/roles").await?;
            let rows = answer["roles"].as_array().into_iter().flatten().map(row);
            format.show(&answer["roles"], |_| {
                table(
                    [
                        "ROLE",
                        "WEIGHT",
                        "FRAMEWORKS",
                        "CPUS",
                        "MEM",
                        "GUARANTEE",
                        "LIMIT",
                        "CONSUMED",
                    ],
                    rows,
                )
            })
        }
        RolesCommand::Weight { role, weight } => {
            client
                .send(Method::PUT, "/weights", &json!([{"role": role, "weight": weight}]))
                .await?;
            Ok(format!("set the weight of {role} to {weight}\n"))
        }
        RolesCommand::Quota { role, guarantee, limit, force } => {
            let all: Value = client.get("/quota").await?;
            let current =
                all["configs"].as_array().into_iter().flatten().find(|it| it["role"] == role);
            let mut config = current.cloned().unwrap_or_else(|| json!({"role": role}));
            for (field, given) in [("guarantees", guarantee), ("limits", limit)] {
                if let Some(given) = given {
                    config[field] = given
                        .into_iter()
                        .map(|(name, value)| (name, json!({"value": value})))
                        .collect();
                }
            }
            let call = json!({"type": "UPDATE_QUOTA", "update_quota": {"force": force, "quota_configs": [config]}});
            client.send(Method::POST, "/api/v1", &call).await?;
            Ok(format!(
                "set the quota of {role}: guarantee {}, limit {}\n",
                amounts(&config["guarantees"]),
                amounts(&config["limits"])
            ))
        }
        RolesCommand::RemoveQuota { role } => {
            client
                .send(
                    Method::POST,
                    "/api/v1",
                    &json!({"type": "REMOVE_QUOTA", "remove_quota": {"role": role}}),
                )
                .await?;
            Ok(format!("removed the quota of {role}\n"))
        }
    }
}

fn row(role: &Value) -> [String; 8] {
    let number = |value: &Value| value.as_f64().unwrap_or(0.0).to_string();
    [
        role["name"].as_str().unwrap_or_default().to_owned(),
        number(&role["weight"]),
        role["frameworks"].as_array().map_or(0, Vec::len).to_string(),
        number(&role["resources"]["cpus"]),
        number(&role["resources"]["mem"]),
        amounts(&role["quota"]["guarantee"]),
        amounts(&role["quota"]["limit"]),
        amounts(&role["quota"]["consumed"]),
    ]
}

/// Writes amounts as the flags take them. `/roles` has plain numbers, and `/quota` wraps them.
fn amounts(all: &Value) -> String {
    let pairs = all.as_object().into_iter().flatten();
    let parts: Vec<_> = pairs
        .filter_map(|(name, it)| {
            Some(format!("{name}:{}", it.get("value").unwrap_or(it).as_f64()?))
        })
        .collect();
    if parts.is_empty() { "-".to_owned() } else { parts.join(",") }
}
