//! The lasting places that the deploy of a compose file gives to the `VOLUME`s of an image.

use wire::projects::{IMAGE_LABEL, IMAGE_VOLUMES_LABEL};

use crate::{RunSpec, Storage, Volume, cleaned_path};

impl RunSpec {
    /// The paths of its image's `VOLUME`s, as far as a deploy has recorded them.
    pub fn image_volumes(&self) -> Vec<String> {
        let label = self.labels.get(IMAGE_VOLUMES_LABEL);
        let paths: Vec<String> =
            label.and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default();
        paths.iter().map(|it| cleaned_path(it)).collect()
    }

    /// Its places for the `VOLUME`s whose data `earlier` leaves to its containers, since nobody had seen that image.
    pub fn image_volumes_since(&self, earlier: &Self) -> Vec<&Volume> {
        let (own, declared) =
            (format!("{}.", self.id().name().unwrap_or_default()), self.image_volumes());
        let recorded = earlier.labels.contains_key(IMAGE_LABEL).then(|| earlier.image_volumes());
        let lasting = self.volumes().filter(|volume| match &volume.storage {
            Storage::Named(it) => it.tree.is_none() && it.name.starts_with(&own),
            Storage::Copy(it) => it.tree.is_none() && it.name.starts_with(&own),
            Storage::Host(_)
            | Storage::Persistent(_)
            | Storage::External(_)
            | Storage::Files(_) => false,
        });
        let is_new = |Volume { container_path: path, .. }: &&Volume| {
            declared.contains(path)
                && recorded.as_ref().is_none_or(|it| it.contains(path))
                && earlier.volumes().all(|it| it.container_path != *path)
        };
        lasting.filter(is_new).collect()
    }

    /// What a rollback from `present` to this definition puts in force: it keeps those places, or the service would start
    /// without its data. If this definition cannot have them, `present` stays.
    pub fn with_image_volumes_of(mut self, present: &Self) -> Self {
        let kept = Vec::from_iter(present.image_volumes_since(&self).into_iter().cloned());
        let Some(volumes) = self.volumes_of_app().filter(|_| !kept.is_empty()) else { return self };
        volumes.extend(kept);
        let label = present.labels.get_key_value(IMAGE_VOLUMES_LABEL);
        self.labels.extend(label.map(|(name, value)| (name.clone(), value.clone())));
        // These keep a second instance off the data.
        (self.upgrade_strategy, self.unreachable_strategy) =
            (present.upgrade_strategy, present.unreachable_strategy);
        if self.check_single_writer(Some(present)).is_err() {
            (self.instances, self.autoscale) = (1, None);
        }
        Self::restore(&self.to_record()).unwrap_or_else(|_| present.clone())
    }
}
