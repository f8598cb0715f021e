//! Writable folders: what a deploy would replace in them, and which machines they tie their apps to.
//!
//! **Invariant:** what a program has written is replaced only after a yes, or with `--overwrite`.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result};
use compose::{Form, Mount};
use http::{Method, StatusCode};
use model::{PathId, VolumePath};
use wire::content::{COMPARE_PATH, Compare, Comparison, Comparisons, Tie};

use super::{Release, listing, trees_in};
use crate::apps::definition::Definition;
use crate::client::{Failure, request};
use crate::output::{ask, inert_lines, note, warn};
use crate::progress::Progress;

/// An agent may have to fetch the tree, and to read the folder.
const LONGEST: Duration = Duration::from_secs(900);
const MAX_LISTED: usize = 10;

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
                let written = self.compare(id, mount, false).await.unwrap_or_default();
                let tie = |it: Comparison| Tie { app, host: it.host, volume, folder: None };
                found.extend(written.into_iter().next().map(tie));
            }
        }
        self.listing.ties.extend(found);
    }

    /// Finds the files that both a program and the user have changed, and settles whose stay.
    pub(in crate::apps) async fn settle(
        &self,
        definition: &Definition,
        overwrites: bool,
    ) -> Result<()> {
        let mut seen = BTreeSet::new();
        for (id, mount) in self.folders(definition) {
            let mut before = self.deployed.get(id).into_iter().flat_map(trees_in);
            let owner = if mount.form == Form::Volume { id.parent() } else { Some(id.clone()) };
            if (!overwrites && before.any(|it| it.0 == mount)) || !seen.insert((owner, mount)) {
                continue;
            }
            let written = match self.compare(id, mount, false).await {
                Err(error) if !overwrites => {
                    warn(&format!("{error:#}; whatever its program has changed there stays"));
                    continue;
                }
                written => written?,
            };
            let Some(conflicts) = conflicts(&written) else { continue };
            let found = format!(
                "{id} has changed files in {} that differ here too: {conflicts}",
                mount.name
            );
            let question = format!("{}\nReplace them with yours? [y/N]", inert_lines(&found));
            let is_yes = |it: String| matches!(&*it.to_lowercase(), "y" | "yes");
            if overwrites || ask(&question, "").is_ok_and(is_yes) {
                self.compare(id, mount, true).await?;
                note(&inert_lines(&format!("Replaced in {} of {id}: {conflicts}", mount.name)));
            } else {
                warn(&format!(
                    "{found}. The program's files stay; --overwrite replaces them with yours"
                ));
            }
        }
        Ok(())
    }

    /// Says which apps cannot leave their machines, and why. The deployment is over, so nothing here can fail it.
    pub(in crate::apps) async fn tell_ties(&self, definition: &Definition) {
        let mut lines = BTreeSet::new();
        for (id, mount) in self.folders(definition) {
            let written = self.compare(id, mount, false).await.unwrap_or_default();
            let hosts = hosts(written.iter().map(|it| &*it.host));
            lines.extend(hosts.map(|it| {
                format!("{id} is tied to {it}, since {} has been written to there.", mount.name)
            }));
        }
        let mut ties = None;
        for (id, json) in definition.runnables() {
            let of_image = compose::image_volumes(json);
            if !of_image.is_empty() && ties.is_none() {
                ties = Some(listing(self.api).await.unwrap_or_default().ties);
            }
            let ties = ties.as_deref().unwrap_or_default();
            lines
                .extend(of_image.into_iter().map(|(path, mount)| of_volume(id, path, mount, ties)));
        }
        lines.iter().for_each(|it| note(&inert_lines(it)));
    }

    /// The writable folders that come from this machine.
    fn folders<'d>(&self, definition: &'d Definition) -> Vec<(&'d PathId, Mount<'d>)> {
        let all =
            definition.runnables().flat_map(|(id, json)| trees_in(json).map(move |it| (id, it)));
        let own =
            all.filter(|(_, (it, root))| it.form != Form::Files && self.trees.get(*root).is_some());
        own.map(|(id, (mount, _))| (id, mount))
            .filter(|_| self.listing.unavailable.is_none())
            .collect()
    }

    async fn compare(
        &self,
        id: &PathId,
        mount: Mount<'_>,
        overwrite: bool,
    ) -> Result<Vec<Comparison>> {
        let body = Compare { app: id.to_string(), host_path: mount.host_path(), overwrite };
        let request = request(Method::POST, COMPARE_PATH, serde_json::to_vec(&body)?)?;
        let comparing = self.api.client.repeat(request, LONGEST);
        match Progress::during(comparing, || format!("comparing {}", mount.name)).await {
            Err(error) if !overwrite && Failure::has_status(&error, StatusCode::NOT_FOUND) => {
                Ok(Vec::new())
            }
            response => {
                let response =
                    response.with_context(|| format!("cannot compare {} of {id}", mount.name))?;
                Ok(serde_json::from_slice::<Comparisons>(response.body())?.written)
            }
        }
    }
}

/// The first few paths, if there are any.
fn conflicts(written: &[Comparison]) -> Option<String> {
    let paths = BTreeSet::from_iter(written.iter().flat_map(|it| &it.conflicts));
    let count = written.iter().map(|it| it.count).fold(paths.len(), usize::max);
    let shown =
        paths.iter().take(MAX_LISTED).map(|it| if it.is_empty() { "." } else { it.as_str() });
    let shown = Vec::from_iter(shown);
    match count - shown.len() {
        0 => (count > 0).then(|| shown.join(", ")),
        more => Some(format!("{} and {more} more", shown.join(", "))),
    }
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
    fn conflicts_are_named_once_and_the_rest_is_counted() {
        let on = |paths: &[&str], count| Comparison {
            conflicts: paths.iter().map(|it| (*it).to_owned()).collect(),
            count,
            ..Comparison::default()
        };
        assert_eq!(conflicts(&[on(&[], 0)]), None);
        assert_eq!(conflicts(&[on(&["a"], 1), on(&["a", "b"], 2)]).unwrap(), "a, b");
        assert_eq!(conflicts(&[on(&["a"], 200)]).unwrap(), "a and 199 more");
    }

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
