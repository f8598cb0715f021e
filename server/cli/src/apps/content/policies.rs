//! Settles what a deploy does to the folders that programs have written to.
//!
//! **Invariants:**
//! * Every folder is decided before the first is changed, so a refused deploy changes nothing.
//! * What a program has written is replaced only in a folder with the policy `sync`, after a yes or with `--overwrite`.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, bail, ensure};
use compose::{Form, Mount, folder_name};
use model::PathId;
use wire::content::{Comparison, Comparisons, FolderPolicy};

use super::trees::folder_names;
use super::{Release, trees_in};
use crate::apps::definition::Definition;
use crate::flags::FolderFlags;
use crate::output::{ask, inert_lines, note, warn};

const MAX_LISTED: usize = 10;

/// What is going to happen to one folder.
struct Decision<'a> {
    id: &'a PathId,
    mount: Mount<'a>,
    /// Is stored, if there is one.
    new_policy: Option<FolderPolicy>,
    /// The conflicts that the user's files replace.
    replaced: Option<String>,
}

impl Release<'_> {
    /// Refuses a flag that names no writable folder, or contradicts another.
    pub(in crate::apps) fn check_policies(
        &self,
        definition: &Definition,
        flags: &FolderFlags,
    ) -> Result<()> {
        let folders = self.folders(definition);
        for (policy, paths) in
            [(FolderPolicy::Keep, &flags.keep), (FolderPolicy::Sync, &flags.sync)]
        {
            for path in paths {
                let Some((id, mount)) = folders.iter().find(|(id, it)| names(path, id, it)) else {
                    let known = BTreeSet::from_iter(
                        folders.iter().map(|(id, it)| self.trees.path_of(id, it.name)),
                    );
                    let known = if known.is_empty() {
                        "none".to_owned()
                    } else {
                        Vec::from_iter(known).join(", ")
                    };
                    bail!(
                        "--{} {path} names no writable folder of this deploy, which has {known}",
                        policy.name()
                    );
                };
                let is_both =
                    policy == FolderPolicy::Sync && given(flags, id, mount) != Some(policy);
                ensure!(!is_both, "{path} has both --keep and --sync; give one of them");
            }
        }
        Ok(())
    }

    /// Finds the written folders that the deploy would change, and has the user decide about each.
    pub(in crate::apps) async fn settle(
        &self,
        definition: &Definition,
        flags: &FolderFlags,
    ) -> Result<()> {
        let (mut seen, mut decisions, mut open) = (BTreeSet::new(), Vec::new(), Vec::new());
        for (id, mount) in self.folders(definition) {
            let mut before = self.deployed.get(id).into_iter().flat_map(trees_in);
            let is_asked_for = flags.overwrite || self.chosen(flags, id, &mount).is_some();
            let owner = if mount.form == Form::Volume { id.parent() } else { Some(id.clone()) };
            if (!is_asked_for && before.any(|it| it.0 == mount)) || !seen.insert((owner, mount)) {
                continue;
            }
            match self.decide(id, mount, flags).await? {
                Ok(decision) => decisions.push(decision),
                Err(question) => open.push(question),
            }
        }
        ensure!(open.is_empty(), "nothing is deployed.\n{}", open.join("\n"));
        for Decision { id, mount, new_policy, replaced } in decisions {
            if new_policy.is_some() || replaced.is_some() {
                self.compare_and(id, mount, new_policy, replaced.is_some()).await?;
            }
            if let Some(paths) = replaced {
                note(&inert_lines(&format!(
                    "Replaced in {} of {id}: {paths}",
                    self.trees.path_of(id, mount.name)
                )));
            }
        }
        Ok(())
    }

    fn chosen(&self, flags: &FolderFlags, id: &PathId, mount: &Mount<'_>) -> Option<FolderPolicy> {
        given(flags, id, mount).or(self.declared.get(mount.name).copied())
    }

    /// The inner error is the question that nobody has answered.
    async fn decide<'d>(
        &self,
        id: &'d PathId,
        mount: Mount<'d>,
        flags: &FolderFlags,
    ) -> Result<Result<Decision<'d>, String>> {
        let path = self.trees.path_of(id, mount.name);
        let Comparisons { policy: stored, written } =
            self.compare(id, mount).await.with_context(|| {
                format!(
                    "cannot tell that {path} of {id} can be updated safely, so nothing is deployed"
                )
            })?;
        let mut policy = self.chosen(flags, id, &mount).or(stored);
        let mut replaced = None;
        if let Some(changes) = changes(&written) {
            let found = inert_lines(&format!(
                "{id} has written to {path}, and this deploy would change there: {changes}"
            ));
            policy = policy.or_else(|| ask_for_policy(found.trim_end()));
            match policy {
                None => return Ok(Err(format!("{}\n{}", found.trim_end(), choices(&path)))),
                Some(FolderPolicy::Keep) => note(&inert_lines(&format!(
                    "{path} of {id} is kept as it is, without your changes; --sync {path} would bring them."
                ))),
                Some(FolderPolicy::Sync) => {
                    replaced =
                        conflicts(&written).filter(|paths| may_replace(id, &path, paths, flags));
                }
            }
        }
        Ok(Ok(Decision { id, mount, new_policy: policy.filter(|_| policy != stored), replaced }))
    }
}

