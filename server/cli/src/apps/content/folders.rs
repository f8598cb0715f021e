//! Writable folders: what programs have written to them, and which machines they tie their apps to.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result};
use compose::{Form, Mount};
use http::{Method, StatusCode};
use model::{PathId, VolumePath};
use wire::content::{COMPARE_PATH, Compare, Comparison, Comparisons, FolderPolicy, Tie};
use wire::volumes::{List, PATH, Volume};

use super::{Release, listing, policies, trees_in};
use crate::apps::definition::Definition;
use crate::client::{Failure, request};
use crate::output::{inert_lines, note, warn};
use crate::progress::Progress;

/// An agent may have to fetch the tree, and to read the folder.
const LONGEST: Duration = Duration::from_secs(900);

impl Release<'_> {
    /// Adds the ties that the agents have not reported yet. They decide whether scaling keeps a service with its folder.
    pub(in crate::apps) async fn refresh_ties(&mut self) {
        let mut found = Vec::new();
        for (id, json) in self.deployed.iter().filter(|_| self.listing.unavailable.is_none()) {
            for (mount, _) in trees_in(json).filter(|it| it.0.form != Form::Files) {
                let group = id.parent().filter(|_| mount.form == Form::Volume);
                let path = group.and_then(|it| VolumePath::new(it, mount.name).ok());
                let (app, volume) = (id.to_string(), path.map(|it| it.to_string()));
                if self.listing.ties.iter().any(|it| it.app == app && it.volume == volume) {
                    continue;
                }
                let written = self.compare(id, mount).await.unwrap_or_default().written;
                let tie = |it: Comparison| Tie { app, host: it.host, volume, folder: None };
                found.extend(written.into_iter().next().map(tie));
            }
        }
        self.listing.ties.extend(found);
    }

    /// Says which apps cannot leave their machines, and why. The deployment is over, so nothing here can fail it.
    /// The `VOLUME`s of an image are named only if that `is_news`, but a folder always, since its first write comes at any time.
    pub(in crate::apps) async fn tell_ties(
        &self,
        definition: &Definition,
        is_news: &dyn Fn(&PathId) -> bool,
    ) {
        let (mut lines, mut volumes) = (BTreeSet::new(), None);
        for (id, mount) in self.folders(definition) {
            let Comparisons { policy, written } = self.compare(id, mount).await.unwrap_or_default();
            // The first write may have come between the comparison and the launch, or a rollback has left the folder.
            if let Some(changes) = policies::changes(&written).filter(|_| policy.is_none()) {
                let path = self.trees.path_of(id, mount.name);
                warn(&format!(
                    "{id} has written to {path}, which therefore lacks your changes: {changes}"
                ));
                note(&policies::choices(&path));
            }
            let volumes = self.volumes(&mut volumes).await;
            let hosts = hosts(
                written.iter().map(|it| &*it.host).filter(|host| mounts_on(volumes, id, host)),
            );
            lines.extend(hosts.map(|it| {
                format!("{id} is tied to {it}, since {} has been written to there.", mount.name)
            }));
        }
        let mut ties = None;
        for (id, json) in definition.runnables().filter(|it| is_news(it.0)) {
            let of_image = compose::image_volumes(json);
            if !of_image.is_empty() && ties.is_none() {
                let (mut all, volumes) = (
                    listing(self.api).await.unwrap_or_default().ties,
                    self.volumes(&mut volumes).await,
                );
                all.retain(|it| {
                    PathId::parse(&it.app).is_ok_and(|app| mounts_on(volumes, &app, &it.host))
                });
                ties = Some(all);
            }
            let ties = ties.as_deref().unwrap_or_default();
            lines
                .extend(of_image.into_iter().map(|(path, mount)| of_volume(id, path, mount, ties)));
        }
        lines.iter().for_each(|it| note(&inert_lines(it)));
    }

    /// Asks for the cluster's volumes unless they are `known`.
    async fn volumes<'v>(&self, known: &'v mut Option<Vec<Volume>>) -> &'v [Volume] {
        if known.is_none() {
            *known = self.api.get::<List>(PATH).await.ok().map(|it| it.volumes);
        }
        known.as_deref().unwrap_or_default()
    }

    /// The writable folders that come from this machine.
    pub(super) fn folders<'d>(&self, definition: &'d Definition) -> Vec<(&'d PathId, Mount<'d>)> {
        let all =
            definition.runnables().flat_map(|(id, json)| trees_in(json).map(move |it| (id, it)));
        let own =
            all.filter(|(_, (it, root))| it.form != Form::Files && self.trees.get(*root).is_some());
        own.map(|(id, (mount, _))| (id, mount))
            .filter(|_| self.listing.unavailable.is_none())
            .collect()
    }

    pub(super) async fn compare(&self, id: &PathId, mount: Mount<'_>) -> Result<Comparisons> {
        match self.compare_and(id, mount, None, false).await {
            // The cluster does not have the tree, so no folder has been filled from it.
            Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => {
                Ok(Comparisons::default())
            }
            compared => compared,
        }
    }

    /// Also stores a policy, or replaces the conflicts.
    pub(super) async fn compare_and(
        &self,
        id: &PathId,
        mount: Mount<'_>,
        policy: Option<FolderPolicy>,
        overwrite: bool,
    ) -> Result<Comparisons> {
        let body = Compare { app: id.to_string(), host_path: mount.host_path(), policy, overwrite };
        let request = request(Method::POST, COMPARE_PATH, serde_json::to_vec(&body)?)?;
        let comparing = self.api.client.repeat(request, LONGEST);
        let response = Progress::during(comparing, || format!("comparing {}", mount.name)).await;
        let response =
            response.with_context(|| format!("cannot compare {} of {id}", mount.name))?;
        Ok(serde_json::from_slice(response.body())?)
    }
}

