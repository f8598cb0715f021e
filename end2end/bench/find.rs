//! What one key press in the palette costs in a large cluster, beside filtering the table of its tasks.

use anyhow::Result;
use end2end::nodes::Nodes;
use serde_json::json;

use crate::fleet::{self, Master, messages};
use crate::placement::time;
use crate::{Row, client};

pub(crate) async fn rows() -> Result<Vec<Row>> {
    fleet::raise_file_limit()?;
    let mut rows = Vec::new();
    for apps in [1_000, 10_000] {
        rows.push(Box::pin(among(apps)).await?);
    }
    Ok(rows)
}

async fn among(apps: usize) -> Result<Row> {
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let (mesos, marathon) = (master.mesos.to_string(), master.marathon.to_string());
    let app = |it| json!({"id": format!("/team-{}/service-{it}", it / 100), "cmd": "true", "instances": 0, "portDefinitions": []});
    client::request(
        &marathon,
        "PUT",
        "/v2/apps?partialUpdate=false",
        &json!((0..apps).map(app).collect::<Vec<_>>()).to_string(),
    )
    .await?;
    let _links = master.admit(&messages::registrations(0..apps / 10, 20, 20)?).await?;
    // Only Marathon knows these apps, so the answer shows that both leaders have searched.
    let ours =
        time(&mesos, "GET", "/ui/api/v1/find?q=sevrice-77&typos=true", "", "/team-0/service-77")
            .await?;
    let table = time(
        &mesos,
        "GET",
        "/ui/api/v1/tasks?q=sevrice-77",
        "",
        &format!("\"total\":{}", 2 * apps),
    )
    .await?;
    Ok(Row {
        what: format!("a name with a typo among {apps} apps and {} tasks", 2 * apps),
        ours,
        floor: format!("filtering the table of tasks {table}"),
    })
}
