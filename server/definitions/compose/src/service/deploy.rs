//! What a service reserves, where it runs, and how it is upgraded.

use model::content::Digest;
use run_spec::is_data_folder;
use run_spec::service::StartsFirst;
use serde_json::{Value, json};
use wire::projects::IMAGE_VOLUMES_LABEL;

use super::Reader;
use crate::node::Node;
use crate::{Problem, Result, Way};

/// What is reserved for a service that says nothing. It may use more.
const CPUS: f64 = 0.1;
const MEBIBYTES: u32 = 128;

impl Reader<'_, '_> {
    pub(super) fn resources(&mut self) -> Result<()> {
        let node = self.node;
        let cpus = |it: &Node| Ok(Some(it.cpus()?).filter(|it| *it > 0.0));
        let memory = |it: &Node| Ok(Some(it.mebibytes()?).filter(|it| *it > 0));
        let most_cpus = node.either(["cpus", "deploy.resources.limits.cpus"], cpus)?;
        let most_memory = node.either(["mem_limit", "deploy.resources.limits.memory"], memory)?;
        let least_memory =
            node.either(["mem_reservation", "deploy.resources.reservations.memory"], memory)?;
        node.either(["pids_limit", "deploy.resources.limits.pids"], |it| {
            Ok(Some(it.text()?.to_owned()))
        })?;
        let least_cpus = node.at("deploy.resources.reservations.cpus")?.map_or(Ok(None), cpus)?;
        let reserved = least_cpus.unwrap_or(most_cpus.map_or(CPUS, |it| it.min(CPUS)));
        if least_cpus.is_none() {
            self.relate_cpu_target(most_cpus, reserved)?;
        }
        let task = &mut self.service.task;
        task["cpus"] = reserved.into();
        // A limit is often far above what the service uses, or what any machine has.
        task["mem"] =
            least_memory.unwrap_or(most_memory.map_or(MEBIBYTES, |it| it.min(MEBIBYTES))).into();
        for (name, limit) in [("cpus", most_cpus), ("mem", most_memory.map(f64::from))] {
            task["resourceLimits"][name] = limit.map_or("unlimited".into(), Into::into);
        }
        for device in node.list("deploy.resources.reservations.devices")? {
            self.device(device)?;
        }
        Ok(())
    }

    /// Marathon reserves GPUs only for containers of type MESOS, so the engine is asked for them.
    fn device(&mut self, device: &Node) -> Result<()> {
        let is_gpu = device.list("capabilities")?.iter().any(|it| it.text() == Ok("gpu"));
        if !is_gpu || device.read("driver", Node::text)?.is_some_and(|it| it != "nvidia") {
            self.cx.skip(device, Problem::OtherWay(Way::Devices));
            return Ok(());
        }
        match device.read("device_ids", Node::words)? {
            Some(ids) => self.parameter("gpus", format!("\"device={}\"", ids.join(","))),
            None => self.parameter("gpus", device.read("count", Node::text)?.unwrap_or("all")),
        }
        self.cx.warn(device, Problem::NotReserved);
        Ok(())
    }

    pub(super) fn placement(&mut self) -> Result<()> {
        let constraints = &mut self.service.constraints;
        for item in self.node.list("x-ekiden.constraints")? {
            let parts = item
                .text()
                .map(|it| it.splitn(3, ':').map(str::to_owned).collect())
                .or_else(|_| item.words())?;
            if parts.len() < 2 {
                return Err(item.expected("[\"rack:LIKE:a.*\", \"hostname:UNIQUE\"]"));
            }
            constraints.insert(parts);
        }
        for item in self.node.list("deploy.placement.constraints")? {
            match of_swarm(item.text()?) {
                Some(parts) => drop(constraints.insert(parts)),
                None => self.cx.warn(item, Problem::OptionIgnored(item.text()?.to_owned())),
            }
        }
        if let Some(most) = self.node.read("deploy.placement.max_replicas_per_node", Node::count)? {
            constraints.insert(vec!["hostname".to_owned(), "MAX_PER".to_owned(), most.to_string()]);
        }
        for (name, value) in self.node.members_at("deploy.labels")? {
            self.service.own["labels"][name] = value.text()?.into();
        }
        Ok(())
    }

    pub(super) fn upgrades(&mut self) -> Result<()> {
        let service = &mut self.service;
        let order = self.node.read("deploy.update_config.order", |it| {
            it.parsed("start-first | stop-first", |text| {
                matches!(text, "start-first" | "stop-first").then_some(text == "stop-first")
            })
        })?;
        // With one instance on each agent, there may be no place for a further one.
        let is_spread =
            service.constraints.iter().any(|it| matches!(&*it[1], "UNIQUE" | "MAX_PER"));
        // Two servers on one folder destroy a database, and an image that declares a VOLUME may be one.
        let has_database = |mount: &Value| {
            let (path, task) = (mount["containerPath"].as_str().unwrap_or_default(), &service.task);
            let image = task["container"]["docker"]["image"].as_str().unwrap_or_default();
            mount["mode"] != "RO" && is_data_folder(path, image, task["env"]["PGDATA"].as_str())
        };
        let is_exclusive = !service.task["service"]["database"].is_null()
            || service.mounts.iter().any(has_database)
            || !service.own["labels"][IMAGE_VOLUMES_LABEL].is_null();
        let is_global = service.own.get("onEveryAgent").is_some();
        let has_own =
            service.has_copies || service.volumes.iter().any(|it| it.get("external").is_some());
        let may_share = !service.mounts.is_empty() && !(is_exclusive || has_own || is_global);
        let has_tree =
            |it: &Value| it["hostPath"].as_str().is_some_and(|it| Digest::split(it).1.is_some());
        let starts_first = match order {
            _ if !may_share => None,
            Some(stops_first) => (!stops_first).then_some(StartsFirst::Always),
            None if service.stops_first || is_spread => None,
            // Only of a folder of the project can an agent tell that it has no writes.
            None => service.mounts.iter().all(has_tree).then_some(StartsFirst::WhileUnwritten),
        };
        if let Some(when) = starts_first {
            service.task["service"]["startsFirst"] = json!(when);
        }
        let has_data = !service.mounts.is_empty() || service.has_copies;
        let has_no_choice = (has_data && !may_share) || is_global;
        if let Some(order) = self
            .node
            .at("deploy.update_config.order")?
            .filter(|_| has_no_choice && order == Some(false))
        {
            self.cx.warn(order, Problem::NoEffect);
        }
        if is_global {
            return Ok(());
        }
        // Beside `startsFirst`, this holds for drains, and where the old and the new instance cannot run together.
        if has_data || order.unwrap_or(service.stops_first || is_spread) {
            // Half of one instance is rounded up, unless it has volumes.
            let share = if !service.mounts.is_empty() || service.instances > 1 { 0.5 } else { 0.0 };
            service.own["upgradeStrategy"] =
                json!({"minimumHealthCapacity": share, "maximumOverCapacity": 0});
        }
        Ok(())
    }
}

/// Reads `node.hostname == a` or `node.labels.rack != b`.
fn of_swarm(text: &str) -> Option<Vec<String>> {
    let (field, value) = text.split_once("==").or(text.split_once("!="))?;
    let field = field.trim().strip_prefix("node.")?;
    let field = field.strip_prefix("labels.").or((field == "hostname").then_some(field))?;
    let operator = if text.contains("==") { "LIKE" } else { "UNLIKE" };
    Some(vec![field.to_owned(), operator.to_owned(), value.trim().replace('.', "\\.")])
}
