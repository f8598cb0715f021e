//! The keys that are options of `docker run` under another name, or that go to the engine much like those.

mod devices;
mod hooks;

use std::collections::BTreeMap;

use serde_json::json;

use super::Reader;
use crate::node::Node;
use crate::{Form, Mount, Problem, Result, dotenv};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shape {
    One,
    Switch,
    List,
    /// A map, or a list of `name=value`.
    Pairs,
}

/// Each key with its option.
pub(crate) const OPTIONS: [(&str, &str, Shape); 49] = [
    ("annotations", "annotation", Shape::Pairs),
    ("blkio_config.weight", "blkio-weight", Shape::One),
    ("cap_add", "cap-add", Shape::List),
    ("cap_drop", "cap-drop", Shape::List),
    ("cgroup", "cgroupns", Shape::One),
    ("cgroup_parent", "cgroup-parent", Shape::One),
    ("cpu_period", "cpu-period", Shape::One),
    ("cpu_quota", "cpu-quota", Shape::One),
    ("cpu_shares", "cpu-shares", Shape::One),
    ("cpuset", "cpuset-cpus", Shape::One),
    ("deploy.resources.limits.pids", "pids-limit", Shape::One),
    ("device_cgroup_rules", "device-cgroup-rule", Shape::List),
    ("devices", "device", Shape::List),
    ("dns", "dns", Shape::List),
    ("dns_opt", "dns-option", Shape::List),
    ("dns_search", "dns-search", Shape::List),
    ("domainname", "domainname", Shape::One),
    ("expose", "expose", Shape::List),
    ("gpus", "gpus", Shape::List),
    ("group_add", "group-add", Shape::List),
    ("hostname", "hostname", Shape::One),
    ("init", "init", Shape::Switch),
    ("ipc", "ipc", Shape::One),
    ("labels", "label", Shape::Pairs),
    ("logging.driver", "log-driver", Shape::One),
    ("logging.options", "log-opt", Shape::Pairs),
    ("mac_address", "mac-address", Shape::One),
    ("mem_swappiness", "memory-swappiness", Shape::One),
    ("memswap_limit", "memory-swap", Shape::One),
    ("oom_kill_disable", "oom-kill-disable", Shape::Switch),
    ("oom_score_adj", "oom-score-adj", Shape::One),
    ("pid", "pid", Shape::One),
    ("pids_limit", "pids-limit", Shape::One),
    ("platform", "platform", Shape::One),
    ("read_only", "read-only", Shape::Switch),
    ("runtime", "runtime", Shape::One),
    ("security_opt", "security-opt", Shape::List),
    ("shm_size", "shm-size", Shape::One),
    ("stdin_open", "interactive", Shape::Switch),
    ("stop_signal", "stop-signal", Shape::One),
    ("storage_opt", "storage-opt", Shape::Pairs),
    ("sysctls", "sysctl", Shape::Pairs),
    ("tmpfs", "tmpfs", Shape::List),
    ("tty", "tty", Shape::Switch),
    ("ulimits", "ulimit", Shape::Pairs),
    ("user", "user", Shape::One),
    ("userns_mode", "userns", Shape::One),
    ("uts", "uts", Shape::One),
    ("working_dir", "workdir", Shape::One),
];

/// What a seccomp profile is called in the sandbox.
const PROFILE: &str = "seccomp.json";

impl Reader<'_, '_> {
    pub(super) fn options(&mut self) -> Result<()> {
        self.rarer_options()?;
        for (key, option, shape) in OPTIONS {
            let Some(node) = self.node.at(key)? else { continue };
            let values = match shape {
                Shape::One if matches!(key, "ipc" | "pid") && node.text()?.contains(':') => {
                    self.share(key, node)?;
                    continue;
                }
                Shape::One => vec![node.text()?.to_owned()],
                Shape::Switch => Vec::from_iter(node.switch()?.then(|| "true".to_owned())),
                Shape::Pairs if node.is_map() => pairs(node)?,
                Shape::List | Shape::Pairs => node
                    .items()
                    .iter()
                    .map(|it| devices::short_form(key, it))
                    .collect::<Result<_>>()?,
            };
            values
                .into_iter()
                .filter(|it| !it.is_empty())
                .try_for_each(|it| self.option(option, it, node))?;
        }
        Ok(())
    }

    /// Compose reads a seccomp profile from the user's disk, so the agent has to get it from the store.
    fn option(&mut self, option: &'static str, mut value: String, node: &Node) -> Result<()> {
        if option == "security-opt"
            && let Some(path) = seccomp_file(&value)
        {
            let tree = self.cx.tree(path, None, &node.place)?;
            if !tree.is_file {
                return Err(node.place.has(Problem::MissingFile(path.to_owned())));
            }
            let file = Mount { form: Form::Files, name: PROFILE, tree: Some(tree.digest) };
            self.service.task["fetch"] = json!([{"uri": file.host_path()}]);
            value = format!("seccomp={PROFILE}");
        }
        self.parameter(option, value);
        Ok(())
    }

    fn rarer_options(&mut self) -> Result<()> {
        let node = self.node;
        // `docker compose up --detach` has no use for these either.
        for key in ["attach", "develop"] {
            node.member(key)?.into_iter().for_each(Node::pass_over);
        }
        for (key, option) in
            [("cpu_rt_period", "cpu-rt-period"), ("cpu_rt_runtime", "cpu-rt-runtime")]
        {
            node.read(key, Node::microseconds)?
                .into_iter()
                .for_each(|it| self.parameter(option, it.to_string()));
        }
        let mut labels = BTreeMap::new();
        for file in node.list("label_file")? {
            dotenv::read(file.text()?, false, &file.place, &mut labels, self.cx)?;
        }
        let own = node.at("labels")?;
        for (name, value) in labels.into_iter().filter(|it| own.is_none_or(|own| !own.has(&it.0))) {
            self.parameter("label", format!("{name}={value}"));
        }
        self.device_rates()?;
        self.hooks()
    }
}

/// The user's file that an item of `security_opt` names. An absolute path is one of the agent, as for mounts.
fn seccomp_file(option: &str) -> Option<&str> {
    let path = option.strip_prefix("seccomp")?.strip_prefix(['=', ':'])?;
    (!matches!(path, "unconfined" | "builtin") && !path.starts_with('/')).then_some(path)
}

/// Sorted, so that their order in the file restarts nothing.
pub(super) fn pairs(map: &Node) -> Result<Vec<String>> {
    let pair = |(name, node): (&str, &Node)| {
        Ok(match node.detail("soft")?.zip(node.detail("hard")?) {
            Some((soft, hard)) => format!("{name}={}:{}", soft.text()?, hard.text()?),
            None => format!("{name}={}", node.text()?),
        })
    };
    let mut all = map.members()?.into_iter().map(pair).collect::<Result<Vec<_>>>()?;
    all.sort();
    Ok(all)
}
