//! Volumes whose data a second instance of their app would destroy.

use std::fmt;
use std::path::Path;

use model::AppId;
use serde::{Deserialize, Serialize};

use crate::{RunSpec, Storage, Workload};

/// Where the usual images of databases keep their data. No other program has reason to write there.
const DATA_FOLDERS: [&str; 9] = [
    "/bitnami/mariadb",
    "/bitnami/mongodb",
    "/bitnami/mysql",
    "/bitnami/postgresql",
    "/bitnami/redis",
    "/data/db",
    "/var/lib/clickhouse",
    "/var/lib/mysql",
    "/var/lib/postgresql",
];
/// These keep it in `/data`, as many other images do.
const KEY_VALUE_IMAGES: [&str; 5] =
    ["keydb", "redis", "redis-stack", "redis-stack-server", "valkey"];

/// The member `service.database`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Database {
    Postgres,
    Mysql,
    Mariadb,
    Redis,
}

/// Why only one instance may have a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SingleWriter {
    Database,
    /// It is not declared to be one, but writes to this path, where databases keep their data.
    DataFolder(String),
    /// Under Docker, each container has a volume of its own at this path.
    ImageVolume(String),
}

/// A definition asks for more instances than its data allows.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("'{app}' can have only one instance, not {wanted}: {reason}")]
pub struct SecondWriter {
    app: AppId,
    wanted: u32,
    reason: SingleWriter,
}

impl fmt::Display for SingleWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Database => f.write_str(
                "it is a database, and two servers on one folder destroy its data; give it more memory or CPUs instead",
            ),
            Self::DataFolder(path) => write!(
                f,
                "it keeps a database in {path}, and two servers on one folder destroy its data; give it more memory or CPUs instead, or mount that volume read-only"
            ),
            Self::ImageVolume(path) => write!(
                f,
                "the VOLUME {path} of its image has the data of one container; to share a folder, mount a named volume there in the compose file"
            ),
        }
    }
}

impl RunSpec {
    /// What kind of database it is declared to be.
    pub fn database(&self) -> Option<Database> {
        self.service()?.database
    }

    /// The names of the named volumes that only one of its instances may have, each with the reason.
    pub fn single_writer_volumes(&self) -> Vec<(&str, SingleWriter)> {
        let of_image = self.image_volumes();
        // A compose file's translation names the volume after its service. Any other one is shared on purpose.
        let own = format!("{}.", self.id().name().unwrap_or_default());
        let writable = self.volumes().filter(|volume| volume.is_writable);
        let reasons = writable.filter_map(|volume| {
            let Storage::Named(mount) = &volume.storage else { return None };
            let path = &volume.container_path;
            let is_of_image =
                mount.tree.is_none() && mount.name.starts_with(&own) && of_image.contains(path);
            let is_for_database = |it: &Workload| {
                let image = it.image().map_or("", |it| &it.image);
                is_data_folder(path, image, it.env.get("PGDATA").map(String::as_str))
            };
            let reason = match self.database() {
                Some(_) => Some(SingleWriter::Database),
                None if self.workloads().iter().any(is_for_database) => {
                    Some(SingleWriter::DataFolder(path.clone()))
                }
                None => is_of_image.then(|| SingleWriter::ImageVolume(path.clone())),
            };
            Some((mount.name.as_str(), reason?))
        });
        reasons.collect()
    }

    /// Checks this definition as the successor of `present`.
    ///
    /// # Errors
    /// If it could have a second instance on such a volume.
    pub fn check_single_writer(&self, present: Option<&Self>) -> Result<(), SecondWriter> {
        // A suspended app that scales itself resumes without another check.
        let most = |spec: &Self| spec.autoscale().map_or(spec.instances(), |rule| rule.max);
        let wanted = most(self);
        if wanted <= 1 {
            return Ok(());
        }
        let before = present.map(Self::single_writer_volumes).unwrap_or_default();
        // An app that was scaled before this rule existed can still be changed, and scaled down.
        if present.is_some_and(|present| !before.is_empty() && wanted <= most(present)) {
            return Ok(());
        }
        // A definition that merely leaves out the label or the member does not make the data safe to share.
        let kept = before.into_iter().filter(|(name, _)| self.mounts().any(|it| it.name == *name));
        match self.single_writer_volumes().into_iter().chain(kept).next() {
            Some((_, reason)) => Err(SecondWriter { app: self.id().clone(), wanted, reason }),
            None => Ok(()),
        }
    }
}

/// Whether a container of `image` keeps a database in a volume at `path`. `pgdata` is its variable `PGDATA`.
pub fn is_data_folder(path: &str, image: &str, pgdata: Option<&str>) -> bool {
    let path = cleaned_path(path);
    let name = image.split('@').next().and_then(|it| it.rsplit('/').next()?.split(':').next());
    DATA_FOLDERS.iter().any(|it| Path::new(&path).starts_with(it))
        || pgdata.is_some_and(|it| Path::new(it).starts_with(&path))
        || (path == "/data" && name.is_some_and(|it| KEY_VALUE_IMAGES.contains(&it)))
}

/// A path in a container as the engine takes it. The root becomes empty.
pub fn cleaned_path(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop(),
            _ => names.push(name),
        }
    }
    names.into_iter().flat_map(|it| ["/", it]).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn app(image: &str, path: &str, mode: &str, mut app: Value) -> RunSpec {
        let volume = json!({"containerPath": path, "hostPath": "volume:data", "mode": mode, "persistent": {"size": 100}});
        app["id"] = "/shop/db".into();
        app["container"] = json!({"docker": {"image": image}, "volumes": [volume]});
        RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap()
    }

    #[test]
    fn a_database_that_is_not_declared_gets_no_second_server_on_its_folder() {
        for (image, path, mode, env, is_refused) in [
            ("postgres:17", "/var/lib/postgresql/data", "RW", json!({}), true),
            ("postgis/postgis", "/var/lib/postgresql/", "RW", json!({}), true),
            ("own", "/srv", "RW", json!({"PGDATA": "/srv/pg"}), true),
            ("mariadb", "/var/lib/mysql", "RW", json!({}), true),
            ("localhost:5000/library/redis:8", "/data", "RW", json!({}), true),
            ("backup", "/var/lib/postgresql/data", "RO", json!({}), false),
            ("postgres", "/var/lib/postgresql-dumps", "RW", json!({"PGDATA": "/pg"}), false),
            ("redis/web", "/data", "RW", json!({}), false),
            ("wordpress", "/var/www/html", "RW", json!({}), false),
        ] {
            let one = app(image, path, mode, json!({"env": env}));
            let rule = json!({"min": 1, "max": 2, "cpuPercent": 70});
            for more in
                [json!({"env": env, "instances": 2}), json!({"env": env, "autoscale": rule})]
            {
                let outcome = app(image, path, mode, more).check_single_writer(Some(&one));
                assert_eq!(outcome.is_err(), is_refused, "{image} {path}: {outcome:?}");
            }
        }
    }
}
