//! The ways to add something, and the one editor for apps, jobs and compose files.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod api;
pub mod database;
mod editor;
mod folder;
mod form;
mod i18n;
mod strategy;

use console_data::AppDetail;
use kit::components::{Icon, Modal};
use kit::{lazy_dialog, lazy_view, viewer};
use leptos::prelude::*;
use wire::jobs::Job;

use crate::editor::{Editor, Running, Start, Subject};
use crate::i18n::AddWords;
use app_definition::{fixed, json, template};
use apps_kit::api::batch::is_id;
use apps_kit::definition_text::text;

/// The form below `/ui/do` that stores a job.
pub const SAVE_JOB: &str = "save-job";

/// What can be added beside an app. They open the dialogs of [`NewApp`].
#[component]
pub fn AddButtons() -> impl IntoView {
    let (words, modal) = (AddWords::here(), Modal::here());
    let button = |(kind, icon, text): (&'static str, &'static str, &'static str)| {
        view! { <a class="btn" href=move || modal.href(kind, "") data-noscroll="" data-testid=kind><Icon name=icon/>{text}</a> }.into_any()
    };
    let all = [
        ("new-compose", "file", words.compose),
        ("new-job", "clock", words.job),
        ("new-database", "volume", words.database),
    ];
    view! { <div class="row add" role="group" aria-label=words.add>{Vec::from(all.map(button))}</div> }.into_any()
}

/// Renders the dialog for a new app, project, job or database if the URL's `modal` parameter asks for it.
#[component]
pub fn NewApp(
    /// Id of the group being viewed; empty for the root.
    group: Memo<String>,
) -> impl IntoView {
    let modal = Modal::here();
    let (kind, name) = (modal.value("modal"), modal.value("template"));
    move || {
        let kind = kind.get();
        // The last is the name that older links have.
        matches!(&*kind, "new-app" | "new-compose" | "new-job" | "new-database" | "create-job")
            .then(|| {
                let (group, name, close) =
                    (group.get_untracked(), name.get_untracked(), modal.closing());
                lazy_dialog!(
                    editor,
                    new_app(kind: String, group: String, name: String, close: Callback<()>)
                )
            })
    }
}

/// The dialog `kind`, with the template `name`.
fn new_app(kind: String, group: String, name: String, close: Callback<()>) -> AnyView {
    let group = viewer::group_for_new(group.trim_end_matches('/'));
    let from = |name| prefix_id_with_group(&group, template(name));
    let (initial, is_json, subject) = match &*kind {
        "new-database" => return database::dialog(&group, name == "beside-file", close),
        "new-compose" => (String::new(), true, Subject::Compose(group)),
        "new-app" if name != "job" => (from(&name), name == "json", Subject::New(group)),
        _ if name == "attached" => (from("attached-job"), false, Subject::Job(None)),
        _ => (from("job"), false, Subject::Job(None)),
    };
    view! { <Editor subject=subject initial=initial is_json=is_json close=close/> }.into_any()
}

/// The editor for a job that exists. It keeps the job as it was when it opened.
pub fn edit_job(job: Job) -> AnyView {
    lazy_dialog!(editor, job_editor(job: Job))
}

fn job_editor(job: Job) -> impl IntoView {
    // The browser has the task's members sorted, and the server must render the same page.
    let mut definition = job.definition.clone();
    if let Some(it) = &mut definition {
        it.task.sort_keys();
        it.task.values_mut().for_each(serde_json::Value::sort_all_objects);
    }
    let initial = serde_json::to_string(&definition).ok().and_then(|it| json::pretty(&it));
    let subject = Subject::Job(Some((job.id, job.version)));
    view! { <Editor subject=subject initial=initial.unwrap_or_default() is_json=false close=Modal::here().closing()/> }
}

/// The editor's section Strategy as a page, which also serves pods and needs no JavaScript.
pub fn strategy_page(detail: Memo<AppDetail>) -> AnyView {
    lazy_view!(Page, editor, strategy_alone(detail: Memo<AppDetail>))
}

fn strategy_alone(detail: Memo<AppDetail>) -> impl IntoView {
    // The editor has fields with the same ids.
    let (id, modal) =
        (Memo::new(move |_| detail.with(|it| it.row.id.clone())), Modal::here().value("modal"));
    let is_covered = Memo::new(move |_| matches!(&*modal.get(), "edit" | "apply"));
    move || (!is_covered.get()).then(|| view! { <strategy::Sheet detail=detail app=id.get()/> })
}

