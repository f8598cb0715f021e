//! The dialogs and buttons that change a job. All are forms that the server carries out.

use console_data::forms::Accepted;
use kit::boot::Boot;
use kit::components::{FormDialog, FormFields, Modal, Toasts};
use kit::viewer;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use wire::jobs::{Definition, Job};

use crate::forms::REMOVE;
use crate::i18n::JobWords;
use apps_kit::i18n::AppWords;

/// As for apps, so that the fix of a concern leads here.
pub(super) const EDIT: &str = "edit";

/// A button that acts at once: the name of its form, and its text.
pub(super) fn button(
    action: Signal<(&'static str, &'static str)>,
    job: &str,
    run: Option<u64>,
) -> AnyView {
    let (lang, toasts, is_busy) = (Boot::here().lang, Toasts::here(), StoredValue::new(false));
    let mut fields = vec![("subject".to_owned(), job.to_owned())];
    fields.extend(run.map(|it| ("run".to_owned(), it.to_string())));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        if is_busy.try_update_value(|it| std::mem::replace(it, true)) == Some(false) {
            leptos::task::spawn_local(async move {
                let outcome = kit::api::form::submit(event, lang).await;
                toasts.show(
                    outcome.map_or_else(|it| it.message, |it| it.notice.unwrap_or_default()),
                    None,
                );
                is_busy.try_set_value(false);
            });
        }
    };
    let subject = run.map_or_else(|| job.to_owned(), |it| format!("#{it}"));
    view! {
        <form method="post" action=move || format!("/ui/do/{}", action.get().0) on:submit=submit>
            <FormFields fields=fields/>
            <button type="submit" class="btn sm" aria-label=move || format!("{} {subject}", action.get().1) data-testid=move || action.get().0>{move || action.get().1}</button>
        </form>
    }
    .into_any()
}

/// The dialog that the address names. It keeps the job as it was when it opened.
pub(super) fn all(job: Memo<Job>, id: Memo<String>) -> impl IntoView {
    let kind = Modal::here().value("modal");
    move || match (kind.get().as_str(), id.with(|it| !it.is_empty() && viewer::may_deploy(it))) {
        (EDIT, true) => Some(editor_pages::edit_job(job.get_untracked())),
        (REMOVE, true) => Some(removal(id.get_untracked())),
        _ => None,
    }
}

fn removal(id: String) -> AnyView {
    let (words, toasts, next) = (JobWords::here(), Toasts::here(), RwSignal::new(None::<String>));
    let navigate = use_navigate();
    Effect::new(move |_| {
        next.get().map(|it| {
            navigate(&it, NavigateOptions { replace: true, ..NavigateOptions::default() })
        })
    });
    let accepted = move |it: Accepted| {
        toasts.show(it.notice.unwrap_or_default(), None);
        next.try_set(it.next);
    };
    view! {
        <FormDialog title=words.remove_title action=REMOVE leave=AppWords::here().cancel is_dangerous=true on_accepted=accepted on_close=Modal::here().closing()>
            <input type="hidden" name="subject" value=id.clone()/>
            <p><code>{id}</code></p><p>{words.remove_help}</p>
        </FormDialog>
    }
    .into_any()
}

pub(super) fn pretty(definition: &Definition) -> String {
    serde_json::to_string_pretty(&definition.masked(definition)).unwrap_or_default()
}
