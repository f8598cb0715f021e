//! Brings the user's images and files into the cluster's content store.
//!
//! **Invariant:** everything is read, built and pushed before the first upload, and uploaded before anything else changes.

mod changes;
mod choice;
pub(crate) mod commands;
mod docker;
mod folders;
mod image_volumes;
mod images;
mod names;
mod policies;
mod saved;
mod trees;
mod upload;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anyhow::{Result, bail};
use compose::{Form, Mount, task_of};
use model::PathId;
use model::content::{Digest, ImageName};
use serde_json::Value;
use wire::content::{Claim, FolderPolicy, Item, Listing, PATH};

pub(super) use self::choice::Wish;
pub(super) use self::names::{own_tag, pushed};
pub(super) use self::trees::Trees;
use self::upload::Load;
use super::Api;
use super::definition::Definition;

/// What one deploy brings along, and what the cluster has of that.
pub(super) struct Release<'a> {
    api: &'a Api,
    trees: &'a Trees,
    pub(super) listing: Listing,
    /// The present definitions of the apps and jobs that it may concern.
    pub(super) deployed: BTreeMap<PathId, Value>,
    /// The policies that the file has, by the names of their folders. A flag goes before them.
    pub(super) declared: BTreeMap<String, FolderPolicy>,
    /// Whether the output of builds is shown.
    pub(super) is_verbose: bool,
    /// The images from the user's engine, by their roots.
    images: BTreeMap<Digest, (docker::Image, Load)>,
}

impl<'a> Release<'a> {
    pub(super) fn new(api: &'a Api, trees: &'a Trees, listing: Listing) -> Self {
        let (deployed, declared, images) = Default::default();
        Self { api, trees, listing, deployed, declared, is_verbose: false, images }
    }

    /// Refuses a definition that needs a store which takes nothing.
    pub(super) fn check(&self, definition: &Definition) -> Result<()> {
        let mut claims = self.claims(definition).into_iter();
        claims.find(|it| self.item(it.0).is_none()).map_or(Ok(()), |it| self.need_store(&it.1.name))
    }

    pub(super) async fn upload(&self, definition: &Definition) -> Result<()> {
        if self.listing.unavailable.is_some() {
            return self.check(definition);
        }
        for (root, claim, load) in self.claims(definition) {
            Box::pin(upload::send(&self.api.client, root, &claim, load)).await?;
        }
        Ok(())
    }

    fn need_store(&self, name: &str) -> Result<()> {
        match &self.listing.unavailable {
            Some(reason) => bail!("{name} needs the cluster's store: {reason}"),
            None => Ok(()),
        }
    }

    fn item(&self, root: Digest) -> Option<&Item> {
        let root = root.to_string();
        self.listing.items.iter().find(|it| it.digest == root)
    }

    /// One for each group and each root that comes from this machine.
    fn claims(&self, definition: &Definition) -> Vec<(Digest, Claim, Load)> {
        let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
        for (id, json) in definition.runnables() {
            let claim = |name| Claim { group: home(id).to_string(), name, ..Claim::default() };
            for (mount, root) in trees_in(json) {
                if let Some(tree) = self.trees.get(root)
                    && seen.insert((home(id), root))
                {
                    all.push((root, claim(mount.name.to_owned()), Load::Tree(tree)));
                }
            }
            let name = task_of(json)["container"]["docker"]["image"].as_str();
            if let Some(Ok(name)) = name.and_then(ImageName::of)
                && let Some((root, (image, load))) =
                    name.digest.and_then(|it| self.images.get_key_value(&it))
                && name.path == *id
            {
                let claim = claim(ImageName { digest: None, ..name }.to_string());
                all.push((*root, image.claim(claim), load.clone()));
            }
        }
        all
    }

    /// The root of an image of the user's engine. Unless `group` has it already, this reads all of it.
    async fn pack(&mut self, image: &docker::Image, group: &PathId) -> Result<Digest> {
        if let Some((root, _)) = self.images.iter().find(|(_, it)| it.0.id == image.id) {
            return Ok(*root);
        }
        let (root, load) = match names::known(&self.listing, &image.id, group) {
            Some(root) => (root, Load::Unsaved(image.id.clone())),
            None => {
                let (root, parcel) = Box::pin(saved::read(&image.id)).await?;
                (root, Load::Parcel(Arc::new(parcel)))
            }
        };
        self.images.insert(root, (image.clone(), load));
        Ok(root)
    }
}

/// What the store has. A cluster without one has nothing, and says why.
pub(super) async fn listing(api: &Api) -> Result<Listing> {
    api.get(PATH).await
}

/// The group that claims what an app or a job needs.
fn home(id: &PathId) -> PathId {
    id.parent().filter(|it| !it.is_root()).unwrap_or_else(|| id.clone())
}

/// The trees that an app, a pod or a job mounts or fetches.
fn trees_in(definition: &Value) -> impl Iterator<Item = (Mount<'_>, Digest)> {
    let containers = definition["containers"].as_array().into_iter().flatten();
    let lists = containers.map(|it| &it["artifacts"]).chain([&task_of(definition)["fetch"]]);
    let fetched = lists
        .filter_map(Value::as_array)
        .flatten()
        .filter_map(|it| Mount::parse(it["uri"].as_str()?).filter(|it| it.form == Form::Files));
    Mount::all(definition).map(|it| it.0).chain(fetched).filter_map(|it| Some((it, it.tree?)))
}

/// Such as `3.8 KiB`.
fn amount(bytes: u64) -> String {
    let (shift, unit) =
        [(30, "GiB"), (20, "MiB")].into_iter().find(|it| bytes >> it.0 > 0).unwrap_or((10, "KiB"));
    format!("{:.1} {unit}", bytes as f64 / f64::from(1 << shift))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_amount_always_has_one_decimal_and_a_unit() {
        let all = [0, 3_891, 106_115_891, 2 << 30].map(amount);
        assert_eq!(all, ["0.0 KiB", "3.8 KiB", "101.2 MiB", "2.0 GiB"]);
    }

    #[test]
    fn an_app_in_no_group_claims_for_itself() {
        let home = |id| home(&PathId::parse(id).unwrap()).to_string();
        assert_eq!([home("/shop/web"), home("/web")], ["/shop", "/web"]);
    }
}
