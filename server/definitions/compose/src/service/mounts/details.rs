//! The options of an item of `volumes` beyond `ro`: `subpath`, `nocopy`, those of a bind, and those of a tmpfs.

use model::mounting::{MountOptions, Propagation, Relabel, Subpath};
use serde_json::json;
use wire::marathon::additions::SERVICE;

use super::Item;
use crate::node::Node;
use crate::paths::joined;
use crate::service::Reader;
use crate::{Problem, Result};

/// Only Docker Desktop has ever looked at these.
const OF_DESKTOPS: [&str; 3] = ["cached", "consistent", "delegated"];

impl Reader<'_, '_> {
    /// Reads the options of a volume or a bind, before it is mounted.
    pub(super) fn mount_options(&mut self, item: &Item<'_>) -> Result<MountOptions> {
        let (node, mut options) = (item.node, MountOptions::default());
        let mut words =
            Vec::from_iter(item.words.split(',').filter(|it| !matches!(*it, "ro" | "rw")));
        let (is_volume, relative) = (item.kind == "volume", item.relative(self.cx));
        node.detail("consistency")?;
        if is_volume {
            options.subpath = node.detail("volume.subpath")?.map(subpath).transpose()?.flatten();
            options.no_copy = node.detail("volume.nocopy")?.map_or(Ok(false), Node::switch)?;
        } else {
            for key in ["bind.propagation", "bind.selinux"] {
                words.extend(node.detail(key)?.map(Node::text).transpose()?);
            }
            let creates = node.detail("bind.create_host_path")?.map_or(Ok(true), Node::switch)?;
            options.must_exist = !creates && relative.is_none();
            if !creates
                && relative.is_some()
                && !self.cx.tree(item.source, None, &node.place)?.exists
            {
                return Err(node.place.has(Problem::MissingFile(item.source.to_owned())));
            }
        }
        let is_of_machine = !is_volume && relative.is_none();
        for word in words {
            match (word, Propagation::parse(word)) {
                ("nocopy", _) if is_volume => options.no_copy = true,
                ("Z", _) if is_of_machine => options.relabel = Some(Relabel::Private),
                // Successors and replicas mount the same files.
                ("z" | "Z", _) => options.relabel = Some(Relabel::Shared),
                (_, Some(Propagation::Rprivate)) => {}
                (_, Some(propagation)) if is_of_machine => options.propagation = Some(propagation),
                _ if OF_DESKTOPS.contains(&word) => {}
                _ => self.cx.warn(node, Problem::OptionIgnored(word.to_owned())),
            }
        }
        Ok(options)
    }

    /// A small file may have become a config file, which needs no options: it is the container's own.
    pub(super) fn note_options(&mut self, target: &str, options: &MountOptions) {
        let mut all = self.service.volumes.iter().chain(&self.service.mounts);
        if *options != MountOptions::default() && all.any(|it| it["containerPath"] == target) {
            self.service.task[SERVICE]["mounts"][target] = json!(options);
        }
    }

    pub(super) fn tmpfs(&mut self, item: &Item<'_>) -> Result<()> {
        let node = item.node;
        let mut text = format!("{}:{}", item.target, if item.is_writable { "rw" } else { "ro" });
        if let Some(size) = node.at("tmpfs.size")? {
            text += &match size.text()?.parse::<u64>() {
                Ok(bytes) => format!(",size={bytes}"),
                Err(_) => format!(",size={}m", size.mebibytes()?),
            };
        }
        if let Some(mode) = node.at("tmpfs.mode")? {
            text += &format!(",mode={:o}", mode.mode_up_to(0o7777)?);
        }
        self.parameter("tmpfs", text);
        Ok(())
    }
}

/// `None` for the whole volume.
fn subpath(node: &Node) -> Result<Option<Subpath>> {
    node.parsed("a/folder/within/the/volume", |text| match joined("", text) {
        whole if whole.is_empty() => Some(None),
        part => Subpath::try_from(part).ok().map(Some),
    })
}
