//! The rollback dialog's preview of which instances would restart. It updates live while the dialog is open.

use console_data::{ChangeKind, InstanceCounts, RollbackPreview};
use kit::boot::Boot;
use leptos::prelude::*;
use wire::volumes::{DataChoice, LeftBehind};
use wording::left_behind::fate;
use wording::say;

use apps_kit::i18n::deployments;
use apps_kit::i18n::timeline::{self, TimelineWords};
use apps_kit::timeline::{deployment_link, named_line};

#[component]
pub(super) fn Preview(
    preview: Signal<Option<RollbackPreview>>,
    leaves_data: RwSignal<bool>,
) -> impl IntoView {
    let words = TimelineWords::here();
    let content = move || match preview.get() {
        None => view! { <p class="muted">{words.loading}</p> }.into_any(),
        Some(RollbackPreview { refusal: Some(reason), .. }) => {
            view! { <p class="banner danger">{reason}</p> }.into_any()
        }
        Some(found) if found.is_empty() => {
            view! { <p class="banner info">{words.nothing_to_do}</p> }.into_any()
        }
        Some(found) => (question(&found.left_behind, leaves_data), effects(&found)).into_any(),
    };
    view! { <div class="rollback-preview" aria-live="polite" data-testid="preview">{content}</div> }
}

/// Whether the preview has loaded and reports no reason to reject the rollback.
pub(super) fn allows(preview: Signal<Option<RollbackPreview>>, leaves_data: bool) -> bool {
    let is_settled = |it: &RollbackPreview| leaves_data || it.left_behind.is_empty();
    preview
        .with(|preview| preview.as_ref().is_some_and(|it| it.refusal.is_none() && is_settled(it)))
}

/// Asks before an app goes back without its present data.
fn question(all: &[LeftBehind], leaves_data: RwSignal<bool>) -> Option<AnyView> {
    all.first()?;
    let lang = Boot::here().lang;
    let fates = all
        .iter()
        .map(|data| view! { <p>{fate(lang, data, DataChoice::Empty)}</p> })
        .collect_view();
    let banner = view! {
        <div class="banner warn" data-testid="left-behind">
            <div class="grow choices">
                {fates}
                <label class="check">
                    <input type="checkbox" data-testid="data-empty" prop:checked=leaves_data
                        on:change=move |event| leaves_data.set(event_target_checked(&event))/>
                    {say!(lang, "Roll back without the present data", "回滚，且不带上当前数据")}
                </label>
            </div>
        </div>
    };
    Some(banner.into_any())
}

fn effects(preview: &RollbackPreview) -> AnyView {
    let words = TimelineWords::here();
    let lang = Boot::here().lang;
    let apps = preview.apps.iter().map(|(app, counts)| {
        let description = named_line(&app.app, deployments::change(lang, app));
        let effect = (preview.apps.len() > 1).then(|| timeline::effect(lang, *counts));
        view! { <div>{description}<p class="dim">{effect}</p></div> }.into_any()
    });
    let groups =
        preview.groups.iter().map(|group| named_line(&group.id, timeline::group(lang, group)));
    let lines: Vec<AnyView> = apps.chain(groups).collect();
    let locks = (!preview.locked_by.is_empty()).then(|| {
        let links: Vec<AnyView> =
            preview.locked_by.iter().map(String::as_str).map(deployment_link).collect();
        view! { <p class="banner warn">{words.locked}{links}</p> }
    });
    // That no instance restarts goes without saying if the apps are deleted.
    let is_obvious = preview.total == InstanceCounts::default()
        && preview.apps.iter().all(|(app, _)| app.kind == ChangeKind::Removed);
    let total = (!is_obvious)
        .then(|| view! { <p class="banner info">{timeline::effect(lang, preview.total)}</p> });
    let more = timeline::more(lang, preview.unlisted);
    view! { {total}{locks}{lines}{more} }.into_any()
}
