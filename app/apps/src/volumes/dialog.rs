//! The dialogs that wipe, give and delete a volume, and what those that destroy apps say about volumes.

use console_data::{VolumeChoice, VolumesQuery};
use kit::boot::Boot;
use kit::components::Modal;
use leptos::html;
use leptos::prelude::*;

use crate::api::volumes::{self, DELETE, GIVE, WIPE, tag};
use crate::change_form::ChangeForm;
use crate::i18n::phrases;
use crate::i18n::volumes::{self as say, VolumeWords};

/// Renders the dialog that the URL names, once its volume has loaded.
#[component]
pub(super) fn VolumeDialogs(
    subject: Memo<Option<VolumeChoice>>,
    keep_ms: Memo<u64>,
) -> impl IntoView {
    let modal = Modal::here();
    let (kind, id) = (modal.value("modal"), modal.value("subject"));
    // Live updates must neither rebuild an open dialog nor close it.
    let open = Memo::new(move |last: Option<&Option<(&str, VolumeChoice)>>| {
        let action = [WIPE, GIVE, DELETE].into_iter().find(|it| *it == kind.get())?;
        let shown = last.and_then(|it| Some(it.as_ref()?.1.clone()));
        Some((action, shown.into_iter().chain(subject.get()).find(|it| it.id == id.get())?))
    });
    move || open.get().map(|(action, choice)| dialog(action, &choice, keep_ms.get_untracked()))
}

fn dialog(action: &'static str, choice: &VolumeChoice, keep_ms: u64) -> AnyView {
    let (words, lang, id) = (VolumeWords::here(), Boot::here().lang, choice.id.clone());
    let (input, select) = (NodeRef::<html::Input>::new(), NodeRef::<html::Select>::new());
    let (title, help, field) = match action {
        GIVE if choice.takers.is_empty() => (words.give_title, words.no_taker.to_owned(), None),
        GIVE => (
            words.give_title,
            words.give_help.to_owned(),
            Some((words.app.to_owned(), takers(choice, select))),
        ),
        DELETE => {
            let input = view! { <input node_ref=input class="in" id="dialog-input" name="typed" data-testid="dialog-input" autofocus=true autocomplete="off" autocapitalize="off"/> };
            let label = phrases::type_to_confirm(lang, tag(&id));
            (words.delete_title, words.delete_help.to_owned(), Some((label, input.into_any())))
        }
        _ => (words.wipe_title, say::wipe_help(lang, keep_ms), None),
    };
    let field = field.map(|(label, it)| view! { <div class="field"><label for="dialog-input">{label}</label>{it}</div> });
    let app = choice.volumes.first().map(|it| it.app.clone());
    let named: Vec<_> =
        choice.volumes.iter().map(|it| view! { <br/>{say::named(lang, it)} }).collect();
    let volume = id.clone();
    let read = Callback::new(move |()| {
        let typed = input.get_untracked().map(|it| it.value());
        let typed = typed.or_else(|| select.get_untracked().map(|it| it.value()));
        volumes::change(lang, action, &id, &typed.unwrap_or_default()).map(|change| vec![change])
    });
    view! {
        <ChangeForm action=action title=title read=read is_dangerous=action != GIVE>
            <input type="hidden" name="volume" value=volume/>
            <p class="named-volumes"><b>{app}</b>{named}</p>
            <p>{help}</p>
            {field}
        </ChangeForm>
    }
    .into_any()
}

/// Nothing is chosen at first, since a choice may stop a running instance.
fn takers(choice: &VolumeChoice, select: NodeRef<html::Select>) -> AnyView {
    let lang = Boot::here().lang;
    let options = choice.takers.iter().map(|(app, replaced)| {
        let value = replaced.as_ref().map_or_else(|| app.clone(), |it| format!("{app} {}", it.id));
        view! { <option value=value>{say::taker(lang, app, replaced.as_ref())}</option> }
    });
    view! {
        <select node_ref=select class="in" id="dialog-input" name="typed" data-testid="dialog-input" autofocus=true>
            <option value="">{VolumeWords::of(lang).choose}</option>
            {options.collect_view()}
        </select>
    }
    .into_any()
}

/// Says what becomes of the volumes of these apps and groups when they are destroyed.
#[component]
pub(crate) fn DataOfDestroyed(within: Vec<String>) -> impl IntoView {
    let (lang, general) = (Boot::here().lang, VolumeWords::here().any_are_kept);
    // The general sentence stays if there is no answer, or no script to ask.
    let text = RwSignal::new(Some(general.to_owned()));
    Effect::new(move |_| {
        text.set(None);
        let query = VolumesQuery { within: within.clone(), ..VolumesQuery::default() };
        leptos::task::spawn_local(async move {
            text.try_set(match volumes::list(query).await {
                Ok(list) => {
                    (list.held > 0).then(|| say::after_destroy(lang, list.held, list.keep_ms))
                }
                Err(_) => Some(general.to_owned()),
            });
        });
    });
    move || {
        text.get().map(|text| view! { <p class="banner info" role="status" data-testid="data-fate">{text}</p> })
    }
}
