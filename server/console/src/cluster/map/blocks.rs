//! What runs on one agent, as the blocks of its lane.

use std::collections::{BTreeMap, BTreeSet};

use console_data::{AgentRow, Block, Emphasis, Holder, app_of_task};
use master_core::Framework;
use model::Resources;
use model::identity::task_of_executor;
use observe::usage::Key;
use observe_core::task_rows::amount;

use super::{Drawing, of};

/// Blocks that would take less than this share of a lane are merged.
const MIN_SHARE: f64 = 0.06;
/// How many names a merged block keeps.
const MAX_NAMES: usize = 12;

/// A task or a custom executor.
struct Item<'a> {
    framework: &'a Framework,
    executor: &'a str,
    /// The task's id, or that of the task for which the executor runs.
    task: &'a str,
    is_task: bool,
    resources: &'a Resources,
}

impl Item<'_> {
    fn holder(&self) -> Holder {
        let Framework { id, info, .. } = self.framework;
        match app_of_task(self.task) {
            Some(id) => Holder::App { id },
            None => Holder::Framework { id: id.to_string(), name: info.name.clone() },
        }
    }
}

impl Drawing<'_> {
    /// Whether the search finds the agent or something on it.
    pub(super) fn is_found(&self, agent: &AgentRow) -> bool {
        self.needle.is_empty()
            || agent.attributes.iter().chain([&agent.host]).any(|text| self.finds(text))
            || self.items(agent).any(|item| self.finds(name(&item.holder())))
    }

    fn finds(&self, text: &str) -> bool {
        !self.needle.is_empty() && text.to_lowercase().contains(&self.needle)
    }

    fn items(&self, agent: &AgentRow) -> impl Iterator<Item = Item<'_>> {
        let snapshot = self.snapshot;
        snapshot.agents.get(agent.id.as_str()).into_iter().flat_map(move |agent| {
            let tasks = agent.tasks.iter().filter_map(move |(framework, id)| {
                let framework = snapshot.frameworks.get(framework)?;
                let task = framework.tasks.get(id).filter(|task| !task.state.is_terminal())?;
                let (executor, resources) =
                    (observe_core::task_rows::executor_of(task), &task.resources);
                Some(Item { framework, executor, task: id.as_str(), is_task: true, resources })
            });
            let executors = agent.executors.iter().filter_map(move |(framework, id)| {
                let framework = snapshot.frameworks.get(framework)?;
                let (task, resources) =
                    (task_of_executor(id), &framework.executor(&agent.id, id)?.resources);
                Some(Item { framework, executor: id.as_str(), task, is_task: false, resources })
            });
            tasks.chain(executors)
        })
    }

    /// One block for each app and each other framework on the agent, and those that would arrive.
    pub(super) fn blocks(&self, agent: &AgentRow) -> Vec<Block> {
        let (mut held, mut measured) = (BTreeMap::new(), BTreeSet::new());
        for item in self.items(agent) {
            let block =
                held.entry(item.holder()).or_insert_with_key(|it| self.block(agent, it.clone()));
            block.tasks += u64::from(item.is_task);
            block.allocated += of(self.resource, amount(item.resources));
            // The tasks of one executor share a container.
            let key = Key::container(
                item.framework.id.as_str(),
                &agent.id,
                item.executor,
                Some(item.task),
            );
            if measured.insert(key) {
                block.used = sum(block.used, self.used(key));
            }
        }
        let mut blocks: Vec<Block> = held.into_values().collect();
        let rest =
            of(self.resource, agent.allocated) - blocks.iter().map(|it| it.allocated).sum::<f64>();
        // Amounts have three decimals, so less than that is an error of rounding.
        if rest > 0.000_5 {
            blocks.push(Block { allocated: rest, ..self.block(agent, Holder::Hidden) });
        }
        blocks.extend(self.arrivals.get(&*agent.id).into_iter().flatten().cloned());
        blocks
    }

    fn block(&self, agent: &AgentRow, holder: Holder) -> Block {
        let is_leaving = self.leaving.contains(&*agent.id);
        let emphasis = match &holder {
            Holder::App { id } if is_leaving && self.stranded.contains(&**id) => Emphasis::Stranded,
            _ if self.finds(name(&holder)) => Emphasis::Found,
            _ if is_leaving => Emphasis::Leaves,
            _ => Emphasis::Plain,
        };
        Block { holder, tasks: 0, allocated: 0.0, used: None, emphasis }
    }
}

fn name(holder: &Holder) -> &str {
    match holder {
        Holder::App { id } => id,
        Holder::Framework { name, .. } => name,
        Holder::Several { .. } | Holder::Hidden => "",
    }
}

fn sum(a: Option<f64>, b: Option<f64>) -> Option<f64> {
    a.into_iter().chain(b).reduce(|a, b| a + b)
}

/// Orders the blocks, and merges those of one emphasis that are too small for a lane that ends at `span`.
pub(super) fn merged(mut blocks: Vec<Block>, span: f64) -> Vec<Block> {
    let is_small = |it: &Block| it.holder != Holder::Hidden && it.allocated <= span * MIN_SHARE;
    blocks.retain(|it| {
        it.allocated > 0.0 || matches!(it.emphasis, Emphasis::Stranded | Emphasis::Found)
    });
    blocks.sort_by(|a, b| {
        let order = (a.emphasis, is_small(a)).cmp(&(b.emphasis, is_small(b)));
        order.then(b.allocated.total_cmp(&a.allocated))
    });
    let runs = blocks.chunk_by(|a, b| a.emphasis == b.emphasis && is_small(a) && is_small(b));
    let merge = |run: &[Block]| match run {
        [only] => only.clone(),
        _ => Block {
            holder: Holder::Several {
                count: run.len(),
                names: run.iter().take(MAX_NAMES).map(|it| name(&it.holder).to_owned()).collect(),
            },
            tasks: run.iter().map(|it| it.tasks).sum(),
            allocated: run.iter().map(|it| it.allocated).sum(),
            used: run.iter().map(|it| it.used).fold(None, sum),
            emphasis: run[0].emphasis,
        },
    };
    runs.map(merge).collect()
}
