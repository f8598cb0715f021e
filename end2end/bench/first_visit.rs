//! What a browser with an empty cache loads, and how soon it shows a large cluster.

use std::path::Path;

use anyhow::{Context as _, Result};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::curl::send;
use end2end::nodes::Nodes;
use serde_json::{Value, json};

use crate::fleet::{Master, messages};
use crate::{Row, median};

const CODE: &str = r"return performance.getEntriesByType('resource').flatMap(it => /[^/]+\.(js|wasm|pack)$/.exec(it.name)?.[0] ?? [])";
const NOTE_HYDRATION: &str = "new MutationObserver(() => window.hydratedAt = performance.now())
    .observe(document, {subtree: true, attributeFilter: ['data-hydrated']})";
const TIMES: &str = "return new Promise(resolve => new PerformanceObserver(all =>
    all.getEntriesByName('first-contentful-paint').forEach(it => resolve([it.startTime, hydratedAt]))).observe({type: 'paint', buffered: true}))";

/// Opens a page in a new browser, waits until it shows `text`, and runs `script`.
async fn visit(url: &str, (css, text): (&str, &str), script: &str) -> Result<Value> {
    let mut value = Value::Null;
    Browser::run("bench", BrowserProfile::ENGLISH, async |browser| {
        browser.before_every_page(NOTE_HYDRATION).await?;
        browser.go(url).await?;
        browser.text(css, |shown| shown.contains(text)).await?;
        value = browser.script(script).await?;
        Ok(())
    })
    .await?;
    Ok(value)
}

pub(crate) async fn bytes() -> Result<Vec<Row>> {
    let folder = std::env::var("EKIDEN_BUNDLE_DIR")
        .context("EKIDEN_BUNDLE_DIR is not set; it names the folder of the bundle")?;
    let (nodes, folder) = (Nodes::prepare()?, Path::new(&folder));
    let _master = Master::start(&nodes).await?;
    let app = json!({"id": "/shop/web", "cmd": "true", "instances": 0});
    send("POST", &nodes.marathon("/v2/apps"), &app).await?.expect(201)?;
    let row = |what: &str, names: Value| {
        let names: Vec<String> = serde_json::from_value(names)?;
        let size = |end| {
            names
                .iter()
                .map(|it| Ok(folder.join(format!("{it}{end}")).metadata()?.len()))
                .sum::<Result<u64>>()
                .map(|it| it.div_ceil(1_000))
        };
        anyhow::Ok(Row {
            what: format!("wasm and JS of {what}"),
            ours: format!("{} KB with brotli, {} with gzip", size(".br")?, size(".gz")?),
            floor: format!("{} KB plain, in {} files", size("")?, names.len()),
        })
    };
    let mut rows = Vec::new();
    for (what, url) in [
        ("the cluster's start page", nodes.mesos("/")),
        ("the applications' start page", nodes.marathon("/ui/apps")),
        ("the agents", nodes.mesos("/ui/agents")),
        ("the editor", nodes.marathon("/ui/apps?modal=new-app")),
        ("an app's page", nodes.marathon("/ui/apps/shop/web")),
        ("a project's page", nodes.marathon("/ui/apps?group=/shop")),
    ] {
        rows.push(row(what, visit(&url, ("h1", ""), CODE).await?)?);
    }
    let files =
        &serde_json::from_slice::<Value>(&std::fs::read(folder.join("manifest.json"))?)?["files"];
    rows.push(row(
        "the terminal alone",
        ["terminal.js", "terminal_bg.wasm"].map(|it| files[it].clone()).into(),
    )?);
    Ok(rows)
}

pub(crate) async fn paint() -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let measure = async |count| {
        let mut times: Vec<[f64; 2]> = Vec::new();
        for _ in 0..5 {
            times.push(serde_json::from_value(
                visit(&nodes.mesos("/"), (&hook("sidebar-tasks"), count), TIMES).await?,
            )?);
        }
        anyhow::Ok([0, 1].map(|at| median(times.iter().map(|it| it[at]).collect())))
    };
    let empty = measure("0").await?;
    let _links = master.admit(&messages::registrations(0..100, 100, 100)?).await?;
    let full = measure("10,000").await?;
    let rows =
        ["first paint of the start page with 10,000 tasks (goal 800 ms)", "until its program runs"]
            .into_iter()
            .zip(full)
            .zip(empty);
    Ok(rows
        .map(|((what, ours), empty)| Row {
            what: what.to_owned(),
            ours,
            floor: format!("without tasks {empty}"),
        })
        .collect())
}
