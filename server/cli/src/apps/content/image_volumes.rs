//! Gives the apps of a file in Marathon's form lasting places for the `VOLUME`s of their images.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::{StreamExt as _, stream};
use marathon_core::run_spec::{keep_image_volumes, plain_image};
use model::PathId;
use wire::content::{Lookup, Pull};

use super::Release;
use super::images::AT_ONCE;
use crate::apps::Kind;
use crate::apps::definition::Definition;
use crate::apps::deploy::deployed;
use crate::progress::Progress;

impl Release<'_> {
    /// `built` has the `VOLUME`s of the images that no agent has yet.
    pub(in crate::apps) async fn keep_image_volumes(
        &self,
        definition: &mut Definition,
        built: &BTreeMap<PathId, Vec<String>>,
    ) -> Result<()> {
        let apps = definition.apps().filter(|it| it.kind == Kind::App);
        let images = apps.filter_map(|it| {
            Some((it.id.clone(), plain_image(definition.json_of(it))?.to_owned()))
        });
        let images = Vec::from_iter(images);
        let unknown = images.iter().filter(|(id, _)| !built.contains_key(id));
        let questions =
            BTreeMap::from_iter(unknown.map(|(id, image)| (image.clone(), id.to_string())));
        // An image that cannot be looked up may still start, as with the credentials of a `fetch`.
        let ask = |(image, app): (String, String)| async move {
            let question = Lookup { app, image, platform: None, pull: Pull::Missing };
            let found = Box::pin(self.ask(&question)).await.ok()?.ok()?;
            Some((question.image, found.image.volumes))
        };
        let asking = stream::iter(questions).map(ask).buffer_unordered(AT_ONCE).collect::<Vec<_>>();
        let answers = Progress::during(asking, || "the agents look up the images".to_owned()).await;
        let found = BTreeMap::from_iter(answers.into_iter().flatten());
        for (id, image) in &images {
            let paths = match built.get(id).or(found.get(image)) {
                Some(paths) => paths.clone(),
                // It is taken to have those of its predecessor, so that the app stays with its data.
                None => deployed(self.api, id, Kind::App)
                    .await?
                    .iter()
                    .flat_map(compose::recorded_volumes)
                    .collect(),
            };
            if let Some(app) = definition.json_mut(id) {
                keep_image_volumes(id, app, &paths)?;
            }
        }
        Ok(())
    }
}