/// The volumes of instances that were scaled away have writes too, but keep nothing on their machines.
fn mounts_on(all: &[Volume], app: &PathId, host: &str) -> bool {
    all.iter().any(|it| it.host == host && it.mounted_by.iter().any(|user| user == app.as_str()))
}

fn hosts<'a>(all: impl Iterator<Item = &'a str>) -> Option<String> {
    Some(Vec::from_iter(BTreeSet::from_iter(all)).join(", ")).filter(|it| !it.is_empty())
}

/// The sentence for a `VOLUME` of an app's image.
fn of_volume(id: &PathId, path: &str, mount: Mount<'_>, ties: &[Tie]) -> String {
    let name = (mount.form == Form::Volume).then_some(mount.name);
    let own = ties.iter().filter(|it| {
        it.app == id.as_str() && it.volume.as_ref().and_then(|it| it.rsplit('/').next()) == name
    });
    let hosts = hosts(own.map(|it| &*it.host));
    match (name, hosts) {
        (Some(name), hosts) => format!(
            "{id} is tied to {}, since the volume {name} keeps the VOLUME {path} of its image.",
            hosts.as_deref().unwrap_or("its machine")
        ),
        (None, Some(hosts)) => format!(
            "{id} is tied to {hosts}, since its instances keep the VOLUME {path} of its image there."
        ),
        (None, None) => format!(
            "Each instance of {id} is tied to its machine once it writes to the VOLUME {path} of its image."
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tie_names_its_machine_and_its_cause() {
        let tie = |volume: &str, host: &str| Tie {
            app: "/shop/db".into(),
            host: host.into(),
            volume: Some(volume.into()),
            folder: None,
        };
        let ties = [tie("/shop/other", "node-1"), tie("/shop/db.data", "node-2")];
        let mount = Mount::parse("volume:db.data").unwrap();
        assert_eq!(
            of_volume(&PathId::parse("/shop/db").unwrap(), "/data", mount, &ties),
            "/shop/db is tied to node-2, since the volume db.data keeps the VOLUME /data of its image."
        );
    }
}