/// Prefixes the template's app id with `group`, and returns the resulting definition.
fn prefix_id_with_group(group: &str, template: &str) -> String {
    const ID: &str = "\"id\": \"";
    if is_id(group) {
        template.replacen(ID, &format!("{ID}{group}/"), 1)
    } else {
        template.to_owned()
    }
}

/// Renders the "Edit Application" or "Apply Older Version" dialog if the URL asks for that dialog.
#[component]
pub fn EditApp(detail: Memo<AppDetail>) -> impl IntoView {
    let modal = Modal::here();
    let kind = modal.value("modal");
    let (version, fix) = (modal.value("version"), modal.value("fix"));
    let request = Memo::new(move |_| match kind.get().as_str() {
        "edit" => Some((false, version.get(), fix.get())),
        "apply" => Some((true, version.get(), String::new())),
        _ => None,
    });
    move || {
        let (is_applied, version, fix) = request.get()?;
        let close = modal.closing();
        Some(lazy_dialog!(
            editor,
            edit_app(
                detail: Memo<AppDetail>,
                is_applied: bool,
                version: String,
                fix: String,
                close: Callback<()>,
            )
        ))
    }
}

fn edit_app(
    detail: Memo<AppDetail>,
    is_applied: bool,
    version: String,
    fix: String,
    close: Callback<()>,
) -> Option<impl IntoView> {
    // The app's current definition. It includes any changes that other users make while the dialog is open.
    let latest = Memo::new(move |_| {
        detail.with(|detail| detail.versions.first().map(|newest| text(&newest.definition)))
    });
    let running = untrack(|| detail.with(|detail| running(detail, latest, &version, is_applied)));
    let (mut initial, mut running) = running?;
    running.strategy = (!running.now.is_pod()).then(|| strategy::Draft::of(detail));
    let proposed = wire::lean::from_str(&fix).ok().and_then(|fix| fixed(&running.now, &fix));
    if let Some(proposed) = proposed.filter(|proposed| *proposed != running.now) {
        initial = text(&proposed);
        running.start = Start::Fixing(proposed);
    }
    let subject = Subject::Running(Box::new(running));
    Some(view! { <Editor subject=subject initial=initial is_json=false close=close/> })
}

/// Returns the editor's initial JSON and the app being edited; `None` if the requested version no longer exists.
fn running(
    detail: &AppDetail,
    latest: Memo<Option<String>>,
    version: &str,
    is_applied: bool,
) -> Option<(String, Running)> {
    let now = &detail.versions.first()?.definition;
    let named = detail.versions.iter().find(|row| row.version == version);
    let initial = if version.is_empty() { now } else { &named?.definition };
    let running = Running {
        now: now.clone(),
        start: if is_applied { Start::Restoring(initial.clone()) } else { Start::Editing },
        instances: detail.row.tally.running,
        latest,
        strategy: None,
    };
    Some((text(initial), running))
}

#[cfg(test)]
mod tests {
    use console_data::{Definition, VersionRow};
    use wire::marathon::App;

    use super::*;

    #[test]
    fn a_new_apps_id_is_prefixed_with_the_current_group() {
        assert!(prefix_id_with_group("/shop", template("")).contains("\"id\": \"/shop/\""));
        assert!(
            prefix_id_with_group("/shop", template("nginx")).contains("\"id\": \"/shop/nginx\"")
        );
        for group in ["", "/", "/a\", \"cmd\": \"b"] {
            assert_eq!(prefix_id_with_group(group, template("")), template(""), "{group}");
        }
    }

    #[test]
    fn editing_can_start_from_an_older_version() {
        let version = |version: &str, mem| VersionRow {
            version: version.to_owned(),
            definition: Definition::App(Box::new(App {
                id: "/a".to_owned(),
                mem,
                ..App::default()
            })),
            ..VersionRow::default()
        };
        let versions = vec![version("2", 64.0), version("1", 32.0)];
        let detail = AppDetail { versions, ..AppDetail::default() };
        let owner = Owner::new();
        let latest = owner.with(|| Memo::new(|_| None));
        let initial = |version, is_applied| running(&detail, latest, version, is_applied);
        let (now, _) = initial("", false).unwrap();
        assert!(now.contains("\"mem\": 64.0"), "{now}");
        let (older, running) = initial("1", true).unwrap();
        assert!(older.contains("\"mem\": 32.0"), "{older}");
        let Start::Restoring(restored) = running.start else { panic!("{:?}", running.start) };
        assert_eq!((text(&running.now), text(&restored)), (now, older));
        assert!(initial("0", true).is_none());
    }
}
