//! Whether a tab that is used for long, on a large cluster, stays quick and gives its memory back.

use anyhow::{Context as _, Result};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::nodes::Nodes;

use crate::fleet::{Master, messages};
use crate::{Row, median};

const ROUNDS: usize = 200;
/// After so many rounds, all code is loaded.
const WARM: usize = 20;

pub(crate) async fn rows() -> Result<Vec<Row>> {
    let nodes = Nodes::prepare()?;
    let master = Master::start(&nodes).await?;
    let (mut links, _) = master.admit(&messages::registrations(0..100, 100, 100)?).await?;
    let (mut keys, mut answers, mut sizes) = (Vec::new(), Vec::new(), Vec::new());
    Browser::run("bench", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&nodes.mesos("/")).await?;
        browser.text(&hook("sidebar-tasks"), |text| text.contains("10,000")).await?;
        browser.script(include_str!("open_tab.js")).await?;
        for round in 1..=ROUNDS {
            let agent = round % links.len();
            links[agent].send(messages::change(agent, 0, round))?;
            let times = browser.script(&format!("return round('node{agent:05}')")).await?;
            let [key, answer] = serde_json::from_value(times)?;
            keys.push(key);
            answers.push(answer);
            if [WARM, ROUNDS / 2, ROUNDS].contains(&round) {
                sizes.push(memory(browser).await?);
            }
        }
        Ok(())
    })
    .await?;
    Ok(vec![
        Row {
            what: "a key in the filter of 10,000 tasks, until the next frame (goal 50 ms)"
                .to_owned(),
            ours: median(keys),
            floor: format!("until the rows follow {}", median(answers)),
        },
        Row {
            what: format!("that tab's heaps after {ROUNDS} rounds (goal 150 MB)"),
            ours: sizes[2].clone(),
            floor: format!("after {WARM}: {}; after half: {}", sizes[0], sizes[1]),
        },
    ])
}

async fn memory(browser: &Browser) -> Result<String> {
    let program = browser
        .script("return programBytes()")
        .await?
        .as_f64()
        .context("the program has no memory")?;
    Ok(format!("{:.1} MB", (program + browser.heap_bytes().await?) / 1e6))
}
