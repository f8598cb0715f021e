//! Decides which of the user's paths become volumes, so that paths within or around each other show the same files.
//!
//! The outermost writable path is one volume, and a path within it is a subpath of that. A read-only path around it stays a
//! tree of the store with the volume mounted inside, so that its own files still follow every deploy.
//!
//! **Invariant:** a path that has a volume in the cluster keeps it, also inside another one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::paths::{joined, spelt};

/// One mount of a path of the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Use {
    /// From the project's folder, as it is written. The name of its volume follows from this.
    pub path: String,
    /// Where it is read.
    pub source: String,
    pub is_writable: bool,
    /// Whether its service runs on every agent, where no volume of one agent can follow it.
    pub is_global: bool,
}

/// What the cluster has for a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stored {
    Nothing,
    /// A volume without writes, or one that the project has not mounted for a while. It stays only with a writer.
    Dispensable,
    /// A volume that the services go on seeing, also if none writes any more.
    Data,
    /// The instances have written to copies of their own.
    Copies,
}

/// A path that is a volume, or a copy for each instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    pub path: String,
    pub source: String,
    /// How many mounts show it, or a part of it.
    pub mounts: usize,
    /// Whether it is not one folder on one machine, and so cannot be seen through any other path.
    is_apart: bool,
}

/// The roots of a project, by their paths without `.` and inner `..`.
#[derive(Debug, Default)]
pub struct Layout(BTreeMap<PathBuf, Root>);

impl Layout {
    /// `stored` gets a path in the spelling of a [`Use`].
    pub fn new(uses: &[Use], stored: impl Fn(&str) -> Stored) -> Self {
        let mut by_path = BTreeMap::<_, Vec<&Use>>::new();
        for one in uses {
            let path = cleaned(&one.path);
            for (outer, _) in around(&path).filter(|_| !one.is_global) {
                by_path.entry(outer.to_owned()).or_default();
            }
            by_path.entry(path).or_default().push(one);
        }
        let mut layout = Self::default();
        // A folder sorts before what is in it.
        for (path, uses) in by_path {
            let plain = spelt(&path.to_string_lossy());
            let spellings =
                uses.iter().map(|one| (&one.path, &one.source)).chain([(&plain, &plain)]);
            let known = spellings.clone().find(|(path, _)| stored(path) != Stored::Nothing);
            let Some((written, source)) = known.or(spellings.clone().next()) else { continue };
            let (stored, has_writer) = (stored(written), uses.iter().any(|one| one.is_writable));
            let is_apart =
                stored == Stored::Copies || uses.iter().any(|one| one.is_global && one.is_writable);
            let is_outermost = || layout.shared_around(&path).is_none();
            if stored == Stored::Data
                || (has_writer && (is_apart || stored != Stored::Nothing || is_outermost()))
            {
                layout.0.insert(
                    path,
                    Root { path: written.clone(), source: source.clone(), mounts: 0, is_apart },
                );
            }
        }
        for one in uses {
            let shown = layout.home(one).into_iter().chain(layout.within(one));
            for path in Vec::from_iter(shown.map(|(root, _)| cleaned(&root.path))) {
                layout.0.entry(path).and_modify(|root| root.mounts += 1);
            }
        }
        layout
    }

    /// The root that a mount shows, and the subpath within that, which is empty for all of it. `None` if it shows the
    /// user's files as they are.
    pub fn home(&self, of: &Use) -> Option<(&Root, String)> {
        let path = cleaned(&of.path);
        let whole = self.0.get(&path).map(|root| (root, String::new()));
        whole.or_else(|| self.shared_around(&path).filter(|_| !of.is_global))
    }

    /// The roots that lie inside a mount, each with its path from there.
    pub fn within(&self, of: &Use) -> Vec<(&Root, String)> {
        let outer = cleaned(&of.path);
        if of.is_global || self.0.get(&outer).is_some_and(|root| root.is_apart) {
            return Vec::new();
        }
        let inner = self.0.range(outer.clone()..).take_while(|(path, _)| path.starts_with(&outer));
        let inner = inner.filter(|(_, root)| !root.is_apart).filter_map(|(path, root)| {
            let (_, subpath) = around(path).find(|(folder, _)| *folder == outer)?;
            Some((root, subpath))
        });
        inner.collect()
    }

