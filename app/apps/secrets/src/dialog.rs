//! The dialogs that set and delete a secret, or move a variable into one. The secret's value is held only in the text area and in the request.

use console_data::SecretsQuery;
use kit::boot::{Boot, Lang};
use kit::components::Modal;
use kit::viewer;
use leptos::html;
use leptos::prelude::*;
use wire::marathon::App;
use wire::secrets::{MAX_BYTES, PATH, Summary};

use apps_kit::api::secrets::{self, DELETE, MOVE, SET};
use apps_kit::change_form::{ChangeForm, Upload};
use apps_kit::files::{self, Chosen, DropZone, Progress, ProgressBar, Takes};
use apps_kit::i18n::SecretWords;
use apps_kit::i18n::files::{self as say, FileWords};
use apps_kit::i18n::phrases::{self, Done};

/// Renders the dialog that the URL names, if any.
#[component]
pub(super) fn SecretDialogs(all: Memo<Vec<Summary>>) -> impl IntoView {
    let modal = Modal::here();
    let (kind, path) = (modal.value("modal"), modal.value("secret"));
    move || match kind.get().as_str() {
        SET => Some(view! { <SetSecret path=path.get() all=all/> }.into_any()),
        DELETE => Some(view! { <DeleteSecret path=path.get()/> }.into_any()),
        _ => None,
    }
}

#[component]
fn SetSecret(path: String, all: Memo<Vec<Summary>>) -> impl IntoView {
    let (words, lang) = (SecretWords::here(), Boot::here().lang);
    let is_new = path.is_empty();
    let path = RwSignal::new(if is_new { format!("{}/", viewer::group_for_new("")) } else { path });
    let (name, restart) = (NodeRef::<html::Input>::new(), NodeRef::<html::Input>::new());
    let value = NodeRef::<html::Textarea>::new();
    // Read from the DOM elements, so that text typed before hydration is included.
    let read = Callback::new(move |()| {
        let path = name.get_untracked().map(|field| field.value()).unwrap_or_default();
        let value = value.get_untracked().map(|field| field.value()).unwrap_or_default();
        secrets::set(
            lang,
            &path,
            &value,
            restart.get_untracked().is_some_and(|checkbox| checkbox.checked()),
        )
        .map(|change| vec![change])
    });
    let (file, progress) = (RwSignal::new(None::<Chosen>), RwSignal::new(None));
    let upload = Callback::new(move |()| {
        let path = name.get_untracked().map(|field| field.value()).unwrap_or_default();
        let restarts = restart.get_untracked().is_some_and(|checkbox| checkbox.checked());
        Some(Box::pin(store_file(lang, path, file.get_untracked()?, restarts, progress)) as Upload)
    });
    let chosen = move || {
        let text =
            file.with(|it| it.as_ref().map(|it| format!("{} · {}", it.path, say::bytes(it.size))))?;
        Some(
            view! { <p class="row chosen-files" data-testid="chosen"><span class="grow">{text}</span><button type="button" class="btn sm" on:click=move |_| file.set(None)>{FileWords::of(lang).type_instead}</button></p> },
        )
    };
    let has_file = move || file.with(Option::is_some);
    let help = move || {
        let exists = secrets::parse_path(lang, &path.get())
            .is_ok_and(|path| all.with(|all| all.iter().any(|secret| secret.path == path)));
        if exists { words.exists } else { words.path_help }
    };
    view! {
        <ChangeForm action=SET title=words.set read=read upload=upload>
            <div class="field">
                <label for="secret-path">{words.path}</label>
                <input node_ref=name class="in" id="secret-path" name="path" data-path=true value=path.get_untracked() readonly=!is_new autofocus=is_new required=true
                    autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby="path-help" on:input=move |event| path.set(event_target_value(&event))/>
                <span class="help" id="path-help" aria-live="polite">{help}</span>
            </div>
            <div class="field" hidden=has_file>
                <label for="secret-value">{words.value}</label>
                <textarea node_ref=value class="in code" id="secret-value" name="value" rows="5" autofocus=!is_new required=move || !has_file()
                    autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby="value-help"></textarea>
                <span class="help" id="value-help">{words.value_help}</span>
            </div>
            {chosen}
            <DropZone name="secret" takes=Takes::File hint=FileWords::of(lang).drop_secret on_chosen=Callback::new(move |mut all: Vec<Chosen>| file.set(all.pop()))/>
            <ProgressBar progress=progress/>
            <label class="check"><input node_ref=restart type="checkbox" id="secret-restart" name="restart" value="true"/>{words.restart}</label>
        </ChangeForm>
    }
}

