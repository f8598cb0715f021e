//! Hands the data in a container's anonymous volumes down to the lasting volumes of the app's next task.
//!
//! A bequest is a file `content/bequests/CONTAINER`, and a container of the engine that keeps those volumes. The copy is made
//! only once the old container has ended, so it has every write.
//!
//! **Invariant:** a bequest goes only after its copy is synced, or after a week in which no task has come for it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use agent_core::{Launch, Spec};
use anyhow::{Context as _, Result, ensure};
use futures_util::TryStreamExt as _;
use host::clock::Clock;
use host::{archive, bridge, durable};
use http_body_util::BodyExt as _;
use model::content::calls;
use model::identity::{app_of, instance_of};
use model::{AppId, TaskId};
use serde::{Deserialize, Serialize};
use tracing::info;

use super::Content;
use super::folders::{entries, make_closed};

const FOLDER: &str = "bequests";
const KEPT_MS: i64 = 7 * 86_400_000;
/// The bequests of one deploy are made within this time. Earlier ones are from a deploy that has failed, and are outdated.
const TOGETHER_MS: i64 = 60_000;

#[derive(Serialize, Deserialize)]
struct Bequest {
    app: AppId,
    container: String,
    paths: Vec<String>,
    at_ms: i64,
    /// The folders that are being filled. No task has had them, so whatever they hold is from an interrupted copy.
    filling: Vec<PathBuf>,
}

impl Bequest {
    fn keeper(&self) -> String {
        format!("kept-{}", self.container)
    }
}

impl Content {
    pub(super) async fn bequeath(
        self: &Arc<Self>,
        calls::Bequest { task, paths }: calls::Bequest,
    ) -> Result<Vec<String>> {
        let (state, app) =
            (self.state(), app_of_task(task.as_str()).context("this is no task of an app")?);
        let executor = state.live_executors().find(|it| it.id.as_str() == task.as_str());
        let container =
            executor.with_context(|| format!("{task} does not run here"))?.name.to_string();
        let _turn = self.changing.take(self.folder.join(FOLDER).join(app.safe_path())).await;
        let paths = Vec::from_iter(paths.iter().map(|it| cleaned(it)));
        let mut new =
            Bequest { app, container, paths, at_ms: Clock.wall().as_millis(), filling: Vec::new() };
        let is_outdated = |it: &Bequest| {
            it.app == new.app && it.at_ms < new.at_ms - TOGETHER_MS && it.filling.is_empty()
        };
        for outdated in self.bequests().into_iter().filter(is_outdated) {
            self.end_bequest(&outdated).await?;
        }
        new.paths = self.docker()?.keep_volumes(&new.container, &new.keeper(), &new.paths).await?;
        if !new.paths.is_empty() {
            self.note(&new).await?;
            self.stirred.notify_one();
        }
        Ok(new.paths)
    }

    /// Fills the empty volumes of a launch, if a task before it has left something for them.
    pub(super) async fn inherit(self: &Arc<Self>, launch: &Launch) -> Result<()> {
        let Spec::Docker(spec) = &launch.spec else { return Ok(()) };
        let lasting =
            |it: &String| launch.volumes.contains(it) || spec.options.seeded_folders.contains(it);
        let volumes = Vec::from_iter(spec.volumes.iter().filter(|it| lasting(&it.source)));
        let app = spec.labels.get("ekiden.task").and_then(|it| app_of_task(it));
        let Some(app) = app.filter(|_| !volumes.is_empty()) else { return Ok(()) };
        let _turn = self.changing.take(self.folder.join(FOLDER).join(app.safe_path())).await;
        let mut all = self.blocking(|it| Ok(it.bequests())).await?;
        all.sort_by_key(|it| (it.filling.is_empty(), -it.at_ms));
        for mut bequest in all.into_iter().filter(|it| it.app == app) {
            let mut heirs = Vec::new();
            for volume in volumes.iter().filter(|it| bequest.paths.contains(&cleaned(&it.target))) {
                let folder = tokio::fs::canonicalize(&volume.source).await?;
                if bequest.filling.contains(&folder) || entries(&folder).is_empty() {
                    heirs.push((cleaned(&volume.target), folder));
                }
            }
            if heirs.is_empty() {
                continue;
            } else if self.docker()?.is_running(&bequest.container).await? {
                // The volume of a replica takes the data of another that has ended, but a shared one is the only heir.
                let state = self.state();
                let own = Vec::from_iter(
                    state.holdings.folders.values().filter(|it| it.is_of_instance()),
                );
                let is_named = volumes.iter().any(|it| {
                    launch.volumes.contains(&it.source)
                        && !own.iter().any(|own| it.source.ends_with(own.name()))
                        && bequest.paths.contains(&cleaned(&it.target))
                });
                ensure!(
                    !is_named,
                    "container {} has not ended yet, and has data for this task",
                    bequest.container
                );
                continue;
            }
            bequest.filling = heirs.iter().map(|(_, it)| it.clone()).collect();
            self.note(&bequest).await?;
            for (path, folder) in heirs {
                self.fill(&bequest, &path, folder)
                    .await
                    .with_context(|| format!("cannot take over the data in {path}"))?;
                info!(
                    "`{app}` has taken over the data in `{path}` of container `{}`",
                    bequest.container
                );
            }
            return self.end_bequest(&bequest).await;
        }
        Ok(())
    }

