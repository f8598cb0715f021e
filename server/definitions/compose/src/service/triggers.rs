//! When a job runs: `triggers` of one under `jobs`, and `x-ekiden.schedule` of a service.

use serde_json::{Value, json};

use super::Reader;
use crate::node::{Node, Part};
use crate::{Problem, Result, Way};

/// With `missed_fires: one`, a run is made up for if it is at most this late.
const CATCH_UP_SECONDS: u32 = 30 * 86_400;

impl Reader<'_, '_> {
    pub(super) fn schedules(&mut self) -> Result<Vec<Value>> {
        let (node, mut all) = (self.node, Vec::new());
        if let Some(cron) = node.read("x-ekiden.schedule", Node::text)? {
            let [timezone, overlap] =
                ["x-ekiden.timezone", "x-ekiden.overlap"].map(|it| node.read(it, Node::text));
            all.push(json!({"cron": cron, "timezone": timezone?, "overlap": overlap?}));
        }
        if node.part != Part::Job {
            return Ok(all);
        }
        if let Some(manual) = node.at("triggers.manual")?
            && !manual.switch()?
        {
            self.cx.warn(manual, Problem::OtherWay(Way::Permissions));
        }
        for item in node.list("triggers.schedule")? {
            all.push(schedule(item)?);
        }
        Ok(all)
    }
}

fn schedule(item: &Node) -> Result<Value> {
    let cron = if item.is_map() { item.at("cron")? } else { Some(item) };
    let cron = cron.ok_or_else(|| item.expected("{cron: 0 3 * * *, timezone: Europe/Paris}"))?;
    let is = |key, example, [usual, other]: [&str; 2]| {
        let read = |it: &Node| {
            it.parsed(example, |it| (it == usual || it == other).then_some(it == other))
        };
        item.detail(key)?.map_or(Ok(false), read)
    };
    let queues = is("concurrency", "forbid | queue", ["forbid", "queue"])?;
    let skips = is("missed_fires", "one | skip", ["one", "skip"])?;
    let mut schedule =
        json!({"cron": cron.text()?, "overlap": if queues { "queue" } else { "skip" }});
    if let Some(zone) = item.detail("timezone")? {
        schedule["timezone"] = zone.text()?.into();
    }
    // A queue would make up for every run within the deadline, and not for one.
    if !skips && !queues {
        schedule["startingDeadlineSeconds"] = CATCH_UP_SECONDS.into();
    }
    Ok(schedule)
}
