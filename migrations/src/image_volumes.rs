//! Up to 0.32.0, a compose project could leave the data in an image's `VOLUME` to its container. Only a deploy can change that,
//! since it replaces the container. The same holds for a service whose image was not found when it was deployed.

use model::{AppId, VolumePath};
use run_spec::{RunSpec, Storage};

/// The data that the containers of an app have to pass on to their successors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Transfer {
    pub app: AppId,
    /// In the containers.
    pub paths: Vec<String>,
    /// Whether the data goes into a named volume, which can take that of only one container.
    pub is_single: bool,
    /// The named volumes that have to be made on the machine of that data, with their sizes in MiB.
    pub volumes: Vec<(VolumePath, u32)>,
    /// The names of the volumes that have to be made for each instance, on the machine of its data.
    pub own: Vec<String>,
}

impl Transfer {
    /// `None` if `new` gives no `VOLUME` a place that `present` may have written to without one.
    pub fn of(present: &RunSpec, new: &RunSpec) -> Option<Self> {
        let (app, places) = (new.id().clone(), new.image_volumes_since(present));
        let paths = Vec::from_iter(places.iter().map(|it| it.container_path.clone()));
        let is_single = places.iter().any(|it| matches!(it.storage, Storage::Named(_)));
        // Volumes that it has already keep it on its machine, and its new ones follow them.
        let unplaced = new.mounts().filter(|_| !present.has_mounts());
        let volumes =
            unplaced.filter_map(|it| Some((it.path(&app)?, it.demand.as_ref()?.size))).collect();
        let own = new.own_copies().map(|it| it.name.clone()).collect();
        (!paths.is_empty()).then_some(Self { app, paths, is_single, volumes, own })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wire::projects::{IMAGE_LABEL, IMAGE_VOLUMES_LABEL};

    use super::*;

    /// Each mount is at the last part of its name.
    fn app(declared: Option<&[&str]>, mounts: &[&str]) -> RunSpec {
        let mount = |source: &&str| {
            let path = format!("/{}", source.rsplit(['.', ':']).next().unwrap());
            let size = source.starts_with("volume:").then(|| json!({"size": 7}));
            json!({"containerPath": path, "hostPath": source, "mode": "RW", "persistent": size})
        };
        let labels = declared.map_or(
            json!({}),
            |it| json!({IMAGE_LABEL: "i", IMAGE_VOLUMES_LABEL: json!(it).to_string()}),
        );
        let volumes = Value::from_iter(mounts.iter().map(mount));
        let container = json!({"type": "DOCKER", "docker": {"image": "i"}, "volumes": volumes});
        let app = json!({"id": "/shop/db", "labels": labels, "container": container});
        RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap()
    }

    #[test]
    fn data_is_passed_on_only_from_a_volume_that_had_no_place() {
        let (declared, own) = (Some(&["/data/"][..]), &["volume:db.data"][..]);
        for (present, mounts, is_passed_on) in [
            (app(None, &[]), own, true),
            (app(None, &[]), &["copy:db.data"], true),
            (app(declared, &[]), own, true),
            (app(Some(&[]), &[]), own, false),
            (app(declared, own), own, false),
            (app(None, &["volume:data"]), own, false),
            (app(None, &[]), &["volume:other.data"], false),
        ] {
            let paths = Transfer::of(&present, &app(declared, mounts)).map(|it| it.paths);
            assert_eq!(
                paths,
                is_passed_on.then(|| vec!["/data".to_owned()]),
                "{present:?} {mounts:?}"
            );
        }
    }

    #[test]
    fn the_new_volumes_go_to_the_data_unless_an_old_one_is_there() {
        let new = app(Some(&["/data"]), &["volume:db.data", "volume:logs"]);
        let volumes = |present| Transfer::of(&app(None, present), &new).unwrap().volumes;
        let sized = |path| (VolumePath::parse(path).unwrap(), 7);
        assert_eq!(volumes(&[]), ["/shop/db.data", "/shop/logs"].map(sized));
        assert_eq!(volumes(&["volume:logs"]), []);
    }
}
