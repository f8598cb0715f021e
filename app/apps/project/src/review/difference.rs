//! What the review shows: every field that changes, what that takes back, and what it does to the instances.

use console_data::compose::Remark;
use console_data::project::{DraftChange, Proposal};
use console_data::{Effect, FieldChange, shortened, with_short_digests};
use kit::boot::{Boot, Lang};
use kit::components::Icon;
use leptos::prelude::*;
use serde_json::Value;
use wire::changes::{AppPreview, Difference, Kind};
use wire::projects::{Plan, Source};

use super::Answer;
use crate::Project;
use crate::i18n::{self as say, ProjectWords};
use apps_kit::i18n::definition::phrases;
use apps_kit::i18n::{FormWords, deployments};
use apps_kit::{fit, review};

/// One app, job or secret that changes.
#[derive(Debug, PartialEq)]
struct Line {
    icon: &'static str,
    id: String,
    /// What happens to it as a whole.
    fate: String,
    is_removed: bool,
    /// Each field, with whether its change takes back an edit.
    fields: Vec<(String, bool)>,
}

pub(super) fn view(project: Project, Answer { asked, proposal, plan }: Answer) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let mut all = Vec::new();
    all.extend(proposal.refusal.as_ref().map(|it| banner("danger", "refusal", remark(it))));
    let plan = plan.and_then(|it| {
        it.map_err(|it| all.push(banner("danger", "refusal", it.reason().into_any()))).ok()
    });
    let overtaken = proposal
        .overtaken
        .iter()
        .map(|it| format!("{}: {}", project.name_of(&it.app), deployments::change(lang, it)));
    all.extend(listed("warn", "overtaken", words.changed_meanwhile, overtaken.collect()));
    let deployed = project.page.with(|it| it.source.clone());
    if matches!(asked.change, DraftChange::File { .. })
        && project.unsent.file.get().is_some_and(|it| it.base != deployed)
    {
        all.push(banner("warn", "overtaken", words.file_meanwhile.into_any()));
    }
    if let Some(plan) = plan {
        all.extend(of_plan(project, &proposal, &plan));
    }
    let warnings =
        proposal.warnings.iter().map(|it| view! { <li>{remark(it)}</li> }).collect_view();
    all.extend((!proposal.warnings.is_empty()).then(|| {
        view! { <details data-testid="warnings" open={proposal.warnings.len() <= 3}><summary>{say::warnings(lang, proposal.warnings.len())}</summary><ul>{warnings}</ul></details> }.into_any()
    }));
    if let DraftChange::File { source, .. } = &asked.change {
        all.extend(of_files(&deployed.unwrap_or_default(), source));
    }
    all.into_any()
}

fn of_plan(project: Project, proposal: &Proposal, plan: &Plan) -> Vec<AnyView> {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    if plan.is_empty {
        return vec![view! { <p data-testid="effect">{words.nothing_differs}</p> }.into_any()];
    }
    let lines = lines(lang, proposal, plan);
    let undone = lines.iter().flat_map(|line| {
        line.fields
            .iter()
            .filter(|it| it.1)
            .map(|it| format!("{}: {}", project.name_of(&line.id), it.0))
    });
    let mut all = Vec::from_iter(listed("warn", "undone", words.undoes, undone.collect()));
    let is_explained = |volume: &&String| plan.left_behind.iter().any(|data| data.from == **volume);
    let unmounted =
        proposal.unmounted.iter().filter(|it| !is_explained(it)).map(|it| project.name_of(it));
    all.extend(listed("warn", "unmounted", words.no_longer_mounted, unmounted.collect()));
    all.extend(
        (!plan.locked_by.is_empty()).then(|| banner("warn", "locked", words.locked.into_any())),
    );
    let items = lines.into_iter().map(|Line { icon, id, fate, is_removed, fields }| {
        let fields = fields.into_iter().map(|(text, undoes)| view! { <li class:undoes=undoes><code>{text}</code></li> });
        let name = project.name_of(&id);
        view! { <li data-key=id><Icon name=icon/><b>{name}</b><span class:is-danger=is_removed>{fate}</span><ul>{fields.collect_view()}</ul></li> }
    });
    let names = |ids: &[String]| Vec::from_iter(ids.iter().map(|it| project.name_of(it)));
    let sum = |count: fn(&AppPreview) -> usize| {
        u32::try_from(plan.apps.iter().map(count).sum::<usize>()).unwrap_or(u32::MAX)
    };
    let effect = Effect {
        restarted: sum(|it| it.restarted),
        started: sum(|it| it.started),
        stopped: sum(|it| it.stopped),
    };
    let sentences = [
        Some(phrases::effect(lang, effect)),
        (!plan.runs.is_empty()).then(|| say::runs(lang, &names(&plan.runs))),
        (!plan.volumes.is_empty()).then(|| say::volumes_go(lang, &names(&plan.volumes))),
        (!proposal.staying.is_empty()).then(|| say::staying(lang, &names(&proposal.staying))),
    ];
    let launches = sum(|it| it.restarted + it.started) > 0;
    let fit = proposal.fit.clone().filter(|it| (launches && it.needed > 0) || it.beyond.is_some());
    all.push(
        view! {
            <ul class="changed" data-testid="changes">{items.collect_view()}</ul>
            <p data-testid="effect">{Vec::from_iter(sentences.into_iter().flatten()).join(" ")}</p>
            {fit.map(|it| view! { <div class="fit">{fit::line(lang, &Ok(it))}</div> })}
        }
        .into_any(),
    );
    all
}

