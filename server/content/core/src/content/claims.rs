//! What clients do: they name what they have uploaded, and remove what they have pushed.

use model::AgentId;
use model::content::calls::Summary;
use model::content::messages::Order;
use model::content::{Digest, ImageName};

use super::jobs::Urgency;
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
        let (taker, summary) = upload.unzip();
        let known = self.state.items.get(&root).map(|it| Item::clone(it));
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
        if name.is_pushed && item.tags().filter(|it| it.text != name.text).count() >= MAX_NAMES {
            return Err(Refusal::TooManyNames);
        }
        let former = self.state.tagged(&name.text).filter(|it| *it != root);
        item.unneeded_since = item.unneeded_since.filter(|_| !name.is_pushed).map(|_| cx.wall);
        item.add_name(Name { at: cx.wall, ..name.clone() });
        self.wake(cx);
        self.idle_since.remove(&root);
        item.saved = item.saved.or(self.offsite_again(cx, root));
        // In this order, a failover in between cannot leave the tag without an image.
        self.store(cx, root, item);
        former.into_iter().for_each(|it| self.update(cx, it, |it| it.lose_tag(&name.text)));
        // Somebody may have made room.
        self.failures.remove(&root);
        taker.into_iter().for_each(|it| self.hold_upload(cx, &it, root));
        Ok(())
    }

    /// The agent that has taken an upload has all of it already.
    fn hold_upload(&mut self, cx: &mut Context, agent: &AgentId, root: Digest) {
        let is_there = self.state.sources(&root).any(|(id, _)| id == agent)
            || self.jobs.getting(&root).any(|it| it == agent);
        let copies = self.state.sources(&root).filter(|(_, it)| !it.is_deactivated).count();
        if !is_there && copies < 2 && self.state.agents.contains_key(agent) {
            if self.jobs.releasing(&root).any(|it| it == agent) {
                // An open survey may be from before that release.
                self.survey(cx, agent);
            }
            self.order_copy(
                agent,
                root,
                Urgency::Claim,
                Order::Hold(root, self.addresses_of(&root)),
            );
        }
    }

    fn remove(
        &mut self,
        cx: &mut Context,
        root: Digest,
        name: String,
        needs: &dyn Needs,
    ) -> Result<(), Refusal> {
        if self.state.tagged(&name) != Some(root) {
            return Err(Refusal::NotPushed(name));
        }
        self.update(cx, root, |it| it.names.retain(|it| it.text != name));
        let is_nameless = self.state.items.get(&root).is_some_and(|it| it.names.is_empty());
        if is_nameless && self.may_sweep(needs) && !needs.roots().contains(&root) {
            self.sweep(cx, root);
        }
        Ok(())
    }
}
