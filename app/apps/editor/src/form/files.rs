//! Fills rows of the form from files: variables from a `.env`, and config files.

use app_definition::dotenv::{self, MAX_BYTES};
use app_definition::{Form, List, Place};
use apps_kit::files::{Chosen, DropZone, Progress, ProgressBar, Takes};
use apps_kit::i18n::files::{self as say, FileWords};
use kit::boot::{Boot, Lang};
use kit::components::focus_on;
use leptos::prelude::*;
use leptos::task::spawn_local;

use crate::i18n::EditorWords;

/// What the config files of one definition may have together.
const MAX_CONFIG_FILES: usize = 500;
const MAX_CONFIG_BYTES: usize = 768 << 10;

/// What is pasted becomes rows at once, so that nothing waits for a further click.
pub(super) fn dotenv(form: RwSignal<Form>) -> AnyView {
    let (words, lang) = (EditorWords::here(), Boot::here().lang);
    let (text, problem, is_pasted) =
        (RwSignal::new(String::new()), RwSignal::new(None), StoredValue::new(false));
    let take = move |typed: &str| {
        let all = dotenv::read(typed).map_err(|it| say::dotenv_mistake(lang, &it))?;
        form.try_update(|form| {
            all.into_iter().for_each(|(name, it)| _ = form.assign(List::Env, name, it))
        });
        text.try_set(String::new());
        Ok(())
    };
    let take_typed = move || problem.set(take(&text.get_untracked()).err());
    let on_input = move |event| {
        text.set(event_target_value(&event));
        if is_pasted.try_update_value(std::mem::take) == Some(true) {
            take_typed();
        }
    };
    let on_chosen = Callback::new(move |all: Vec<Chosen>| {
        spawn_local(async move {
            problem.try_set(all[0].text(lang, MAX_BYTES).await.and_then(|it| take(&it)).err());
        });
    });
    view! {
        <details class="dotenv">
            <summary data-testid="paste-env">{words.paste_env}</summary>
            <div class="field">
                <textarea class="in code" rows="3" aria-label=words.paste_env placeholder="NAME=value" spellcheck="false" autocapitalize="off" data-testid="dotenv"
                    prop:value=text on:paste=move |_| is_pasted.set_value(true) on:input=on_input></textarea>
                {error(problem)}
                <div hidden=move || text.with(String::is_empty)><button type="button" class="btn sm" data-testid="take-env" on:click=move |_| take_typed()>{words.take_env}</button></div>
                <DropZone name="dotenv" takes=Takes::File hint=words.drop_env on_chosen=on_chosen/>
            </div>
        </details>
    }
    .into_any()
}

/// Each file becomes a row, unless one of them cannot.
pub(super) fn config_files(form: RwSignal<Form>) -> AnyView {
    let (lang, problem, progress) = (Boot::here().lang, RwSignal::new(None), RwSignal::new(None));
    let take = move |all: Vec<(String, String)>| {
        let keys = form.try_update(|form| {
            Vec::from_iter(all.into_iter().map(|(path, it)| form.assign(List::Files, path, it)))
        });
        // Only the user knows where it belongs.
        keys.iter()
            .flatten()
            .take(1)
            .for_each(|key| focus_on(format!("#{}", Place::Cell(List::Files, *key, 0).id())));
    };
    let on_chosen = Callback::new(move |all: Vec<Chosen>| {
        spawn_local(async move {
            problem.try_set(texts(lang, &all, progress).await.map(take).err());
            progress.try_set(None);
        });
    });
    view! {
        <DropZone name="config" takes=Takes::Folder hint=EditorWords::here().drop_files on_chosen=on_chosen/>
        <ProgressBar progress=progress/>
        {error(problem)}
    }
    .into_any()
}

async fn texts(
    lang: Lang,
    files: &[Chosen],
    progress: RwSignal<Option<Progress>>,
) -> Result<Vec<(String, String)>, String> {
    let (total, doing) = (files.iter().map(|it| it.size).sum(), FileWords::of(lang).reading);
    if files.len() > MAX_CONFIG_FILES {
        return Err(say::too_many(lang, MAX_CONFIG_FILES));
    } else if total > MAX_CONFIG_BYTES as u64 {
        let top = files[0].path.split('/').next().unwrap_or_default();
        let name = if files.iter().all(|it| it.path.starts_with(top)) {
            top.to_owned()
        } else {
            format!("{top}, …")
        };
        return Err(say::too_large(lang, &name, total, MAX_CONFIG_BYTES as u64));
    }
    let (mut all, mut done) = (Vec::new(), 0);
    for file in files {
        progress.try_set(Some(Progress { doing, done, total }));
        all.push((file.path.clone(), file.text(lang, MAX_CONFIG_BYTES).await?));
        done += file.size;
    }
    Ok(all)
}

fn error(problem: RwSignal<Option<String>>) -> impl IntoView {
    move || {
        problem.get().map(
            |it| view! { <p class="file-error" role="alert" data-testid="file-error">{it}</p> },
        )
    }
}
