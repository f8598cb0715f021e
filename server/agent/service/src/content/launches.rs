//! Provides what a launch names in the store.
//!
//! Each container has a folder `content/mounts/CONTAINER` with a link for each of its mounts, and the list of its roots. That
//! keeps them from being swept, also across a restart of the agent.

use std::borrow::Cow;
use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use agent_core::content::{ContentMount, MOUNTS, Source};
use agent_core::fetch::FetchItem;
use agent_core::{Launch, Spec};
use anyhow::{Context as _, Result, ensure};
use containerizer::Owner;
use content_store::folder::{self, FILE, Folder, Update};
use model::content::{Digest, FILES_PREFIX, ImageName};
use percent_encoding::percent_decode_str;
use tokio_util::io::SyncIoBridge;

use super::Content;
use super::folders::{LEDGERS, make_closed};
use super::keeper::Event;
use super::registry::Registry;

/// The file with the digits of a container's roots.
pub(super) const ROOTS: &str = "roots";

/// What goes into a sandbox.
pub(crate) struct Fetches {
    /// For the fetcher. Those of the store have their paths on this machine.
    pub(crate) files: Vec<FetchItem>,
    /// The trees that are folders, each with its place.
    pub(crate) folders: Vec<(Digest, PathBuf)>,
}

/// An image of the store, as the engine gets it.
pub(crate) struct Served {
    pub(crate) root: Digest,
    pub(crate) name: String,
    pub(crate) credentials: String,
}

impl Served {
    /// Whether the engine has to be handed the image, rather than pull it.
    pub(crate) fn is_loaded(&self) -> bool {
        !self.name.contains('@')
    }
}

/// An image that has not come from a registry cannot have a digest in its name.
fn as_loaded(name: &str) -> String {
    name.replace("@sha256:", ":")
}

impl Content {
    /// Makes the mounts of a launch, and the files that it fetches from the store.
    pub(crate) async fn provide(self: &Arc<Self>, launch: &Launch) -> Result<Fetches> {
        let fetched = launch.fetch.iter().filter_map(|it| Some(stored(it)?.1));
        let trees = Vec::from_iter(launch.content.iter().map(|it| it.source.tree()).chain(fetched));
        let image =
            if let Spec::Docker(spec) = &launch.spec { ImageName::of(&spec.image) } else { None };
        let roots =
            Vec::from_iter(trees.iter().copied().chain(image.and_then(|it| it.ok()?.digest)));
        if !roots.is_empty() || !launch.content.is_empty() {
            let (mounts, list) =
                (self.mounts_of(launch), String::from_iter(roots.iter().map(|it| it.hex() + "\n")));
            self.blocking(move |_| {
                let _first_attempt = fs::remove_dir_all(&mounts);
                make_closed(&mounts).and_then(|()| fs::write(mounts.join(ROOTS), list))
            })
            .await?;
        }
        for tree in &trees {
            self.ensure(*tree).await?;
        }
        let provided = async {
            self.mount_all(launch).await?;
            self.inherit(launch).await?;
            self.fetches(&launch.fetch).await
        };
        let provided = provided.await.context("cannot provide the files from the cluster's store");
        for tree in trees.iter().filter(|_| provided.is_err()) {
            self.doubt(*tree).await;
        }
        provided
    }

    /// Lets a launch go on beside an earlier task of its app only if nobody has written to its volumes. Otherwise Marathon hears
    /// of the writes, and ends that task.
    pub(crate) async fn await_writers(self: &Arc<Self>, launch: &Launch) -> Result<()> {
        if launch.yields_to.is_none() || !self.state().has_predecessor(launch) {
            return Ok(());
        }
        let folders = launch.volumes.clone();
        let look = move |it: &Self| {
            Ok(folders
                .iter()
                .any(|data| it.volume(Path::new(data)).is_written(&it.store, None).unwrap_or(true)))
        };
        if self.blocking(look).await? {
            self.stirred.notify_one();
            self.agent
                .snapshot
                .clone()
                .wait_for(|it| !it.has_predecessor(launch))
                .await
                .map(drop)?;
        }
        Ok(())
    }

    fn mounts_of(&self, launch: &Launch) -> PathBuf {
        self.folder.join(MOUNTS).join(launch.name.as_str())
    }

    async fn mount_all(self: &Arc<Self>, launch: &Launch) -> Result<()> {
        for ContentMount { path, source, is_synced } in launch.content.clone() {
            let update = if is_synced { Update::Merge } else { Update::IfUnwritten };
            match source {
                Source::Files(tree) => {
                    self.blocking(move |it| symlink(it.store.materialise(tree)?, path)).await?
                }
                Source::Volume(data, tree) => {
                    // The guard goes along, since the work on the disk goes on when the launch is cancelled.
                    let turn = self.changing.take(data.clone().into()).await;
                    self.blocking(move |it| {
                        make_closed(&it.folder.join(LEDGERS))?;
                        it.mount(&it.volume(Path::new(&data)), tree, update, &path)
                            .map(|()| drop(turn))
                    })
                    .await?;
                }
            }
        }
        if !launch.volumes.is_empty() {
            self.launches.fetch_add(1, Ordering::SeqCst);
            self.tell(Event::Launched);
            self.stirred.notify_one();
        }
        Ok(())
    }

