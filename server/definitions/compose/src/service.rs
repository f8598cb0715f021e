//! One service on its way to an app or a job. Each module reads the keys of one concern.

mod autoscale;
mod build;
mod deploy;
mod environment;
mod files;
mod health;
mod identity;
mod image;
mod lifetime;
mod local;
mod machine;
mod mounts;
mod network;
pub(crate) mod options;
mod ports;
mod traefik;
mod triggers;

use std::collections::BTreeSet;

use indexmap::IndexSet;
use serde_json::{Value, json};

pub use self::lifetime::Kind;
pub(crate) use self::local::lay_out;
pub(crate) use self::machine::settle_machines;

use crate::context::Context;
use crate::node::Node;
use crate::{Place, Problem, Published, Result, Wanted};

#[derive(Debug, Default)]
pub(crate) struct Service {
    /// The last part of its id.
    pub(crate) id: String,
    /// As the file has it.
    pub(crate) name: String,
    pub(crate) place: Place,
    pub(crate) kind: Kind,
    pub(crate) instances: u32,
    /// The members that an app and the task of a job both have, but for the lists below.
    pub(crate) task: Value,
    /// Those that only its own kind has, and the labels.
    pub(crate) own: Value,
    pub(crate) parameters: IndexSet<(&'static str, String)>,
    pub(crate) constraints: IndexSet<Vec<String>>,
    pub(crate) volumes: Vec<Value>,
    /// Its named volumes.
    pub(crate) mounts: Vec<Value>,
    /// The names of the group's secrets that it uses.
    pub(crate) secrets: BTreeSet<String>,
    /// Whether it has an address of its own on the cluster's network.
    pub(crate) is_attached: bool,
    pub(crate) dependencies: BTreeSet<String>,
    pub(crate) published: Vec<Published>,
    /// Whether an instance has something that its successor needs.
    pub(crate) stops_first: bool,
    /// Whether each instance has a lasting folder of its own.
    pub(crate) has_copies: bool,
    pub(crate) wanted: Wanted,
}

/// Reads one service.
struct Reader<'a, 'b> {
    cx: &'a mut Context<'b>,
    root: &'a Node,
    node: &'a Node,
    service: Service,
}

impl Service {
    /// `is_awaited` says whether another service waits for its end.
    pub(crate) fn read(
        (name, node): (&str, &Node),
        is_awaited: bool,
        root: &Node,
        cx: &mut Context<'_>,
    ) -> Result<Self> {
        let service = Self {
            id: id_of(name),
            name: name.to_owned(),
            place: node.place.clone(),
            ..Self::default()
        };
        if service.id.is_empty() {
            return Err(node.place.has(Problem::NoName));
        }
        let mut reader = Reader { cx, root, node, service };
        reader.program()?;
        reader.lifetime(is_awaited)?;
        reader.options()?;
        reader.environment()?;
        reader.mounts()?;
        reader.configs()?;
        reader.secrets()?;
        reader.image_volumes()?;
        reader.network(name)?;
        reader.identity(name)?;
        reader.resources()?;
        reader.placement()?;
        if reader.service.kind == Kind::App {
            reader.ports()?;
            reader.health()?;
            reader.upgrades()?;
            reader.hint_at_domains()?;
        }
        Ok(reader.service)
    }
}

impl Reader<'_, '_> {
    fn program(&mut self) -> Result<()> {
        let node = self.node;
        let mut docker = self.image()?;
        if node.read("privileged", Node::switch)? == Some(true) {
            docker["privileged"] = true.into();
        }
        self.service.task["container"] = json!({"type": "DOCKER", "docker": docker});
        let (entrypoint, command) =
            (node.read("entrypoint", Node::words)?, node.read("command", Node::words)?);
        for line in [node.at("entrypoint")?, node.at("command")?].into_iter().flatten() {
            line.shell_sign()
                .into_iter()
                .for_each(|it| self.cx.warn(line, Problem::EndsAtSign(it)));
        }
        // The engine's option takes one word, and an empty entry point leaves it to the command.
        let mut words = entrypoint
            .iter()
            .flatten()
            .skip_while(|it| it.is_empty())
            .chain(command.iter().flatten());
        if entrypoint.is_some() {
            self.parameter("entrypoint", words.next().map_or("", |it| it));
        }
        let count = entrypoint.as_ref().map(|it| it.iter().skip_while(|it| it.is_empty()).count());
        if let Some(count) = count.filter(|it| *it != 1) {
            self.service.task["service"]["entrypointWords"] = count.into();
        }
        if let arguments @ [_, ..] = &Vec::from_iter(words)[..] {
            self.service.task["args"] = json!(arguments);
        }
        self.service.task["taskKillGracePeriodSeconds"] =
            node.read("stop_grace_period", Node::seconds)?.unwrap_or(10).into();
        Ok(())
    }

    fn parameter(&mut self, key: &'static str, value: impl Into<String>) {
        self.service.parameters.insert((key, value.into()));
    }
}

/// A name as a part of an id.
pub(crate) fn slug(name: &str) -> String {
    name.to_ascii_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-")
        .trim_matches('-')
        .to_owned()
}

/// The last part of the id of a service. Marathon's paths keep some words from ending an id.
pub fn id_of(service: &str) -> String {
    let id = slug(service);
    if matches!(&*id, "restart" | "tasks" | "versions") { id + "-service" } else { id }
}
