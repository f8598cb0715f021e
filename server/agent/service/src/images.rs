//! Garbage collection of the images that this agent has pulled. When the engine's disk fills up, the least recently
//! used images are removed first.
//!
//! An image is tracked only if this agent pulled it and it has no additional tags. Images that a user pulled, built or
//! tagged are kept. The engine refuses to remove an image that is still needed by another image or by any container,
//! even an exited one. Agents that share an engine need no coordination: if an image disappears between the pull and
//! container creation, the agent pulls it again.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use containerizer::{Docker, Error, LocalImage, Removal};
use host::clock::Clock;
use host::durable;
use serde::{Deserialize, Serialize};
use tracing::{debug, info, warn};

use super::config::ImageGc;
use super::sandboxes;

/// Maximum number of images that the agent tracks. Beyond this limit, the agent stops tracking the least recently used
/// images. It never deletes an image that it no longer tracks.
const MAX_IMAGES: usize = 10_000;

/// The images of this agent; cheap to clone.
#[derive(Clone)]
pub(super) struct Images(Arc<Inner>);

struct Inner {
    docker: Docker,
    file: PathBuf,
    state: Mutex<State>,
    /// Held while the list of pulled images is saved, so that an older version cannot overwrite a newer one.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct State {
    pulled: BTreeMap<String, Image>,
    /// Number of pending launches that need each image, by image name.
    held: BTreeMap<String, usize>,
}

/// A tracked image; the list is keyed by the engine's image id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Image {
    /// The image name, as given in the task.
    name: String,
    /// The image's tags in the engine right after the pull.
    tags: Vec<String>,
    /// When the image was last used for a container, in milliseconds since 1970. The value on disk may lag behind the
    /// one in memory.
    used_ms: i64,
}

/// The on-disk format of the list of pulled images.
#[derive(Serialize, Deserialize)]
#[serde(tag = "version")]
enum Stored {
    #[serde(rename = "1")]
    V1 { images: BTreeMap<String, Image> },
}

/// Protects an image from removal while a container is created from it.
pub(super) struct Held {
    images: Images,
    name: String,
}

impl Drop for Held {
    fn drop(&mut self) {
        let mut state = self.images.state();
        if let Some(holders) = state.held.get_mut(&self.name) {
            *holders -= 1;
            if *holders == 0 {
                state.held.remove(&self.name);
            }
        }
    }
}

impl Images {
    /// Loads the list of pulled images from `file`. If the file is missing or unreadable, the list starts empty.
    pub(super) fn open(docker: Docker, file: PathBuf) -> Self {
        let pulled = read(&file);
        let state = Mutex::new(State { pulled, ..State::default() });
        Self(Arc::new(Inner { docker, file, state, writing: tokio::sync::Mutex::default() }))
    }

    /// Marks an image as needed by a pending launch, until the returned guard is dropped.
    pub(super) fn hold(&self, name: &str) -> Held {
        let now = Clock.wall().as_millis();
        let mut state = self.state();
        *state.held.entry(name.to_owned()).or_default() += 1;
        for image in state.pulled.values_mut().filter(|image| image.name == name) {
            image.used_ms = now;
        }
        Held { images: self.clone(), name: name.to_owned() }
    }

    /// Adds an image that has just been pulled to the list.
    pub(super) async fn note(&self, name: &str) {
        let found = match self.0.docker.image(name).await {
            Ok(Some(found)) => found,
            Ok(None) => return,
            Err(error) => {
                debug!("could not add image `{name}` to the list of pulled images: {error}");
                return;
            }
        };
        // If the image has more than one tag, someone else had already added it to the engine. Do not list it as an
        // image that this agent pulled.
        let LocalImage { id, tags } = found;
        if tags.len() > 1 {
            return;
        }
        {
            let image = Image { name: name.to_owned(), tags, used_ms: Clock.wall().as_millis() };
            let mut state = self.state();
            state.pulled.insert(id, image);
            while state.pulled.len() > MAX_IMAGES {
                forget_oldest(&mut state.pulled);
            }
        }
        self.write().await;
    }

    /// Checks the disk periodically, and removes images when it is too full.
    pub(super) async fn collect(self, gc: ImageGc) {
        loop {
            tokio::time::sleep(gc.watch_interval).await;
            if let Err(error) = self.free_space(&gc).await {
                debug!("could not remove old images: {error}");
            }
        }
    }

    /// Removes images until enough disk space is free or no removable image is left.
    async fn free_space(&self, gc: &ImageGc) -> Result<(), Error> {
        if self.state().pulled.is_empty() {
            return Ok(());
        }
        let folder = self.0.docker.image_folder().await?;
        for (id, image) in self.oldest_first(gc) {
            let used = disk_usage(&folder).await;
            if used <= 1.0 - gc.disk_headroom {
                break;
            }
            if self.is_held(&image.name) || !self.is_still_ours(&id, &image).await? {
                continue;
            }
            match self.0.docker.remove_image(&id).await? {
                Removal::InUse => {}
                Removal::Removed => {
                    info!(
                        image = %image.name,
                        "removed image `{}` because {:.0} % of the engine's disk is in use", image.name, used * 100.0
                    );
                    self.forget(&id).await;
                }
            }
        }
        Ok(())
    }

