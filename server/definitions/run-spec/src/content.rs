//! What a definition takes from the content store: its images, and the trees that it mounts or fetches.

use model::content::{COPY_PREFIX, Digest, FILES_PREFIX, ImageName};

use crate::{Body, Fetch, RunSpec, Storage};

/// With this label set to `true`, an instance leaves its own volumes behind when their machine is lost or drained.
pub const MAY_START_EMPTY_LABEL: &str = "EKIDEN_MAY_START_EMPTY";

/// A file or a folder in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tree {
    /// What people call it.
    pub name: String,
    pub root: Digest,
}

/// A volume that each instance has for itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnCopy {
    /// Tells it from the app's other ones.
    pub name: String,
    /// What is copied into it. Without this, the image fills it.
    pub tree: Option<Digest>,
}

/// An image or a tree that a definition names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    pub digest: Digest,
    /// As in the definition, without the digest and the prefix of a host path.
    pub name: String,
    pub is_image: bool,
}

impl Tree {
    /// Reads `files:NAME@sha256:…`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (name, root) = Digest::split(text.strip_prefix(FILES_PREFIX)?);
        Some(Self { name: name.to_owned(), root: root? })
    }

    /// How a definition and a task name it.
    pub fn host_path(&self) -> String {
        format!("{FILES_PREFIX}{}@{}", self.name, self.root)
    }
}

impl OwnCopy {
    /// Tells it from a named volume of the same definition.
    pub fn key(&self) -> String {
        format!("{COPY_PREFIX}{}", self.name)
    }

    pub(crate) fn host_path(&self) -> String {
        format!("{COPY_PREFIX}{}", Digest::join(&self.name, self.tree))
    }
}

impl Fetch {
    /// What it takes from the store. The name is still percent-encoded.
    pub fn tree(&self) -> Option<Tree> {
        Tree::parse(&self.uri)
    }
}

impl RunSpec {
    /// Its images of the store, pinned or not.
    pub fn stored_images(&self) -> impl Iterator<Item = ImageName> {
        self.workloads().iter().filter_map(|it| ImageName::of(&it.image()?.image)?.ok())
    }

    /// All that the store must have for it. A root may come more than once.
    pub fn roots(&self) -> impl Iterator<Item = Root> {
        let images = self.stored_images().filter_map(|it| {
            let digest = it.digest?;
            Some(Root {
                digest,
                name: ImageName { digest: None, ..it }.to_string(),
                is_image: true,
            })
        });
        let mounted = self.volumes().filter_map(|it| {
            let (name, root) = match &it.storage {
                Storage::Files(it) => (&it.name, it.root),
                Storage::Copy(it) => (&it.name, it.tree?),
                Storage::Named(it) => (&it.name, it.tree?),
                Storage::Host(_) | Storage::Persistent(_) | Storage::External(_) => return None,
            };
            Some(Tree { name: name.clone(), root })
        });
        let fetched = self.workloads().iter().flat_map(|it| &it.fetch).filter_map(Fetch::tree);
        let trees = mounted.chain(fetched);
        images.chain(trees.map(|it| Root { digest: it.root, name: it.name, is_image: false }))
    }

    /// The volumes that each instance has for itself.
    pub fn own_copies(&self) -> impl Iterator<Item = &OwnCopy> {
        self.volumes()
            .filter_map(|it| if let Storage::Copy(it) = &it.storage { Some(it) } else { None })
    }

    /// Whether it has any of those.
    pub fn has_own_copies(&self) -> bool {
        self.own_copies().next().is_some()
    }

    /// Whether each instance has a lasting number, which its names and its own volumes go by.
    pub fn is_numbered(&self) -> bool {
        self.identity().is_some() || self.has_own_copies()
    }

    /// Whether its owner would rather have an instance start on new volumes than wait for a machine.
    pub fn may_start_empty(&self) -> bool {
        self.labels().get(MAY_START_EMPTY_LABEL).is_some_and(|it| it == "true")
    }

    /// Gives each image of the store that has no digest the one that `pushed` knows for its tag, which is `latest` by default.
    pub fn pin_images(&mut self, pushed: impl Fn(&ImageName) -> Option<Digest>) {
        let pin = |image: &mut String| {
            let name = ImageName::of(image).and_then(Result::ok);
            let Some(mut name) = name.filter(|it| it.digest.is_none()) else { return };
            name.tag.get_or_insert_with(|| "latest".to_owned());
            if let Some(digest) = pushed(&name) {
                *image = ImageName { digest: Some(digest), ..name }.to_string();
            }
        };
        let workloads = match &mut self.body {
            Body::App { workload, .. } => std::slice::from_mut(workload),
            Body::Pod(pod) => {
                let containers = pod.contents.containers.iter_mut().flatten();
                containers.filter_map(|it| it.image.as_mut()?.id.as_mut()).for_each(&pin);
                &mut pod.workloads[..]
            }
        };
        let images = workloads.iter_mut().filter_map(|it| it.container.as_mut()?.docker.as_mut());
        images.for_each(|it| pin(&mut it.image));
    }
}