fn lines(lang: Lang, proposal: &Proposal, plan: &Plan) -> Vec<Line> {
    let words = ProjectWords::of(lang);
    let line = |icon, id: &str, kind, fields: Vec<FieldChange>, otherwise: String| Line {
        icon,
        id: id.to_owned(),
        fate: match kind {
            Kind::Create => words.is_new.to_owned(),
            Kind::Delete => words.is_removed.to_owned(),
            _ => otherwise,
        },
        is_removed: kind == Kind::Delete,
        fields: fields.iter().map(|it| (field(lang, it), proposal.undoes(id, &it.path))).collect(),
    };
    let apps = plan.apps.iter().map(|app| {
        let text = |path: &str, side: &Option<Value>| {
            let side = side.as_ref()?;
            let plain =
                side.as_str().map(str::to_owned).or_else(|| wording::domains::names(path, side));
            Some(shortened(&with_short_digests(&plain.unwrap_or_else(|| side.to_string()))))
        };
        let change = |it: &Difference| FieldChange {
            path: it.path.clone(),
            from: text(&it.path, &it.before),
            to: text(&it.path, &it.after),
        };
        let changed = app.diff.iter().filter(|_| !matches!(app.kind, Kind::Create | Kind::Delete));
        let [restarted, started, stopped] = [app.restarted, app.started, app.stopped]
            .map(|it| u32::try_from(it).unwrap_or(u32::MAX));
        let effect = phrases::effect(lang, Effect { restarted, started, stopped });
        line("app", &app.id, app.kind, changed.map(change).collect(), effect)
    });
    let jobs = plan.jobs.iter().map(|job| {
        let fields =
            proposal.jobs.iter().filter(|it| it.app == job.id).flat_map(|it| it.fields.clone());
        line("clock", &job.id, job.kind, fields.collect(), words.from_next_run.to_owned())
    });
    let secrets = plan
        .secrets
        .iter()
        .map(|it| line("role", &it.id, it.kind, Vec::new(), words.new_value.to_owned()));
    apps.chain(jobs).chain(secrets).collect()
}

/// A field under the name that the page has for it.
fn field(lang: Lang, change: &FieldChange) -> String {
    let path = change
        .path
        .strip_prefix("env.")
        .or(change.path.strip_prefix("container.docker."))
        .unwrap_or(&change.path);
    deployments::field(lang, &FieldChange { path: path.to_owned(), ..change.clone() })
}

fn of_files(deployed: &Source, edited: &Source) -> Vec<AnyView> {
    let words = FormWords::here();
    let changed = edited
        .files
        .iter()
        .filter(|(path, text)| deployed.files.get(*path).is_some_and(|it| it != *text));
    let diff = |(path, text): (&String, &String)| {
        let diff = review::diff([words.before, words.after], &deployed.files[path], text);
        view! { <section class="compared"><h3 class="mono">{path.clone()}</h3>{diff}</section> }
            .into_any()
    };
    changed.map(diff).collect()
}

fn banner(tone: &'static str, hook: &'static str, content: AnyView) -> AnyView {
    view! { <div class=format!("banner {tone}") role="status" data-testid=hook><Icon name="warn"/><div class="grow">{content}</div></div> }.into_any()
}

/// `None` without items.
fn listed(
    tone: &'static str,
    hook: &'static str,
    head: &'static str,
    items: Vec<String>,
) -> Option<AnyView> {
    let has_any = !items.is_empty();
    let items = items.into_iter().map(|it| view! { <li>{it}</li> }).collect_view();
    has_any.then(|| banner(tone, hook, view! { <b>{head}</b><ul>{items}</ul> }.into_any()))
}

fn remark(Remark { key, text, .. }: &Remark) -> AnyView {
    let piece = |(at, text): (usize, &str)| match at % 2 {
        1 => view! { <code>{text.to_owned()}</code> }.into_any(),
        _ => text.to_owned().into_any(),
    };
    let key = (!key.is_empty()).then(|| view! { <b>{format!("{key}: ")}</b> });
    view! { {key}{text.split('`').enumerate().map(piece).collect_view()} }.into_any()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_field_that_has_drifted_from_the_file_counts_as_undone() {
        let diff = json!([{"path": "mem", "before": 256.0, "after": 128.0}, {"path": "env.A", "before": "1", "after": null},
            {"path": "env.AB", "before": "1", "after": "2"}]);
        let app = json!({"id": "/a/web", "kind": "update", "kept": 0, "restarted": 2, "started": 0, "stopped": 0, "diff": diff});
        let plan = Plan { apps: vec![serde_json::from_value(app).unwrap()], ..Plan::default() };
        let drift = [("/a/web".to_owned(), vec!["mem".to_owned(), "env.A".to_owned()])].into();
        let [line] = &lines(Lang::En, &Proposal { drift, ..Proposal::default() }, &plan)[..] else {
            panic!()
        };
        assert_eq!(line.fate, "2 instances restart.");
        assert_eq!(
            json!(line.fields),
            json!([["memory 256 → 128 MiB", true], ["A 1 → –", true], ["AB 1 → 2", false]])
        );
    }
}
