//! `depends_on.restart`: a service restarts when a deploy replaces that dependency.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use wire::marathon::additions::{CONFIG_FILES, SERVICE};

use crate::node::Node;
use crate::service::id_of;
use crate::units::fnv;
use crate::{Kind, Member, Result, task_of};

/// A change of these replaces a container under Docker. The number of instances is not among them.
const REPLACING: [&str; 6] =
    ["args", CONFIG_FILES, "container", "env", "healthChecks", "resourceLimits"];

/// For each service, those that it restarts with; all by the last parts of their ids.
pub(crate) struct Restarts(BTreeMap<String, Vec<String>>);

impl Restarts {
    pub(crate) fn read(nodes: &[(&str, &Node)]) -> Result<Self> {
        let mut found = BTreeMap::<_, Vec<_>>::new();
        for (name, node) in nodes {
            for (other, link) in node.members_at("depends_on")? {
                if link.read("restart", Node::switch)? == Some(true) {
                    found.entry(id_of(name)).or_default().push(id_of(other));
                }
            }
        }
        Ok(Self(found))
    }

    /// Puts a fingerprint of each such dependency into the definition, which then changes along with it.
    pub(crate) fn mark(&self, members: &mut [Member]) {
        if self.0.is_empty() {
            return;
        }
        let name = |it: &Member| it.id.name().unwrap_or_default().to_owned();
        let prints =
            BTreeMap::from_iter(members.iter().map(|it| (name(it), print(&it.definition))));
        for member in members.iter_mut().filter(|it| it.kind != Kind::Scheduled) {
            let others = self.0.get(&name(member)).into_iter().flatten();
            let definition = &mut member.definition;
            let task = if member.kind.is_job() { &mut definition["task"] } else { definition };
            for (other, print) in others.filter_map(|it| prints.get_key_value(it)) {
                task[SERVICE]["restartsWith"][other] = print.as_str().into();
            }
        }
    }
}

fn print(definition: &Value) -> String {
    let mut parts = json!(REPLACING.map(|it| &task_of(definition)[it]));
    parts.sort_all_objects();
    format!("{:016x}", fnv(&parts.to_string()))
}
