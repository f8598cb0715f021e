//! `ekiden app list`, `status`, `get` and `history`, `ekiden ls`, `ekiden top` and `ekiden status`.

use std::collections::BTreeMap;

use anyhow::Result;
use model::PathId;
use serde_json::{Value, json};
use wire::attention::{self, Attention};
use wire::changes::Changes;
use wire::marathon::additions::DEFINITIONS_PATH;
use wire::scaling::Step;
use wording::format::task_tag;

use super::causes::{self, now_ms};
use super::tables::{self, Use};
use super::{Api, Kind, definition, network};
use crate::flags::Format;
use crate::output::{self, print, warn};

pub(super) async fn list(api: &Api, id: &PathId, is_quiet: bool, format: Format) -> Result<()> {
    let (_, rows) = api.find(id).await?;
    if is_quiet {
        return print(&rows.into_iter().map(|it| it.id + "\n").collect::<String>());
    }
    print(&format.show(rows.as_slice(), tables::apps)?)
}

/// `ekiden ls`.
pub(crate) async fn projects(api: &Api, format: Format) -> Result<()> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for row in api.rows(&PathId::root()).await? {
        if let Some(group) = PathId::parse(&row.id)?.parent().filter(|it| !it.is_root()) {
            groups.entry(group.to_string()).or_default().push(row);
        }
    }
    let all = Vec::from_iter(groups.into_iter().map(|(id, rows)| tables::Project::new(id, &rows)));
    print(&format.show(all.as_slice(), tables::projects)?)
}

pub(super) async fn status(api: &Api, id: &PathId, format: Format) -> Result<()> {
    let ((kind, rows), attention) = (api.find(id).await?, api.attention(id).await?);
    if kind == Kind::Group {
        let json = json!({"apps": rows, "attention": attention});
        return print(
            &format.show(&json, |_| tables::apps(&rows) + &causes::all(&attention, now_ms()))?,
        );
    }
    let detail = api.detail(id).await?;
    let refusals = network::refusals(api, id).await?;
    let json = json!({"app": detail.row, "instances": detail.instances, "addresses": detail.addresses, "refusals": refusals, "attention": attention});
    print(&format.show(&json, |_| {
        tables::app(&detail, now_ms())
            + &network::table(&refusals, now_ms())
            + &causes::all(&attention, now_ms())
    })?)
}

pub(super) async fn get(api: &Api, id: &PathId) -> Result<()> {
    let (kind, _) = api.find(id).await?;
    // Below `/v2/apps`, the id of an app named `tasks` or `versions` would mean something else.
    let mut json = match kind {
        Kind::Group => api.get(&format!("{DEFINITIONS_PATH}{id}")).await?,
        Kind::App | Kind::Pod | Kind::Job => {
            let detail: Value =
                api.get(&format!("{}?id={id}&show=configuration", wire::status::APP_PATH)).await?;
            detail["versions"][0]["definition"].clone()
        }
    };
    definition::drop_state(&mut json);
    if let Some(pointer) = wire::hidden::first_mask(&json) {
        warn(&format!("values such as {pointer} are hidden, so this cannot be deployed as it is"));
    }
    print(&output::json(&json)?)
}

pub(super) async fn history(api: &Api, id: &PathId, format: Format) -> Result<()> {
    let Changes { changes, .. } = api.get(&format!("/ekiden/v1/changes?scope={id}")).await?;
    // A destroyed app still has a history.
    if changes.is_empty() {
        api.find(id).await?;
    }
    let steps = super::scaling::steps(api, id).await?;
    let of_step =
        |(app, step): &(String, Step)| json!({"kind": "autoscale", "app": app, "step": step});
    let json = Vec::from_iter(changes.iter().map(|it| json!(it)).chain(steps.iter().map(of_step)));
    print(&format.show(&json!(json), |_| tables::history(id, &changes, &steps))?)
}

pub(crate) async fn top(api: &Api, id: &PathId, format: Format) -> Result<()> {
    let (kind, rows) = api.find(id).await?;
    let mut all: Vec<_> = if kind == Kind::Group {
        let running = rows.into_iter().filter(|it| it.tally.running > 0);
        running.map(|it| Use::new(it.id, it.used.as_ref(), Some((it.cpus, it.mem)))).collect()
    } else {
        let detail = api.detail(id).await?;
        // The rows of a pod are containers, but the amounts are those of a whole instance.
        let asked = (kind == Kind::App).then_some((detail.each.cpus, detail.each.mem));
        detail
            .instances
            .iter()
            .map(|it| Use::new(task_tag(&it.task), it.used.as_ref(), asked))
            .collect()
    };
    all.sort_by(|a, b| b.cpus_used.unwrap_or(-1.0).total_cmp(&a.cpus_used.unwrap_or(-1.0)));
    print(&format.show(all.as_slice(), tables::uses)?)
}

/// Returns the exit status for `--check`.
pub(crate) async fn cluster(api: &Api, format: Format) -> Result<u8> {
    let (url, overview) = (api.cluster.place.url(), &api.overview);
    let attention: Attention = api.get(attention::PATH).await?;
    if let Some(problem) = &overview.log_problem {
        warn(&format!("the leader cannot store changes: {problem}"));
    }
    let json = json!({"url": url, "masters": overview.masters, "totals": overview.totals, "attention": attention});
    print(
        &format.show(&json, |_| {
            tables::cluster(&url, overview) + &causes::all(&attention, now_ms())
        })?,
    )?;
    let cannot_store = overview.log_problem.is_some() || overview.disk_full;
    Ok(if cannot_store { 2 } else { causes::check(&attention) })
}
