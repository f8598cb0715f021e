//! Carries out the requests of clients, which name what they have uploaded, and remove what they have pushed.

use model::AgentId;
use model::content::calls::Summary;
use model::content::messages::Order;
use model::content::{Digest, ImageName};

use super::agents::Priority;
use super::placement::COPIES;
use super::{Content, Needs};
use crate::item::MAX_NAMES;
use crate::{Change, Context, Item, Kind, Name, Refusal};

impl Content {
    /// Carries out a client's request.
    ///
    /// # Errors
    /// If it is refused; nothing has changed then.
    pub fn change(
        &mut self,
        cx: &mut Context,
        change: Change,
        needs: &dyn Needs,
    ) -> Result<(), Refusal> {
        match change {
            Change::Wake => self.wake(cx),
            Change::Claim { root, name, upload } => self.claim(cx, root, name, upload)?,
            Change::Remove { root, name } => self.remove(cx, root, name, needs)?,
        }
        Ok(())
    }

    fn claim(
        &mut self,
        cx: &mut Context,
        root: Digest,
        name: Name,
        upload: Option<(AgentId, Summary)>,
    ) -> Result<(), Refusal> {
        let (receiver, summary) = upload.unzip();
        let known = self.snapshot.items.get(&root).map(|item| Item::clone(item));
        let mut item = match summary {
            Some(Summary { bytes, image }) => {
                let kind = image.map_or(Kind::Tree, Kind::Image);
                Item { bytes, kind, ..known.unwrap_or(Item::new(bytes, Kind::Unknown, cx.wall)) }
            }
            None => known.ok_or(Refusal::Unknown(root))?,
        };
        let is_image = ImageName::of(&name.text).is_some();
        if item.kind.contradicts(is_image) {
            return Err(Refusal::wrong_kind(&name.text, is_image));
        }
        if name.is_pushed && item.tags().filter(|tag| tag.text != name.text).count() >= MAX_NAMES {
            return Err(Refusal::TooManyNames);
        }
        let previously_tagged = self.snapshot.tagged(&name.text).filter(|other| *other != root);
        item.unneeded_since = item.unneeded_since.filter(|_| !name.is_pushed).map(|_| cx.wall);
        item.add_name(Name { at: cx.wall, ..name.clone() });
        self.wake(cx);
        self.retention.reset(&root);
        item.saved = item.saved.or(self.offsite.cancel_deletion(cx, root));
        // In this order, a failover in between cannot leave the tag without an image.
        self.store(cx, root, item);
        if let Some(other) = previously_tagged {
            self.update(cx, other, |item| item.lose_tag(&name.text));
        }
        // The client may have freed disk space before trying again.
        self.replication.clear_failures(&root);
        if let Some(agent) = receiver {
            self.hold_upload(cx, &agent, root);
        }
        Ok(())
    }

    /// Makes the agent that has received an upload a holder, since it has all the data already.
    fn hold_upload(&mut self, cx: &mut Context, agent: &AgentId, root: Digest) {
        let is_holder = self.snapshot.sources(&root).any(|(id, _)| id == agent)
            || self.agents.fetching(&root).any(|id| id == agent);
        let copies =
            self.snapshot.sources(&root).filter(|(_, source)| !source.is_deactivated).count();
        if !is_holder && copies < COPIES && self.snapshot.agents.contains_key(agent) {
            if self.agents.releasing(&root).any(|id| id == agent) {
                // An open inventory may have been taken before that release.
                self.survey(cx, agent);
            }
            let order = Order::Hold(root, self.addresses_of(&root));
            self.order_copy(agent, root, Priority::Claim, order);
        }
    }

    fn remove(
        &mut self,
        cx: &mut Context,
        root: Digest,
        name: String,
        needs: &dyn Needs,
    ) -> Result<(), Refusal> {
        if self.snapshot.tagged(&name) != Some(root) {
            return Err(Refusal::NotPushed(name));
        }
        self.update(cx, root, |item| item.names.retain(|other| other.text != name));
        let is_nameless = self.snapshot.items.get(&root).is_some_and(|item| item.names.is_empty());
        if is_nameless && self.may_sweep(needs) && !needs.roots().contains(&root) {
            self.sweep(cx, root);
        }
        Ok(())
    }
}
