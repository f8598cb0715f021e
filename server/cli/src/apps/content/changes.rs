//! Shows which files of a tree change, and on request the lines of small texts.

use std::collections::BTreeSet;
use std::path::Path;

use compose::Form;
use content_store::tree::{Entry, Kind, Tree};
use http::Method;
use model::content::{Digest, Permissions};
use wire::content::PATH;

use super::trees::Scanned;
use super::{Release, trees_in};
use crate::apps::definition::Definition;
use crate::apps::diff;
use crate::flags::DeployFlags;
use crate::output::{BOLD, DIM, GREEN, PLAIN, RED, paint};

const MAX_LISTED: usize = 30;
/// The most bytes of a text whose lines are compared.
const MAX_TEXT: u64 = 64 << 10;

/// A path with its old and its new entry.
type Change<'a> = (&'a Path, Option<&'a Entry>, Option<&'a Entry>);

impl Release<'_> {
    /// A tree whose predecessor cannot be read is left out, since the diff of its app has both digests.
    pub(in crate::apps) async fn file_diffs(
        &self,
        definition: &Definition,
        flags: &DeployFlags,
    ) -> String {
        let (mut text, mut seen) = (String::new(), BTreeSet::new());
        for (id, json) in definition.runnables() {
            for (mount, root) in trees_in(json) {
                let mut before = self.deployed.get(id).into_iter().flat_map(trees_in);
                if let Some((_, old)) = before.find(|it| it.0.name == mount.name)
                    && old != root
                    && seen.insert((old, root))
                    && let Some(new) = self.trees.get(root)
                    && let Some(lines) =
                        Box::pin(self.tree_diff(mount.name, old, &new, flags)).await
                {
                    text +=
                        &(paint(BOLD, &format!("files {} of {id}", mount.name)) + "\n" + &lines);
                    if mount.form != Form::Files
                        && !new.tree.is_file()
                        && new.tree.entries().len() == 1
                    {
                        text += "  The folder is empty here, so nothing changes where a program has written.\n";
                    }
                }
            }
        }
        text
    }

    async fn tree_diff(
        &self,
        name: &str,
        root: Digest,
        new: &Scanned,
        flags: &DeployFlags,
    ) -> Option<String> {
        let old = Tree::parse(&self.blob(root, root).await?).ok()?;
        let (all, mut text) = (between(&old, &new.tree), String::new());
        for &(path, before, after) in all.iter().take(MAX_LISTED) {
            let own = if new.tree.is_file() { name } else { "." };
            let shown = if path.is_empty() { own.into() } else { path.to_string_lossy() };
            let mut lines = None;
            if flags.show_values
                && let Some(((old, _), (digest, size))) = small(before).zip(small(after))
                && old != digest
                && let Some(after) = new.read(path, size).ok().and_then(text_of)
                && let Some(before) = self.blob(root, old).await.and_then(text_of)
            {
                lines = Some(diff::of_texts(&shown, [Some(&before), Some(&after)]));
            }
            text += &line(&shown, before, after, lines);
        }
        if let more @ 1.. = all.len().saturating_sub(MAX_LISTED) {
            text += &(paint(DIM, &format!("  and {more} more")) + "\n");
        }
        Some(text)
    }

    async fn blob(&self, root: Digest, blob: Digest) -> Option<Vec<u8>> {
        let path = format!("{PATH}/{root}/blobs/{blob}");
        self.api.client.call(Method::GET, &path, Vec::new()).await.ok().map(Vec::from)
    }
}

fn between<'a>(old: &'a Tree, new: &'a Tree) -> Vec<Change<'a>> {
    let (old, new) = (old.entries(), new.entries());
    let paths = BTreeSet::from_iter(old.keys().chain(new.keys()));
    let all = paths.into_iter().map(|it| (it.as_path(), old.get(it), new.get(it)));
    all.filter(|(_, before, after)| before != after).collect()
}

fn small(entry: Option<&Entry>) -> Option<(Digest, u64)> {
    match entry?.kind {
        Kind::File { digest, size } if size <= MAX_TEXT => Some((digest, size)),
        _ => None,
    }
}

fn text_of(bytes: Vec<u8>) -> Option<String> {
    String::from_utf8(bytes).ok().filter(|it| !it.contains('\0'))
}

/// What is shown for one path. `lines` are those of a text that changes.
fn line(
    path: &str,
    before: Option<&Entry>,
    after: Option<&Entry>,
    lines: Option<String>,
) -> String {
    let (before, after) = match (before, after) {
        (Some(before), Some(after)) => (before, after),
        (None, _) => return paint(GREEN, &format!("  + {path}")) + "\n",
        (_, None) => return paint(RED, &format!("  - {path}")) + "\n",
    };
    let mut text = String::new();
    if before.permissions != after.permissions {
        let [old, new] = [before, after]
            .map(|it| it.permissions)
            .map(|Permissions { mode, uid, gid }| format!("{mode:o} {uid}:{gid}"));
        text += &(paint(PLAIN, &format!("  ~ {path}: mode and owner {old} become {new}")) + "\n");
    }
    if before.kind != after.kind {
        text += &lines.unwrap_or_else(|| paint(PLAIN, &format!("  ~ {path}")) + "\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_removed_and_changed_files_are_listed() {
        let tree = |files: &[(&str, &str, u8)]| {
            let lines = files.iter().map(|(mode, name, it)| {
                format!("f {mode} 0 0 {name} 1 {}\n", Digest([*it; 32]).hex())
            });
            Tree::parse(
                format!("ekiden-files 1\nd 755 0 0 .\n{}", String::from_iter(lines)).as_bytes(),
            )
            .unwrap()
        };
        let old = tree(&[("644", "a", 1), ("644", "b", 1), ("644", "key", 1), ("644", "same", 1)]);
        let new = tree(&[("644", "b", 2), ("644", "c", 1), ("600", "key", 1), ("644", "same", 1)]);
        let all = between(&old, &new).into_iter();
        let text = String::from_iter(
            all.map(|(path, old, new)| line(path.to_str().unwrap(), old, new, None)),
        );
        assert_eq!(
            anstream::adapter::strip_str(&text).to_string(),
            "  - a\n  ~ b\n  + c\n  ~ key: mode and owner 644 0:0 become 600 0:0\n"
        );
    }
}