    fn mount(&self, folder: &Folder, tree: Digest, update: Update, link: &str) -> io::Result<()> {
        if !folder.apply(&self.store, tree, update)? {
            return symlink(&folder.data, link);
        }
        // A task that mounts the whole volume could put a link in the file's place at any moment. A hard link stays the file.
        let is_file =
            fs::hard_link(folder.data.join(FILE), link).and_then(|()| fs::symlink_metadata(link));
        match is_file.map(|it| it.is_file()) {
            Ok(true) => Ok(()),
            Err(error) if error.kind() == io::ErrorKind::CrossesDevices => Err(io::Error::other(
                "a single file needs a volume on the disk of the agent's work directory; mount its folder instead",
            )),
            Ok(false) | Err(_) => Err(io::Error::other(format!(
                "the volume no longer has its file `{FILE}`; deploy with --sync and --overwrite, or wipe the volume"
            ))),
        }
    }

    async fn fetches(self: &Arc<Self>, items: &[FetchItem]) -> Result<Fetches> {
        let (mut files, mut folders) = (Vec::new(), Vec::new());
        for item in items {
            let Some((name, tree)) = stored(item) else {
                files.push(item.clone());
                continue;
            };
            ensure!(
                !matches!(&*name, "" | "." | "..") && !name.contains(['/', '\0']),
                "`{}` must name a file",
                item.uri
            );
            let place = item.output_file.clone().unwrap_or(name);
            let file = move |Self { store, .. }: &Self| {
                store.tree(tree)?.is_file().then(|| store.materialise(tree)).transpose()
            };
            match self.blocking(file).await? {
                Some(path) => {
                    let uri = path.display().to_string();
                    files.push(FetchItem {
                        uri,
                        cache: false,
                        output_file: Some(place),
                        ..item.clone()
                    });
                }
                None => {
                    folders.push((tree, Path::new(&place).iter().filter(|it| *it != ".").collect()))
                }
            }
        }
        Ok(Fetches { files, folders })
    }

    pub(crate) async fn copy_folders(
        self: &Arc<Self>,
        folders: Vec<(Digest, PathBuf)>,
        sandbox: &Path,
        owner: Option<Owner>,
    ) -> Result<()> {
        let owner = owner.map_or([0, 0], |it| [it.uid, it.gid]);
        for (tree, place) in folders {
            let sandbox = sandbox.to_owned();
            let copied = self
                .blocking(move |it| folder::copy_into(&it.store, tree, &sandbox, &place, owner));
            copied.await.context("cannot copy a folder from the cluster's store")?;
        }
        Ok(())
    }

    /// `None` for the image of a registry.
    pub(crate) async fn served(self: &Arc<Self>, image: &str) -> Result<Option<Served>> {
        let Some(ImageName { path, digest, .. }) = ImageName::of(image).transpose()? else {
            return Ok(None);
        };
        let root = digest.context(
            "an image of the cluster's store needs its digest; `ekiden image list` shows it",
        )?;
        let registry = self.registry.get_or_try_init(|| Registry::open(self)).await?;
        let mut name = registry.name_of(path.name().unwrap_or_default(), root);
        if registry.is_distrusted.load(Ordering::Relaxed) {
            name = as_loaded(&name);
        }
        Ok(Some(Served { root, name, credentials: registry.credentials() }))
    }

    /// Returns whether the engine has yet to pull the image. If it has it, no holder is needed.
    pub(crate) async fn fetch_image(
        self: &Arc<Self>,
        Served { root, name, .. }: &Served,
    ) -> Result<bool> {
        let Some(docker) = &self.agent.docker else { return Ok(false) };
        if docker.image(name).await?.is_some() {
            return Ok(false);
        }
        self.ensure(*root).await.map(|()| true)
    }

    /// Hands an image to an engine that insists on TLS for loopback, as Docker does from 29.10 on if `insecure-registries` is
    /// set at all. That reads every layer, also those that the engine has.
    pub(crate) async fn load_image(
        self: &Arc<Self>,
        Served { root, name, .. }: &Served,
    ) -> Result<String> {
        self.registry
            .get()
            .into_iter()
            .for_each(|it| it.is_distrusted.store(true, Ordering::Relaxed));
        let (docker, root, name) = (self.docker()?, *root, as_loaded(name));
        if docker.image(&name).await?.is_none() {
            let (writer, reader) = tokio::io::duplex(1 << 20);
            let (mut writer, tag) = (SyncIoBridge::new(writer), name.clone());
            let writing = self.blocking(move |it| it.store.save(root, &tag, &mut writer));
            let (written, loaded) =
                tokio::join!(writing, Box::pin(docker.load_image(&name, reader)));
            loaded?;
            written?;
        }
        Ok(name)
    }

    /// The specification with the real places of its content.
    pub(crate) async fn complete<'a>(
        self: &Arc<Self>,
        launch: &Launch,
        mut spec: Cow<'a, Spec>,
    ) -> Result<Cow<'a, Spec>> {
        if let Spec::Docker(container) = spec.as_ref()
            && let Some(served) = self.served(&container.image).await?
            && let Spec::Docker(container) = spec.to_mut()
        {
            container.image = served.name;
        }
        for ContentMount { path, .. } in &launch.content {
            let Ok(target) = tokio::fs::read_link(path).await else { continue };
            let (volumes, seeded) = match spec.to_mut() {
                Spec::Docker(it) => (&mut it.volumes, &mut it.options.seeded_folders[..]),
                Spec::Process(it) => (&mut it.volumes, &mut [][..]),
                Spec::Sandbox(_) => continue,
            };
            let places = volumes.iter_mut().map(|it| &mut it.source).chain(seeded);
            places.filter(|it| *it == path).for_each(|it| *it = target.display().to_string());
        }
        Ok(spec)
    }
}

/// The name and the tree of what is fetched from the store.
fn stored(item: &FetchItem) -> Option<(String, Digest)> {
    let (name, tree) = Digest::split(item.uri.strip_prefix(FILES_PREFIX)?);
    Some((percent_decode_str(name).decode_utf8_lossy().into_owned(), tree?))
}
