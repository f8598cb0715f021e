//! The choices about data that a deploy needs before it can begin.

use std::collections::BTreeMap;

use console_data::project::{FolderQuestion, Proposal};
use kit::boot::Boot;
use kit::components::Icon;
use leptos::prelude::*;
use wire::content::{Compare, FolderPolicy};
use wire::projects::Plan;
use wire::volumes::DataChoice;
use wording::say;

use super::Answer;

#[derive(Clone, Copy, Default)]
pub(super) struct Choices {
    pub(super) data: RwSignal<DataChoice>,
    folders: RwSignal<BTreeMap<String, FolderPolicy>>,
}

impl Choices {
    /// `proposal` with the chosen policies; `None` while a choice is missing.
    pub(super) fn answered(self, mut proposal: Proposal, plan: &Plan) -> Option<Proposal> {
        for FolderQuestion { request, .. } in &mut proposal.folders {
            let chosen = self.folders.with(|all| all.get(&key(request)).copied());
            request.policy = Some(request.policy.or(chosen)?);
        }
        plan.left_behind.iter().all(|data| self.data.get().settles(data)).then_some(proposal)
    }

    pub(super) fn view(self, Answer { proposal, plan, .. }: &Answer) -> AnyView {
        let left_behind = plan.iter().flatten().flat_map(|plan| plan.left_behind.clone()).collect();
        let open = proposal.folders.iter().filter(|question| question.request.policy.is_none());
        let folders = Vec::from_iter(open.map(|question| self.folder(question)));
        (apps_kit::left_behind::question(left_behind, self.data), folders).into_any()
    }

    fn folder(self, FolderQuestion { path, request }: &FolderQuestion) -> AnyView {
        let (lang, app) = (Boot::here().lang, &request.app);
        let radio = |policy: FolderPolicy, label: String| {
            let (name, chosen) = (key(request), key(request));
            let is_chosen = self.folders.with_untracked(|all| all.get(&name) == Some(&policy));
            view! {
                <label class="check">
                    <input type="radio" name=name data-testid=format!("folder-{}", policy.name()) checked=is_chosen
                        on:change=move |_| _ = self.folders.write().insert(chosen.clone(), policy)/>
                    {label}
                </label>
            }
        };
        let found = say!(
            lang,
            "{app} has written to {path}, and this deploy brings other files for it. What does it hold, from now on?",
            "{app} 已向 {path} 写入数据，而此次部署带来了不同的文件。今后该目录存放的是什么？"
        );
        view! {
            <div class="banner warn" role="group" data-testid="written-folder">
                <Icon name="warn"/>
                <div class="grow choices">
                    <p>{found}</p>
                    {radio(FolderPolicy::Keep, say!(lang, "Data: no deploy changes it", "数据：部署不会更改它"))}
                    {radio(FolderPolicy::Sync, say!(lang, "Source: each deploy brings your changes", "源文件：每次部署都带来你的更改"))}
                </div>
            </div>
        }
        .into_any()
    }
}

fn key(request: &Compare) -> String {
    format!("{} {}", request.app, request.host_path)
}