fn names(path: &str, id: &PathId, mount: &Mount<'_>) -> bool {
    path == mount.name || folder_names(id, mount.name).any(|it| it == folder_name(path))
}

fn given(flags: &FolderFlags, id: &PathId, mount: &Mount<'_>) -> Option<FolderPolicy> {
    let has = |paths: &[String]| paths.iter().any(|path| names(path, id, mount));
    has(&flags.keep)
        .then_some(FolderPolicy::Keep)
        .or(has(&flags.sync).then_some(FolderPolicy::Sync))
}

/// The two flags that answer for good.
pub(super) fn choices(path: &str) -> String {
    let path = shlex::try_quote(path).unwrap_or(path.into());
    inert_lines(&format!(
        "  If it holds data, deploy once with --keep {path}: no deploy changes it then.\n  \
         If it holds source, deploy once with --sync {path}: each deploy then brings your changes."
    ))
    .trim_end()
    .to_owned()
}

/// `None` without a terminal, or without a clear answer.
fn ask_for_policy(found: &str) -> Option<FolderPolicy> {
    let question = format!(
        "{found}\n  keep  It holds data. No deploy changes it.\n  sync  It holds source. Each deploy brings your changes.\n\
         Which is it, from now on? [keep/sync]"
    );
    let answer = ask(&question, "").ok()?.to_lowercase();
    FolderPolicy::ALL
        .into_iter()
        .find(|policy| !answer.is_empty() && policy.name().starts_with(&answer))
}

fn may_replace(id: &PathId, path: &str, conflicts: &str, flags: &FolderFlags) -> bool {
    let found = format!("{id} has changed files in {path} that differ here too: {conflicts}");
    let question = format!("{}\nReplace them with yours? [y/N]", inert_lines(&found));
    let is_yes = |answer: String| matches!(&*answer.to_lowercase(), "y" | "yes");
    let may = flags.overwrite || ask(&question, "").is_ok_and(is_yes);
    if !may {
        warn(&format!("{found}. The program's files stay; --overwrite replaces them with yours"));
    }
    may
}

pub(super) fn changes(written: &[Comparison]) -> Option<String> {
    first_few(written.iter().map(|it| (&it.changes[..], it.change_count)))
}

fn conflicts(written: &[Comparison]) -> Option<String> {
    first_few(written.iter().map(|it| (&it.conflicts[..], it.count)))
}

/// The first few paths, if there are any. Each machine has listed some of its own, and counted all.
fn first_few<'a>(machines: impl Iterator<Item = (&'a [String], usize)> + Clone) -> Option<String> {
    let paths = BTreeSet::from_iter(machines.clone().flat_map(|(listed, _)| listed));
    let count = machines.map(|(_, count)| count).fold(paths.len(), usize::max);
    let shown =
        paths.iter().take(MAX_LISTED).map(|it| if it.is_empty() { "." } else { it.as_str() });
    let shown = Vec::from_iter(shown);
    match count - shown.len() {
        0 => (count > 0).then(|| shown.join(", ")),
        more => Some(format!("{} and {more} more", shown.join(", "))),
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
    fn a_flag_names_a_folder_however_its_path_is_spelled() {
        let web = PathId::parse("/shop/web").unwrap();
        let sync =
            |path: &str| FolderFlags { sync: vec![path.to_owned()], ..FolderFlags::default() };
        for name in ["folder.app.data", "web.folder.app.data"] {
            let mount = Mount { form: Form::Volume, name, tree: None };
            for path in ["app/data", "./app/data/", name] {
                assert_eq!(given(&sync(path), &web, &mount), Some(FolderPolicy::Sync), "{path}");
            }
            let other = FolderFlags { overwrite: true, ..sync("app") };
            assert_eq!(given(&other, &web, &mount), None);
        }
    }
}
