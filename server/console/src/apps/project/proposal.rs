//! Turns a draft into a request of the public API, which the browser then sends with the user's own rights.

use console_data::compose::Remark;
use console_data::project::{Draft, DraftChange, Field, FieldEdit, Proposal};
use console_data::{AppChange, FieldChange};
use jobs_core::Definition;
use kit::backend::ConsoleError;
use marathon_core::project::Amendment;
use marathon_core::run_spec::RunSpec;
use marathon_core::{Settings, Snapshot};
use model::{Instant, PathId};
use serde_json::json;
use wire::content::Lookup;
use wire::projects::Edits;
use wording::{Lang, say};

use super::file::Redeploy;
use super::members::Defined;
use crate::apps::images::Images;
use crate::apps::usage::RowUse;
use crate::apps::{AppsConsole, deployed, difference};

/// More than a person can make, and few enough to be checked at once.
const MAX_EDITS: usize = 2_000;

/// What a draft is worked out against.
pub(super) struct Ground<'a> {
    pub(super) state: &'a Snapshot,
    pub(super) settings: &'a Settings,
    pub(super) group: &'a PathId,
    pub(super) now: Instant,
    pub(super) lang: Lang,
}

impl AppsConsole {
    pub(in crate::apps) async fn propose(&self, draft: Draft) -> Result<Proposal, ConsoleError> {
        let (mut proposal, open) = self.propose_with(draft.clone(), Images::default()).await?;
        if !open.is_empty() {
            proposal = match self.look_up(open).await {
                Ok(images) => self.propose_with(draft, images).await?.0,
                Err(text) => {
                    let refusal = Some(Remark { text, ..Remark::default() });
                    return Ok(Proposal { refusal, request: None, ..proposal });
                }
            };
        }
        proposal.folders = self.without_unwritten(proposal.folders).await;
        Ok(proposal)
    }

    /// Also returns what is to be looked up, if the draft can be deployed.
    async fn propose_with(
        &self,
        draft: Draft,
        images: Images,
    ) -> Result<(Proposal, Vec<Lookup>), ConsoleError> {
        let (group, whole) = self.to_deploy(&draft.group)?;
        let revision = whole.revision_of(&group).to_string();
        let (stored, now) = (super::present_source(&whole, &group), self.observer.marathon.now());
        // The revision must be that of the very state from which the request is made.
        let state = self.observer.scope.as_ref().map(|it| it.view(&whole).into()).unwrap_or(whole);
        let (seen, settings) = (std::sync::Arc::clone(&state), self.observer.marathon.settings());
        let teams = self.teams();
        let planning = self.forecasts.run(move || {
            let lang = Lang::from_tag(&draft.lang).unwrap_or_default();
            let ground = Ground { state: &seen, settings: &settings, group: &group, now, lang };
            let mut proposal = Proposal { revision, ..Proposal::default() };
            let apps = match &draft.change {
                DraftChange::Edits(edits) => {
                    of_edits(&ground, edits, &mut proposal).map(|it| (it, Vec::new()))
                }
                DraftChange::File { source, variables, others, folder } => {
                    let (folder, view) = (folder.as_ref(), &deployed::view(&seen, &group, teams));
                    let redeploy = Redeploy {
                        ground: &ground,
                        view,
                        variables,
                        others,
                        folder,
                        images: &images,
                    };
                    redeploy.propose(source, stored.as_ref(), &mut proposal)
                }
            };
            (proposal, apps)
        });
        Ok(match planning.await? {
            (proposal, Err(refusal)) => {
                (Proposal { refusal: Some(refusal), ..proposal }, Vec::new())
            }
            (proposal, Ok((apps, open))) if apps.is_empty() => (proposal, open),
            (proposal, Ok((apps, open))) => {
                let fit = Some(self.fit_of(&state, apps, false, None).await?);
                (Proposal { fit, ..proposal }, open)
            }
        })
    }
}

/// Returns the new definitions of the apps.
fn of_edits(
    ground: &Ground<'_>,
    all: &[FieldEdit],
    proposal: &mut Proposal,
) -> Result<Vec<RunSpec>, Remark> {
    let Ground { state, settings, group, now, lang, .. } = *ground;
    let refused = |text| Remark { text, ..Remark::default() };
    let count = all.len();
    if count > MAX_EDITS {
        return Err(refused(say!(
            lang,
            "One change can have {MAX_EDITS} edits, but this has {count}.",
            "一次更改最多包含 {MAX_EDITS} 处修改，当前有 {count} 处。"
        )));
    }
    let mut edits = Edits::default();
    for FieldEdit { member: id, field, was, value } in all {
        let found = PathId::parse(id).ok().filter(|it| it.is_within(group));
        let found = found.and_then(|it| Defined::named(state, &it)).ok_or_else(|| {
            refused(say!(
                lang,
                "{id} is gone. Discard its edits.",
                "{id} 已不存在。请放弃对它的修改。"
            ))
        })?;
        let present = found.member(state, now, RowUse::default()).shown(field);
        if present != *was {
            let change =
                FieldChange { path: field.path().to_owned(), from: was.clone(), to: present };
            let fields = vec![change];
            proposal.overtaken.push(AppChange { app: id.clone(), fields, ..AppChange::default() });
        }
        let (edit, text) = (edits.members.entry(id.clone()).or_default(), value.as_deref());
        let text = text.unwrap_or_default().trim();
        let not_a_number = || Remark {
            key: format!("{id} {}", field.path()),
            ..refused(say!(
                lang,
                "`{text}` is not a number that fits here.",
                "`{text}` 不是此处可用的数字。"
            ))
        };
        let amount =
            || text.parse().ok().filter(|it: &f64| it.is_finite()).ok_or_else(not_a_number);
        match field {
            Field::Image => edit.image = Some(text.to_owned()),
            Field::Instances => edit.instances = Some(text.parse().map_err(|_| not_a_number())?),
            Field::Cpus => edit.cpus = Some(amount()?),
            Field::Mem => edit.mem = Some(amount()?),
            Field::Variable(name) => drop(edit.env.insert(name.clone(), value.clone())),
        }
    }
    let context = (settings.default_network_name.as_deref(), state.wall(now));
    let amendment =
        Amendment::of(state, group, &edits, context).map_err(|it| refused(it.explained()))?;
    proposal.jobs = amendment.jobs.iter().filter_map(|it| job_change(state, it)).collect();
    proposal.request = Some(("PATCH".to_owned(), json!(edits).to_string()));
    Ok(amendment.apps)
}

/// The fields in which a job differs from the present one of its id, if there is one.
pub(super) fn job_change(state: &Snapshot, new: &Definition) -> Option<AppChange> {
    let old = &state.jobs.jobs.get(new.id())?.definition.json;
    // A deploy leaves a job paused.
    let new_json = wire::jobs::Definition { paused: old.paused, ..new.json.clone() };
    let [old, new_json] = [old, &new_json].map(|it| {
        // The members of the task stand beside the others, where an app has them, so that passwords are recognised.
        let mut json = json!(wire::jobs::Definition { task: Default::default(), ..it.clone() });
        it.task.iter().for_each(|(name, value)| json[name] = value.clone());
        json
    });
    (old != new_json).then(|| difference::change(new.id().as_str(), Some(&old), Some(&new_json)))
}
