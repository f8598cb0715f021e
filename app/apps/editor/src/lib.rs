//! Dialogs that create an app, edit one, or restore an earlier version.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]
#![expect(
    unreachable_pub,
    reason = "the component macro generates `pub` items even for private components"
)]

mod api;
mod editor;
mod form;
mod i18n;

use console_data::AppDetail;
use kit::components::Modal;
use kit::{lazy_dialog, viewer};
use leptos::prelude::*;

use crate::editor::{Editor, Running, Start, Subject};
use app_definition::{fixed, template};
use apps_common::api::batch::is_id;
use apps_common::definition_text::text;

/// Renders the "New Application" dialog if the URL's `modal` parameter asks for it.
#[component]
pub fn NewApp(
    /// Id of the group being viewed; empty for the root.
    group: Memo<String>,
) -> impl IntoView {
    let modal = Modal::here();
    let kind = modal.value("modal");
    let name = modal.value("template");
    let is_open = Memo::new(move |_| kind.with(|kind| kind == "new-app"));
    move || {
        is_open.get().then(|| {
            let (group, name, close) =
                (group.get_untracked(), name.get_untracked(), modal.closing());
            lazy_dialog!(editor, new_app(group: String, name: String, close: Callback<()>))
        })
    }
}

/// The editor with the template `name`.
fn new_app(group: String, name: String, close: Callback<()>) -> impl IntoView {
    let group = viewer::group_for_new(&group);
    let initial = prefix_id_with_group(&group, template(&name));
    view! { <Editor subject=Subject::New(group) initial=initial is_json=name == "json" close=close/> }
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
        Some(
            lazy_dialog!(editor, edit_app(detail: Memo<AppDetail>, is_applied: bool, version: String, fix: String, close: Callback<()>)),
        )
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
    let proposed = serde_json::from_str(&fix).ok().and_then(|fix| fixed(&running.now, &fix));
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
