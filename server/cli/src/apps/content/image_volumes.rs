//! What the agents know of the images of a file in Marathon's form: their digests, and the `VOLUME`s that need lasting places.

use std::collections::BTreeMap;

use anyhow::Result;
use compose::task_of;
use futures_util::{StreamExt as _, stream};
use marathon_core::run_spec::{keep_image_volumes, plain_image};
use model::PathId;
use model::content::{Digest, ImageName};
use wire::content::{Found, Lookup, Pull};

use super::Release;
use super::images::AT_ONCE;
use crate::apps::Kind;
use crate::apps::definition::Definition;
use crate::apps::deploy::deployed;
use crate::progress::Progress;

impl Release<'_> {
    /// Pins the tags of the apps, and keeps their `VOLUME`s. `built` has those of the images that no agent has yet.
    /// `is_fresh` is `--pull`.
    pub(in crate::apps) async fn settle_images(
        &self,
        definition: &mut Definition,
        built: &BTreeMap<PathId, Vec<String>>,
        is_fresh: bool,
    ) -> Result<()> {
        let mut apps = Vec::new();
        for part in definition.apps().filter(|it| it.kind == Kind::App) {
            let json = definition.json_of(part);
            let docker = &json["container"]["docker"];
            let Some(written) = docker["image"].as_str() else { continue };
            // With `forcePullImage`, each start is meant to get the newest.
            let is_tag = Digest::split(written).1.is_none()
                && ImageName::of(written).is_none()
                && docker["forcePullImage"] != true;
            let (mut image, has_volumes) = (written.to_owned(), plain_image(json).is_some());
            if !(is_tag || has_volumes) {
                continue;
            }
            let before = deployed(self.api, &part.id, Kind::App).await?.unwrap_or_default();
            let pin = task_of(&before)["container"]["docker"]["image"].as_str();
            if let Some(pin) =
                pin.filter(|it| is_tag && !is_fresh && Digest::split(it).0 == written)
            {
                pin.clone_into(&mut image);
            }
            apps.push((
                part.id.clone(),
                image,
                is_tag,
                has_volumes.then(|| compose::recorded_volumes(&before)),
            ));
        }
        let unknown = apps.iter().filter(|it| !built.contains_key(&it.0));
        let found = self
            .find(
                unknown
                    .map(|(id, image, is_tag, _)| (image.clone(), (id, *is_tag && is_fresh)))
                    .collect(),
            )
            .await;
        for (id, image, is_tag, recorded) in &apps {
            let (found, Some(app)) = (found.get(image), definition.json_mut(id)) else { continue };
            if *is_tag {
                let (name, own) = Digest::split(image);
                let digest = own.or_else(|| found?.digest.as_ref()?.parse().ok());
                app["container"]["docker"]["image"] = Digest::join(name, digest).into();
            }
            // An image that nobody has seen is taken to have those of its predecessor, so that the app stays with its data.
            if let Some(recorded) = recorded {
                keep_image_volumes(
                    id,
                    app,
                    built.get(id).or(found.map(|it| &it.image.volumes)).unwrap_or(recorded),
                )?;
            }
        }
        Ok(())
    }

    /// Each image has an app that it is for, and whether its registry is asked in any case. One that cannot be looked up may
    /// still start, as with the credentials of a `fetch`.
    async fn find(&self, images: BTreeMap<String, (&PathId, bool)>) -> BTreeMap<String, Found> {
        let ask = |(image, (app, is_fresh)): (String, (&PathId, bool))| {
            let pull = if is_fresh { Pull::Always } else { Pull::Missing };
            let question = Lookup { app: app.to_string(), image, platform: None, pull };
            async move {
                let found = Box::pin(self.ask(&question)).await.ok()?.ok()?;
                Some((question.image, found))
            }
        };
        let asking = stream::iter(images).map(ask).buffer_unordered(AT_ONCE).collect::<Vec<_>>();
        let answers = Progress::during(asking, || "the agents look up the images".to_owned()).await;
        answers.into_iter().flatten().collect()
    }
}
