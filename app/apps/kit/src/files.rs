//! The control by which files or a folder are chosen or dropped, and the bar that shows how far their upload is.

mod chosen;
pub mod js;
mod listing;
mod sending;
pub mod store;
pub mod tar;

use kit::boot::Boot;
use kit::components::Icon;
use leptos::ev::{DragEvent, Event};
use leptos::prelude::*;
use leptos::task::spawn_local;

pub use self::chosen::{Chosen, decoded, is_program};
use self::listing::{Failure, MAX_FILES};
pub use self::sending::{blob, send};
use crate::i18n::files::{self as say, FileWords};

/// What a [`DropZone`] accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Takes {
    /// Exactly one file.
    File,
    /// Any files.
    Files,
    /// Files, or folders with all that is in them, except `.git`.
    Folder,
}

/// Takes what is dropped on it, and has buttons that open the browser's own dialog.
#[component]
pub fn DropZone(
    /// Its inputs have the test ids `NAME-files` and `NAME-folder`.
    name: &'static str,
    takes: Takes,
    /// Says what to drop.
    hint: &'static str,
    /// Gets at least one file, in the order of their paths.
    on_chosen: Callback<Vec<Chosen>>,
) -> impl IntoView {
    let (words, lang) = (FileWords::here(), Boot::here().lang);
    let (is_over, problem) = (RwSignal::new(false), RwSignal::new(None::<String>));
    let take = move |found: Result<Vec<Chosen>, Failure>| {
        let checked = match found {
            Err(Failure::TooMany) => Err(say::too_many(lang, MAX_FILES)),
            Err(Failure::Unreadable(path)) => Err(say::unreadable(lang, &path)),
            Ok(all) if all.is_empty() => Err(words.no_files.to_owned()),
            Ok(all) if takes == Takes::File && (all.len() > 1 || all[0].path.contains('/')) => {
                Err(words.only_one.to_owned())
            }
            Ok(all) => Ok(all),
        };
        problem.try_set(checked.map(|all| on_chosen.try_run(all)).err());
    };
    let hover = move |event: DragEvent| {
        event.prevent_default();
        is_over.set(true);
    };
    let dropped = move |event: DragEvent| {
        event.prevent_default();
        is_over.set(false);
        let found = listing::dropped(&event);
        spawn_local(async move { take(found.await) });
    };
    let picked = move |event: Event| take(listing::picked(&event));
    let folder = (takes == Takes::Folder).then(|| {
        let input = view! { <input type="file" class="sr" data-testid=format!("{name}-folder") on:change=picked/> };
        view! { <label class="btn sm">{words.choose_folder}{input.attr("webkitdirectory", "")}</label> }
    });
    view! {
        <div class="drop-zone scripted" class:over=is_over data-testid=format!("{name}-zone") on:dragover=hover on:dragleave=move |_| is_over.set(false) on:drop=dropped>
            <Icon name="upload"/>
            <span class="grow">{hint}</span>
            <label class="btn sm">
                {if takes == Takes::File { words.choose_file } else { words.choose_files }}
                <input type="file" class="sr" multiple=takes != Takes::File data-testid=format!("{name}-files") on:change=picked/>
            </label>
            {folder}
            {move || problem.get().map(|text| view! { <p class="err" role="alert">{text}</p> })}
        </div>
    }
    .into_any()
}

/// How far some work on files has got.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// Such as "Uploading".
    pub doing: &'static str,
    /// In bytes.
    pub done: u64,
    pub total: u64,
}

/// Shows nothing while there is no such work.
#[component]
pub fn ProgressBar(progress: RwSignal<Option<Progress>>) -> impl IntoView {
    move || {
        let Progress { doing, done, total } = progress.get()?;
        let figures = format!("{} / {}", say::bytes(done), say::bytes(total));
        Some(view! {
            <label class="upload-progress" data-testid="upload-progress">
                {doing}<progress max=total.max(1).to_string() value=done.to_string()></progress><span>{figures}</span>
            </label>
        })
    }
}
