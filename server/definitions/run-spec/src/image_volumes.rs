//! The lasting places that a deploy gives to the `VOLUME`s of an image.

use model::AppId;
use serde_json::{Value, json};
use wire::projects::{IMAGE_LABEL, IMAGE_VOLUMES_LABEL};

use crate::content::MAY_START_EMPTY_LABEL;
use crate::{RunSpec, Storage, Volume, cleaned_path};

/// The options of `docker run` that can mount something at a path.
const MOUNTING: [&str; 3] = ["mount", "tmpfs", "volume"];

/// An app that asks for its new instance to start beside the old one, which has the data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the image of {app} keeps data in its VOLUME {path}, so an old instance has to end before its successor starts; set `upgradeStrategy.maximumOverCapacity` to 0, or if each instance may start empty, add the label {MAY_START_EMPTY_LABEL}=true"
)]
pub struct EagerUpgrade {
    app: AppId,
    path: String,
}

/// The image of an app in Marathon's form, unless the app has other arrangements for its data.
pub fn plain_image(app: &Value) -> Option<&str> {
    let container = &app["container"];
    let is_resident = listed(&container["volumes"])
        .any(|it| !it["persistent"].is_null() && it["hostPath"].is_null());
    let borrows = listed(&container["docker"]["parameters"]).any(|it| it["key"] == "volumes-from");
    let is_left_alone = is_resident
        || borrows
        || container["type"] == "MESOS"
        || app["labels"][MAY_START_EMPTY_LABEL] == "true";
    container["docker"]["image"]
        .as_str()
        .filter(|_| !is_left_alone && (app["labels"].is_object() || app["labels"].is_null()))
}

/// Gives each instance of such an app a volume of its own for each of the `VOLUME`s `paths` at which nothing is mounted.
///
/// # Errors
/// If its upgrades would not let an instance have the data of its predecessor.
pub fn keep_image_volumes(
    id: &AppId,
    app: &mut Value,
    paths: &[String],
) -> Result<(), EagerUpgrade> {
    let container = &app["container"];
    let options = listed(&container["docker"]["parameters"])
        .filter(|it| MOUNTING.iter().any(|key| it["key"] == *key));
    let words =
        options.filter_map(|it| it["value"].as_str()).flat_map(|it| it.split([':', ',', '=']));
    let targets = listed(&container["volumes"]).filter_map(|it| it["containerPath"].as_str());
    let taken = Vec::from_iter(targets.chain(words).map(cleaned_path));
    let mut open = Vec::from_iter(
        paths.iter().map(|it| cleaned_path(it)).filter(|it| !it.is_empty() && !taken.contains(it)),
    );
    open.sort();
    open.dedup();
    let is_list = container["volumes"].is_array() || container["volumes"].is_null();
    let Some(first) = open.first().filter(|_| is_list && plain_image(app).is_some()) else {
        return Ok(());
    };
    if app["upgradeStrategy"]["maximumOverCapacity"].as_f64().is_some_and(|it| it > 0.0) {
        return Err(EagerUpgrade { app: id.clone(), path: first.clone() });
    }
    let mut volumes = Vec::from_iter(listed(&container["volumes"]).cloned());
    for path in &open {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
        let slug = String::from_iter(path.chars().skip(1).map(plain));
        let mut name = format!("copy:{}.{slug}", id.name().unwrap_or_default());
        while volumes.iter().any(|it| it["hostPath"] == name) {
            name.push('_');
        }
        volumes.push(json!({"containerPath": path, "hostPath": name, "mode": "RW"}));
    }
    app["container"]["volumes"] = volumes.into();
    if app["labels"][IMAGE_VOLUMES_LABEL].is_null() {
        app["labels"][IMAGE_VOLUMES_LABEL] = json!(open).to_string().into();
    }
    Ok(())
}

fn listed(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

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

#[cfg(test)]
mod tests {
    use super::*;

    fn app(more: &Value) -> Value {
        let mut app = json!({"id": "/shop/db", "container": {"docker": {"image": "mysql"}}});
        app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        app
    }

    fn kept(mut app: Value, paths: &[&str]) -> Result<Value, EagerUpgrade> {
        let paths = Vec::from_iter(paths.iter().map(ToString::to_string));
        keep_image_volumes(&AppId::parse("/shop/db").unwrap(), &mut app, &paths).map(|()| app)
    }

    #[test]
    fn each_instance_gets_a_volume_for_each_path_and_the_data_of_its_running_predecessor() {
        let parse = |app| RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap();
        let plain = app(&json!({"instances": 3}));
        let new = kept(plain.clone(), &["/a/b/", "/a-b"]).unwrap();
        assert_eq!(kept(new.clone(), &["/a/b", "/a-b"]).as_ref(), Ok(&new));
        let new = parse(new);
        assert_eq!(Vec::from_iter(new.own_copies().map(|it| &*it.name)), ["db.a-b", "db.a-b_"]);
        assert_eq!(new.image_volumes_since(&parse(plain)).len(), 2);
    }

    #[test]
    fn an_app_with_other_arrangements_stays_as_it_is() {
        let docker = |key: &str, value: &str| json!({"container": {"docker": {"image": "i", "parameters": [{"key": key, "value": value}]}}});
        let mounting =
            |volume: Value| json!({"container": {"docker": {"image": "i"}, "volumes": [volume]}});
        for more in [
            json!({"labels": {MAY_START_EMPTY_LABEL: "true"}}),
            json!({"labels": 7}),
            docker("tmpfs", "/data:size=1m"),
            docker("mount", "type=volume,src=a,dst=/data"),
            docker("volumes-from", "other"),
            mounting(json!({"containerPath": "/data/", "hostPath": "/srv/db", "mode": "RW"})),
            mounting(json!({"containerPath": "pgdata", "persistent": {"size": 1}, "mode": "RW"})),
        ] {
            assert_eq!(kept(app(&more), &["/data"]), Ok(app(&more)));
        }
    }

    #[test]
    fn an_upgrade_that_starts_beside_the_old_instance_is_refused_with_the_cure() {
        let eager = app(
            &json!({"upgradeStrategy": {"minimumHealthCapacity": 1, "maximumOverCapacity": 1}}),
        );
        assert_eq!(kept(eager.clone(), &[]).as_ref(), Ok(&eager));
        let refusal = kept(eager, &["/data"]).unwrap_err().to_string();
        assert!(
            refusal.contains("VOLUME /data") && refusal.contains(MAY_START_EMPTY_LABEL),
            "{refusal}"
        );
    }
}