/// A key may be binary, so it is sent as it is, and never becomes the text of a field.
async fn store_file(
    lang: Lang,
    path: String,
    file: Chosen,
    restarts: bool,
    progress: RwSignal<Option<Progress>>,
) -> Result<String, String> {
    let (path, total) = (secrets::parse_path(lang, &path)?, file.size);
    if total == 0 {
        return Err(SecretWords::of(lang).bad_value.to_owned());
    }
    file.bytes(lang, MAX_BYTES).await?;
    let url = format!("{PATH}{path}{}", if restarts { "?restart=true" } else { "" });
    let doing = FileWords::of(lang).uploading;
    let report = |done| progress.try_set(Some(Progress { doing, done, total })).is_none();
    let sent = files::send(lang, ("PUT", &url), file.blob(), report).await;
    progress.try_set(None);
    sent.map(|_| phrases::done(lang, &Done::SecretSet(path)))
        .map_err(|it| secrets::explain(lang, &it))
}

/// Renders the dialog that moves a variable of `app` into a secret, if the URL asks for it.
#[component]
pub fn MoveToSecret(app: Memo<App>) -> impl IntoView {
    let modal = Modal::here();
    let (kind, variable) = (modal.value("modal"), modal.value("secret"));
    move || (kind.get() == MOVE).then(|| view! { <MoveVariable app=app variable=variable.get()/> })
}

#[component]
fn MoveVariable(app: Memo<App>, variable: String) -> impl IntoView {
    let (words, lang) = (SecretWords::here(), Boot::here().lang);
    // Loaded only once, so that a second attempt does not take the secret of the first for somebody else's.
    let existing = StoredValue::new(None);
    Effect::new(move |_| {
        leptos::task::spawn_local(async move {
            existing.try_set_value(kit::read(SecretsQuery).await.ok());
        });
    });
    let field = NodeRef::<html::Input>::new();
    let (path, name) =
        (app.with_untracked(|app| format!("{}.{variable}", app.id)), variable.clone());
    let read = Callback::new(move |()| {
        let path = field.get_untracked().map(|field| field.value()).unwrap_or_default();
        let existing = existing.get_value().ok_or(words.not_listed)?;
        secrets::moved(lang, &app.get_untracked(), &variable, &path, &existing)
    });
    view! {
        <ChangeForm action=MOVE title=words.move_title read=read>
            <p><code>{name}</code></p>
            <p>{words.move_help}</p>
            <div class="field">
                <label for="secret-path">{words.path}</label>
                <input node_ref=field class="in" id="secret-path" value=path autofocus=true required=true autocomplete="off" autocapitalize="off" spellcheck="false"/>
            </div>
        </ChangeForm>
    }
}

#[component]
fn DeleteSecret(path: String) -> impl IntoView {
    let words = SecretWords::here();
    let (change, shown) = (secrets::delete(Boot::here().lang, &path), path.clone());
    let read = Callback::new(move |()| change.clone().map(|change| vec![change]));
    view! {
        <ChangeForm action=DELETE is_dangerous=true title=words.delete_title read=read>
            <input type="hidden" name="path" value=path/>
            <p><code>{shown}</code></p>
            <p>{words.delete_help}</p>
        </ChangeForm>
    }
}