    /// The root that is exactly this path.
    pub fn at(&self, path: &str) -> Option<&Root> {
        self.0.get(&cleaned(path))
    }

    /// The root of which this path is a part.
    pub fn outer(&self, path: &str) -> Option<&Root> {
        self.shared_around(&cleaned(path)).map(|(root, _)| root)
    }

    pub fn roots(&self) -> impl Iterator<Item = &Root> {
        self.0.values()
    }

    fn shared_around(&self, path: &Path) -> Option<(&Root, String)> {
        let mut roots =
            around(path).filter_map(|(outer, subpath)| Some((self.0.get(outer)?, subpath)));
        roots.find(|(root, _)| !root.is_apart)
    }
}

fn cleaned(path: &str) -> PathBuf {
    joined("", path).into()
}

/// The folders that are known to contain `path`, the innermost first, each with the way from there. The project's folder
/// contains neither `../a` nor `~/a`.
fn around(path: &Path) -> impl Iterator<Item = (&Path, String)> {
    let named = path
        .ancestors()
        .take_while(|inner| inner.file_name().is_some() && *inner != Path::new("~"));
    named
        .filter_map(Path::parent)
        .map(move |outer| (outer, path.trim_prefix(outer).to_string_lossy().into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For each of `PATH[:ro][:global]`, its root with the subpath, and after each `+` a root inside it.
    fn shown(mounts: &[&str], stored: &[(&str, Stored)]) -> Vec<String> {
        let uses = Vec::from_iter(mounts.iter().map(|text| {
            let path = text.split(':').next().unwrap().to_owned();
            Use {
                source: path.clone(),
                path,
                is_writable: !text.contains(":ro"),
                is_global: text.contains(":global"),
            }
        }));
        let stored =
            |path: &str| stored.iter().find(|it| it.0 == path).map_or(Stored::Nothing, |it| it.1);
        let layout = Layout::new(&uses, stored);
        let show = |one| {
            let home = layout
                .home(one)
                .map_or("files".to_owned(), |(root, sub)| format!("{}[{sub}]", root.path));
            home + &String::from_iter(layout.within(one).iter().map(|(_, at)| format!("+{at}")))
        };
        uses.iter().map(show).collect()
    }

    #[test]
    fn the_outermost_writable_path_has_all_that_lie_within_it() {
        assert_eq!(
            shown(&["./a/b/c:ro", "./a/b", "./a", "./ab"], &[]),
            ["./a[b/c]", "./a[b]", "./a[]", "./ab[]"]
        );
        assert_eq!(
            shown(&[".", "./x/../a:ro", "../b:ro", "~/c:ro"], &[]),
            [".[]", ".[a]", "files", "files"]
        );
        assert_eq!(
            shown(&["~/a", "~/a/b", "../c", "../c/d"], &[]),
            ["~/a[]", "~/a[b]", "../c[]", "../c[d]"]
        );
    }

    #[test]
    fn a_path_that_is_only_read_shows_the_volumes_inside_it() {
        assert_eq!(shown(&[".:ro", "./v/pg", "./v/pg/wal", "../c"], &[])[0], "files+v/pg");
        assert_eq!(shown(&["./v:ro", "./v/a:ro"], &[]), ["files", "files"]);
    }

    #[test]
    fn a_path_stays_with_the_data_that_it_has() {
        for stored in [Stored::Data, Stored::Dispensable] {
            assert_eq!(shown(&["./a", "./a/b"], &[("./a/b", stored)]), ["./a[]+b", "./a/b[]"]);
        }
        assert_eq!(shown(&["./a:ro"], &[("./a", Stored::Data)]), ["./a[]"]);
        assert_eq!(shown(&["./a:ro"], &[("./a", Stored::Dispensable)]), ["files"]);
        assert_eq!(shown(&["./a/b"], &[("./a", Stored::Data)]), ["./a[b]"]);
    }

    #[test]
    fn folders_of_which_each_machine_has_its_own_are_not_shared() {
        assert_eq!(shown(&["./a", "./a/b:ro"], &[("./a", Stored::Copies)]), ["./a[]", "files"]);
        assert_eq!(shown(&["./a:ro:global", "./a/b"], &[]), ["files", "./a/b[]"]);
        assert_eq!(shown(&["./a", "./a/b:global"], &[]), ["./a[]", "./a/b[]"]);
    }
}