    /// The images that may be removed, the least recently used first.
    fn oldest_first(&self, gc: &ImageGc) -> Vec<(String, Image)> {
        let state = self.state();
        let is_excluded = |image: &Image| {
            gc.excluded.iter().any(|name| *name == image.name || image.tags.contains(name))
        };
        let removable = state.pulled.iter().filter(|(_, image)| !is_excluded(image));
        let mut all: Vec<_> = removable.map(|(id, image)| (id.clone(), image.clone())).collect();
        all.sort_by_key(|(_, image)| image.used_ms);
        all
    }

    fn is_held(&self, name: &str) -> bool {
        self.state().held.contains_key(name)
    }

    /// Whether the engine still has the image and nobody has added tags to it since this agent pulled it. If the image
    /// is gone or has new tags, the agent stops tracking it.
    async fn is_still_ours(&self, id: &str, image: &Image) -> Result<bool, Error> {
        let found = self.0.docker.image(id).await?;
        let is_ours = found.is_some_and(|found| found.tags.is_empty() || found.tags == image.tags);
        if !is_ours {
            self.forget(id).await;
        }
        Ok(is_ours)
    }

    async fn forget(&self, id: &str) {
        self.state().pulled.remove(id);
        self.write().await;
    }

    /// Saves the list of pulled images. A failed write is retried on the next change.
    async fn write(&self) {
        let _guard = self.0.writing.lock().await;
        let (file, images) = (self.0.file.clone(), self.state().pulled.clone());
        let written = tokio::task::spawn_blocking(move || write(&file, images)).await;
        if let Ok(Err(error)) = written {
            warn!("could not write `{}`: {error}", self.0.file.display());
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn forget_oldest(pulled: &mut BTreeMap<String, Image>) {
    let oldest = pulled.iter().min_by_key(|(_, image)| image.used_ms).map(|(id, _)| id.clone());
    if let Some(id) = oldest {
        pulled.remove(&id);
    }
}

/// How full the disk that holds `folder` is, as a fraction. Returns 0 if the engine is remote, because its disk cannot
/// be measured.
async fn disk_usage(folder: &Path) -> f64 {
    let folder = folder.to_owned();
    tokio::task::spawn_blocking(move || sandboxes::usage(&folder)).await.unwrap_or(0.0)
}

fn read(file: &Path) -> BTreeMap<String, Image> {
    let text = match std::fs::read(file) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return BTreeMap::new(),
        Err(error) => {
            warn!(
                "could not read `{}`, so images pulled earlier will not be removed: {error}",
                file.display()
            );
            return BTreeMap::new();
        }
    };
    match serde_json::from_slice(&text) {
        Ok(Stored::V1 { images }) => images,
        Err(error) => {
            warn!(
                "`{}` is damaged, so images pulled earlier will not be removed: {error}",
                file.display()
            );
            BTreeMap::new()
        }
    }
}

fn write(file: &Path, images: BTreeMap<String, Image>) -> std::io::Result<()> {
    let content = serde_json::to_vec(&Stored::V1 { images })?;
    durable::replace(file, &content, durable::SHARED).map(drop)
}

#[cfg(test)]
mod tests {
    use containerizer::DockerConfig;
    use tempfile::TempDir;

    use super::*;

    fn image(name: &str, used_ms: i64) -> Image {
        Image { name: name.to_owned(), tags: vec![format!("{name}:latest")], used_ms }
    }

    fn images(file: PathBuf) -> Images {
        Images::open(Docker::new(DockerConfig::default()), file)
    }

    #[tokio::test]
    async fn the_image_list_is_persisted_and_a_damaged_file_loads_as_empty() {
        let folder = TempDir::new().unwrap();
        let file = folder.path().join("pulled-images.json");
        let first = images(file.clone());
        first.state().pulled.insert("sha256:1".to_owned(), image("a", 5));
        first.write().await;
        assert_eq!(images(file.clone()).state().pulled["sha256:1"], image("a", 5));
        let text = std::fs::read_to_string(&file).unwrap();
        assert!(text.starts_with(r#"{"version":"1""#), "{text}");
        std::fs::write(&file, "{").unwrap();
        assert!(images(file).state().pulled.is_empty());
    }

    #[test]
    fn removal_order_is_lru_without_excluded_images_and_holds_are_counted() {
        let folder = TempDir::new().unwrap();
        let images = images(folder.path().join("none"));
        for (id, name, used_ms) in [("1", "a", 30), ("2", "b", 10), ("3", "c", 20), ("4", "d", 5)] {
            images.state().pulled.insert(id.to_owned(), image(name, used_ms));
        }
        let gc = ImageGc {
            disk_headroom: 0.1,
            watch_interval: std::time::Duration::from_secs(1),
            excluded: vec!["d:latest".to_owned()],
        };
        let order = || {
            images.oldest_first(&gc).into_iter().map(|(_, image)| image.name).collect::<Vec<_>>()
        };
        assert_eq!(order(), ["b", "c", "a"]);
        let (held, again) = (images.hold("b"), images.hold("b"));
        assert_eq!(order(), ["c", "a", "b"], "`b` was used last");
        drop(held);
        assert!(images.is_held("b"));
        drop(again);
        assert!(!images.is_held("b"));
    }
}
