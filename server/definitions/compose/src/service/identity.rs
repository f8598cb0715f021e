//! What the instances of a service are called, and Compose's labels.

use model::standing::is_container_name;
use run_spec::service::Identity;
use serde_json::json;
use wire::marathon::additions::SERVICE;

use super::Reader;
use crate::project_name::{self, MAX_NAME};
use crate::{Problem, Result};

impl Reader<'_, '_> {
    pub(super) fn identity(&mut self, name: &str) -> Result<()> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
        let plain = name.chars().map(|c| if is_plain(c) { c } else { '-' });
        let (project, service) = (self.project(), String::from_iter(plain.take(MAX_NAME)));
        let mut identity =
            json!({"name": format!("{project}-{service}"), "project": project, "service": service});
        if let Some(node) = self.node.at("hostname")?.filter(|it| it.text() != Ok("")) {
            let name =
                node.parsed("my-name", |it| Identity::is_hostname(it).then(|| it.to_owned()))?;
            identity["hostname"] = name.into();
            self.service.parameters.retain(|(key, _)| *key != "hostname");
        }
        if let Some(node) = self.node.at("container_name")?.filter(|it| it.text() != Ok("")) {
            match node.text()? {
                name if is_container_name(name) => identity["containerName"] = name.into(),
                // It still is a name on the network.
                name => self.cx.warn(node, Problem::OptionIgnored(name.to_owned())),
            }
        }
        self.service.task[SERVICE]["identity"] = identity;
        Ok(())
    }

    /// The name as Compose writes it. Several spellings lead to one group, so that of the first deploy stays.
    fn project(&self) -> String {
        project_name::deployed(self.cx).map_or_else(|| project_name::written(self.cx), Into::into)
    }
}
