//! Finds the writable folders about which a deploy of a file needs the user's word.

use std::collections::BTreeSet;

use compose::{Mount, Project};
use console_data::project::FolderQuestion;
use marathon_core::Snapshot;
use marathon_core::run_spec::Folder;
use model::VolumePath;
use serde_json::json;
use wire::content::{COMPARE_PATH, Compare, Comparisons};

use crate::apps::AppsConsole;

/// Those for which the file has a new policy, and those without any that get other files. Each request has the deployed tree,
/// which the store is sure to have.
pub(super) fn questions(state: &Snapshot, project: &Project) -> Vec<FolderQuestion> {
    let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
    for member in &project.members {
        let Some(deployed) = state.present_spec(&member.id) else { continue };
        for (new, item) in Mount::all(&member.definition) {
            let folder = match VolumePath::new(project.group.clone(), new.name) {
                Ok(path) if new.form == compose::Form::Volume => Folder::Volume(path),
                _ => Folder::Copies(member.id.clone(), new.name.to_owned()),
            };
            let Some(old) = Folder::all_of(deployed).find(|old| old.folder == folder) else {
                continue;
            };
            let (stored, declared) =
                (state.policy_of(&folder), project.policies.get(new.name).copied());
            let is_open = if declared.is_some() {
                declared != stored
            } else {
                stored.is_none() && new.tree != Some(old.tree)
            };
            if is_open && seen.insert(marathon_core::folders::key_of(&folder)) {
                let host_path = Mount { tree: Some(old.tree), ..new }.host_path();
                all.push(FolderQuestion {
                    path: item["containerPath"].as_str().unwrap_or_default().to_owned(),
                    request: Compare {
                        app: member.id.to_string(),
                        host_path,
                        policy: declared,
                        overwrite: false,
                    },
                });
            }
        }
    }
    all
}

impl AppsConsole {
    /// Drops the questions about folders that the agents find unwritten, since those simply follow the deploy.
    pub(super) async fn without_unwritten(
        &self,
        questions: Vec<FolderQuestion>,
    ) -> Vec<FolderQuestion> {
        let mut needed = Vec::new();
        for question in questions {
            if question.request.policy.is_some() || !self.is_unwritten(&question.request).await {
                needed.push(question);
            }
        }
        needed
    }

    async fn is_unwritten(&self, request: &Compare) -> bool {
        let answer = self.call("POST", COMPARE_PATH, Some(json!(request).to_string())).await;
        serde_json::from_str::<Comparisons>(&answer.unwrap_or_default())
            .is_ok_and(|found| found.written.is_empty())
    }
}
