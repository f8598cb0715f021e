//! `post_start` and `pre_stop`.

use model::hooks::{Hook, Hooks};
use serde_json::json;
use wire::marathon::additions::SERVICE;

use crate::node::Node;
use crate::service::Reader;
use crate::{Problem, Result};

impl Reader<'_, '_> {
    pub(super) fn hooks(&mut self) -> Result<()> {
        let node = self.node;
        let mut list = |key| node.list(key)?.iter().map(|it| self.hook(it)).collect::<Result<_>>();
        let hooks = Hooks { post_start: list("post_start")?, pre_stop: list("pre_stop")? };
        if hooks != Hooks::default() {
            self.service.task[SERVICE]["hooks"] = json!(hooks);
        }
        Ok(())
    }

    fn hook(&mut self, item: &Node) -> Result<Hook> {
        let command = item.detail("command")?.map(Node::words).transpose()?;
        let command = command.filter(|it| !it.is_empty());
        let text =
            |key| Ok(item.read(key, Node::text)?.filter(|it| !it.is_empty()).map(Into::into));
        let mut hook = Hook {
            command: command.ok_or_else(|| item.expected("- command: ./warm-up.sh"))?,
            user: text("user")?,
            working_dir: text("working_dir")?,
            ..Hook::default()
        };
        for (name, node) in item.members_at("environment")? {
            let value = match node.is_null() {
                true => self.cx.variable(name).cloned(),
                false => Some(node.text()?.to_owned()),
            };
            if node.is_secret || (node.is_null() && self.cx.is_typed_password(name)) {
                self.cx.warn(node, Problem::NotSecret(name.to_owned()));
            }
            self.cx.spend(value.as_ref().map_or(0, String::len), &node.place)?;
            hook.env.extend(value.map(|it| (name.to_owned(), it)));
        }
        // A hook has the privileges of its container, so that the rules for those hold for it too.
        if let Some(privileged) = item.at("privileged")?
            && privileged.switch()?
            && self.node.read("privileged", Node::switch)? != Some(true)
        {
            self.cx.warn(privileged, Problem::OtherWay(crate::Way::Privileges));
        }
        Ok(hook)
    }
}