    async fn fill(&self, bequest: &Bequest, path: &str, folder: PathBuf) -> Result<()> {
        let pieces = self.docker()?.read_kept(&bequest.keeper(), path).await?.into_data_stream();
        // Otherwise the copy would go on beside that of the next launch.
        let over = self.agent.stop.child_token();
        let _guard = over.clone().drop_guard();
        let pieces = futures_util::StreamExt::take_until(
            pieces.map_err(io::Error::other),
            over.cancelled_owned(),
        );
        let fill = move |from: &mut dyn io::Read| {
            for rest in entries(&folder) {
                fs::remove_file(&rest).or_else(|_| fs::remove_dir_all(&rest))?;
            }
            archive::unpack(from, &folder)?;
            Ok(rustix::fs::syncfs(fs::File::open(folder)?)?)
        };
        Ok(bridge::read_by(pieces, fill).await?)
    }

    pub(super) fn has_bequests(&self) -> bool {
        !entries(&self.folder.join(FOLDER)).is_empty()
    }

    pub(super) async fn sweep_bequests(&self) -> Result<()> {
        let limit = Clock.wall().as_millis() - KEPT_MS;
        for bequest in self.bequests().iter().filter(|it| it.at_ms < limit && it.filling.is_empty())
        {
            self.end_bequest(bequest).await?;
        }
        Ok(())
    }

    fn bequests(&self) -> Vec<Bequest> {
        let texts = entries(&self.folder.join(FOLDER)).into_iter().flat_map(fs::read);
        texts.flat_map(|it| serde_json::from_slice(&it)).collect()
    }

    async fn note(self: &Arc<Self>, bequest: &Bequest) -> io::Result<()> {
        let (path, json) =
            (self.folder.join(FOLDER).join(&bequest.container), serde_json::to_vec(bequest)?);
        self.blocking(move |it| {
            make_closed(&it.folder.join(FOLDER))?;
            durable::replace(&path, &json, durable::PRIVATE).map(drop)
        })
        .await
    }

    /// The file goes for good before a task starts, or the next launch would take the task's writes for half a copy.
    async fn end_bequest(&self, bequest: &Bequest) -> Result<()> {
        let (folder, name) = (self.folder.join(FOLDER), bequest.container.clone());
        let remove = move || {
            durable::remove_if_exists(&folder.join(name))
                .and_then(|()| durable::sync_folder(&folder))
        };
        tokio::task::spawn_blocking(remove).await??;
        Ok(self.docker()?.remove_keeper(&bequest.keeper()).await?)
    }
}

fn app_of_task(task: &str) -> Option<AppId> {
    app_of(&instance_of(&TaskId::named(task)?)?.0)
}

/// An image may write the path of a volume with further slashes, which the engine drops.
fn cleaned(path: &str) -> String {
    PathBuf::from_iter(Path::new("/").join(path).components()).display().to_string()
}
