//! Shows what a running deployment is waiting for, and the buttons that promote, pause, resume and roll it back.

use console_data::{DeploymentRow, Wait};
use kit::boot::Boot;
use kit::components::{FormFields, Icon, Modal, Toasts};
use kit::viewer;
use leptos::prelude::*;

use apps_kit::announce::act;
use apps_kit::api::Change;
use apps_kit::api::Control;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::timeline::{self, TimelineWords};

/// The buttons, for somebody who may deploy all apps of the deployment.
#[component]
pub(crate) fn Controls(
    row: Memo<DeploymentRow>,
    /// The app on whose page they stand.
    #[prop(optional)]
    app: Option<String>,
    /// Says what a promotion leads to.
    #[prop(optional)]
    promotion: Option<Signal<String>>,
) -> impl IntoView {
    let modal = Modal::here();
    let id = Memo::new(move |_| row.with(|row| row.id.clone()));
    // Pause and Resume share one button, so that toggling keeps the keyboard focus.
    let toggle = Signal::derive(move || {
        if row.with(|row| row.is_paused) { Control::Resume } else { Control::Pause }
    });
    let is_promotable =
        Memo::new(move |_| row.with(|row| row.waits.iter().any(Wait::is_promotable)));
    move || {
        let (id, app) = (id.get(), app.clone());
        let may_control = |row: &DeploymentRow| {
            viewer::may_deploy_any() && row.apps.iter().all(|app| viewer::may_deploy(app))
        };
        row.with_untracked(may_control).then(|| {
            let (pause, dialog) = (button(id.clone(), app.clone(), toggle, None), id.clone());
            let promote = move || {
                is_promotable.get().then(|| button(id.clone(), app.clone(), Signal::stored(Control::Promote), promotion))
            };
            view! {
                {promote}{pause}
                <a class="btn sm" href=move || modal.href("rollback", &dialog) data-noscroll="" data-testid="btn-rollback">
                    <Icon name="rollback"/>{AppWords::here().roll_back}
                </a>
            }
        })
    }
}

fn button(
    deployment: String,
    app: Option<String>,
    control: Signal<Control>,
    label: Option<Signal<String>>,
) -> AnyView {
    let words = TimelineWords::here();
    let (lang, toasts) = (Boot::here().lang, Toasts::here());
    let mut fields = vec![("subject".to_owned(), deployment.clone())];
    fields.extend(app.map(|app| ("app".to_owned(), app)));
    let submit = move |event: leptos::ev::SubmitEvent| {
        event.prevent_default();
        act(
            lang,
            toasts,
            Change::Control { deployment: deployment.clone(), control: control.get_untracked() },
        );
    };
    let icon_and_label = move || match control.get() {
        Control::Pause => ("pause", words.pause),
        Control::Resume => ("run", words.resume),
        Control::Promote => ("right", words.promote),
    };
    let icon = Signal::derive(move || icon_and_label().0);
    let text = move || label.map_or_else(|| icon_and_label().1.to_owned(), |label| label.get());
    let url = move || format!("/ui/do/{}", control.get().name());
    let test_id = move || format!("btn-{}", control.get().name());
    view! {
        <form method="post" action=url on:submit=submit>
            <FormFields fields=fields/>
            <button type="submit" class="btn sm" class:primary=label.is_some() data-testid=test_id><Icon name=icon/>{text}</button>
        </form>
    }
    .into_any()
}

/// Shows a deployment's status notes: whether it is paused, its upgrade stages, and any draining instances. For an
/// automatic rollback, also shows the reason.
#[component]
pub(crate) fn Waits(
    row: Memo<DeploymentRow>,
    /// The only app whose notes are shown.
    #[prop(optional)]
    app: Option<String>,
) -> impl IntoView {
    let words = TimelineWords::here();
    let lang = Boot::here().lang;
    let waits = Memo::new(move |_| row.with(|row| row.waits.clone()));
    let elapsed_ms = RwSignal::new(0_u64);
    #[cfg(feature = "hydrate")]
    count_from_last_change(waits, elapsed_ms);
    move || {
        let reason = row.with(|row| {
            row.reason
                .as_deref()
                .map(|reason| timeline::rollback_reason(lang, reason, row.reason_zh.as_deref()))
        });
        let paused = row.with(|row| row.is_paused).then(|| words.paused_text.to_owned());
        let causes = waits.get().into_iter().filter_map(|wait| {
            let text = timeline::wait(lang, &wait.cause, elapsed_ms.get());
            match &app {
                Some(app) => (*app == wait.app).then_some(text),
                None => Some(format!("{} · {text}", wait.app)),
            }
        });
        let lines = reason.into_iter().chain(paused).chain(causes);
        let lines: Vec<AnyView> = lines.map(|text| view! { <p>{text}</p> }.into_any()).collect();
        (!lines.is_empty()).then(|| {
            view! { <div class="banner info waits" data-testid="waits"><Icon name="clock"/><div class="grow">{lines}</div></div> }
        })
    }
}

/// Measures the time since `waits` last changed, which drives the countdowns. Counting elapsed time works even if the
/// browser's clock is wrong, whereas comparing the clock with an absolute deadline would not.
#[cfg(feature = "hydrate")]
fn count_from_last_change(waits: Memo<Vec<Wait>>, elapsed_ms: RwSignal<u64>) {
    use std::time::Duration;

    Effect::new(move |_| {
        waits.track();
        elapsed_ms.set(0);
        let start = kit::boot::browser_clock();
        let tick = move || {
            elapsed_ms.try_set(kit::boot::browser_clock().saturating_sub(start));
        };
        if let Ok(timer) = set_interval_with_handle(tick, Duration::from_secs(1)) {
            on_cleanup(move || timer.clear());
        }
    });
}
