//! The dialogs about a volume, and what those that destroy apps say about volumes.

use console_data::{VolumeChoice, VolumesQuery};
use kit::boot::Boot;
use kit::components::{Modal, dialog_field};
use leptos::prelude::*;

use super::copy_fields;
use crate::api::{
    self as volumes, ACCEPT, CREATE, DELETE, GIVE, MOVE, PROTECT, REMOVE, RESTORE, WIPE, tag,
};
use crate::i18n::copies::CopyWords;
use crate::i18n::{self as say, VolumeWords};
use crate::upload::{self, UPLOAD};
use apps_kit::change_form::ChangeForm;
use apps_kit::i18n::phrases;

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
        let action = [WIPE, GIVE, DELETE, RESTORE, MOVE, PROTECT, ACCEPT, CREATE, REMOVE, UPLOAD]
            .into_iter()
            .find(|it| *it == kind.get())?;
        let shown = last.and_then(|it| Some(it.as_ref()?.1.clone()));
        Some((action, shown.into_iter().chain(subject.get()).find(|it| it.id == id.get())?))
    });
    let is_new = Memo::new(move |_| kind.get() == CREATE && id.get().is_empty());
    move || {
        is_new.get().then(creation).or_else(|| {
            open.get().and_then(|(action, choice)| dialog(action, &choice, keep_ms.get_untracked()))
        })
    }
}

fn creation() -> AnyView {
    let (lang, fields) = (Boot::here().lang, copy_fields::creation(None));
    let read = Callback::new(move |()| {
        volumes::change(lang, CREATE, &dialog_field).map(|change| vec![change])
    });
    view! { <ChangeForm action=CREATE title=VolumeWords::of(lang).create read=read is_dangerous=false>{fields}</ChangeForm> }.into_any()
}

fn dialog(action: &'static str, choice: &VolumeChoice, keep_ms: u64) -> Option<AnyView> {
    let (words, copy, lang) = (VolumeWords::here(), CopyWords::here(), Boot::here().lang);
    let (volume, id) = (choice.volume()?, choice.id.clone());
    if action == UPLOAD {
        return Some(upload::dialog(volume));
    }
    let help = |text: &str| view! { <p>{text.to_owned()}</p> }.into_any();
    let asking = |text, label: String, input: AnyView| {
        view! { {help(text)}<div class="field"><label for="dialog-input">{label}</label>{input}</div> }.into_any()
    };
    let (title, fields) = match action {
        GIVE if choice.takers.is_empty() => (words.give_title, help(words.no_taker)),
        GIVE => (words.give_title, asking(words.give_help, words.app.to_owned(), takers(choice))),
        DELETE => {
            let input = view! { <input class="in" id="dialog-input" name="typed" data-testid="dialog-input" autofocus=true autocomplete="off" autocapitalize="off"/> };
            let label = phrases::type_to_confirm(lang, tag(&id));
            (words.delete_title, asking(words.delete_help, label, input.into_any()))
        }
        RESTORE if choice.snapshots.is_empty() => (copy.restore_title, help(copy.no_snapshot)),
        RESTORE => (copy.restore_title, copy_fields::restore(choice, volume)),
        ACCEPT => (copy.accept_title, help(copy.accept_help)),
        MOVE => (copy.move_title, copy_fields::move_(choice)),
        PROTECT => (copy.protect_title, copy_fields::protection(volume)),
        CREATE => (words.grow_title, copy_fields::creation(Some(volume))),
        REMOVE if volume.host_path.is_some() => {
            (words.delete_title, help(&say::forget_help(lang, &volume.host)))
        }
        REMOVE => (words.delete_title, help(&say::end_help(lang, false, keep_ms))),
        _ if volume.path.is_some() => (words.wipe_title, help(&say::end_help(lang, true, keep_ms))),
        _ => (words.wipe_title, help(&say::wipe_help(lang, keep_ms))),
    };
    let lines = match action {
        PROTECT if volume.path.is_none() => vec![copy.protect_help.to_owned()],
        _ => choice.volumes.iter().map(|it| say::named(lang, it)).collect(),
    };
    let path = volume.path.clone();
    let (app, lines) = (
        path.clone().unwrap_or_else(|| volume.app.clone()),
        lines.into_iter().map(|it| view! { <br/>{it} }),
    );
    let is_submitted = ArcStoredValue::new(false);
    on_cleanup({
        let (is_submitted, id) = (is_submitted.clone(), id.clone());
        move || {
            if is_submitted.get_value() {
                super::focus_row(&id);
            }
        }
    });
    let read = Callback::new(move |()| {
        is_submitted.set_value(true);
        volumes::change(lang, action, &dialog_field).map(|change| vec![change])
    });
    let form = view! {
        <ChangeForm action=action title=title read=read is_dangerous=matches!(action, WIPE | REMOVE | DELETE | RESTORE | ACCEPT)>
            <input type="hidden" name="volume" value=id/>
            <input type="hidden" name="path" value=path/>
            <p class="named-volumes"><b>{app}</b>{lines.collect_view()}</p>
            {fields}
        </ChangeForm>
    };
    Some(form.into_any())
}

/// Nothing is chosen at first, since a choice may stop a running instance.
fn takers(choice: &VolumeChoice) -> AnyView {
    let lang = Boot::here().lang;
    let options = choice.takers.iter().map(|(app, replaced)| {
        let value = replaced.as_ref().map_or_else(|| app.clone(), |it| format!("{app} {}", it.id));
        view! { <option value=value>{say::taker(lang, app, replaced.as_ref())}</option> }
    });
    view! {
        <select class="in" id="dialog-input" name="typed" data-testid="dialog-input" autofocus=true>
            <option value="">{VolumeWords::of(lang).choose}</option>
            {options.collect_view()}
        </select>
    }
    .into_any()
}

/// Says what becomes of the volumes of these apps and groups when they are destroyed.
#[component]
pub fn DataOfDestroyed(within: Vec<String>) -> impl IntoView {
    let (lang, general) = (Boot::here().lang, VolumeWords::here().any_are_kept);
    // The general sentence stays if there is no answer, or no script to ask.
    let text = RwSignal::new(Some(general.to_owned()));
    Effect::new(move |_| {
        text.set(None);
        let query = VolumesQuery { within: within.clone(), ..VolumesQuery::default() };
        leptos::task::spawn_local(async move {
            text.try_set(match kit::read(query).await {
                Ok(list) => {
                    let kept =
                        (list.held > 0).then(|| say::after_destroy(lang, list.held, list.keep_ms));
                    let named =
                        (list.named > 0).then(|| VolumeWords::of(lang).named_stay.to_owned());
                    kept.into_iter().chain(named).reduce(|all, it| all + " " + &it)
                }
                Err(_) => Some(general.to_owned()),
            });
        });
    });
    move || {
        text.get().map(|text| view! { <p class="banner info" role="status" data-testid="data-fate">{text}</p> })
    }
}
