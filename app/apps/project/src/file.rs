//! The File tab: the compose files that were deployed, to be edited, pasted again or replaced by an upload.

use console_data::escape;
use kit::boot::Boot;
use kit::components::{Icon, Modal};
use leptos::prelude::*;
use wire::projects::{MAX_SOURCE_BYTES, Source};

use crate::draft::FileEdit;
use crate::i18n::ProjectWords;
use crate::{Project, review};
use apps_kit::files::{Chosen, DropZone, Takes};
use apps_kit::handover::Handover;

const USUAL_NAME: &str = "compose.yaml";

/// The files as the tab shows them.
#[derive(Clone, Copy)]
struct Files {
    project: Project,
    deployed: Memo<Option<Source>>,
    shown: Memo<Source>,
}

impl Files {
    fn change(self, change: impl FnOnce(&mut Source)) {
        let (mut source, deployed) = (self.shown.get_untracked(), self.deployed.get_untracked());
        change(&mut source);
        self.project.unsent.file.update(|edit| {
            let base = edit.take().map_or_else(|| deployed.clone(), |it| it.base);
            *edit = (source != deployed.unwrap_or_else(blank)).then_some(FileEdit { base, source });
        });
    }

    fn set(self, path: Option<String>, text: String) {
        self.change(|source| {
            let path = path.or_else(|| source.given.first().cloned()).unwrap_or_default();
            source.files.insert(path, text);
        });
    }
}

fn blank() -> Source {
    let files = [(USUAL_NAME.to_owned(), String::new())].into();
    Source { files, given: vec![USUAL_NAME.to_owned()], profiles: Vec::new() }
}

pub(crate) fn tab(project: Project) -> AnyView {
    let (words, modal, unsent) = (ProjectWords::here(), Modal::here(), project.unsent);
    if !project.may_deploy {
        return view! { <p class="panel empty">{words.file_forbidden}</p> }.into_any();
    }
    let deployed = project.pick(|it| it.source.clone());
    let shown = Memo::new(move |_| {
        unsent.file.get().map(|it| it.source).or(deployed.get()).unwrap_or_else(blank)
    });
    let files = Files { project, deployed, shown };
    // The dialog for a new project leaves here what was pasted for this one.
    Effect::new(move |_| {
        let Some(Handover { text, others, folder, .. }) =
            Handover::take(&project.group.get_value())
        else {
            return;
        };
        let (folder, source) = folder.unzip();
        unsent.others.set(others);
        unsent.folder.set(folder);
        match source {
            Some(source) => files.change(|it| *it = source),
            None => files.set(None, text),
        }
    });
    let is_compose = Memo::new(move |_| {
        deployed.with(|it| {
            it.as_ref().is_none_or(|it| it.files.values().any(|it| wire::compose::is_meant(it)))
        })
    });
    let note = move || match (deployed.with(Option::is_some), is_compose.get()) {
        (false, _) => words.no_file,
        (true, false) => words.not_compose,
        (true, true) => words.file_help,
    };
    let is_edited = move || {
        unsent.file.with(Option::is_some)
            || unsent.folder.with(Option::is_some)
            || unsent.others.with(|it| !it.is_empty())
    };
    let paths = Memo::new(move |_| {
        let Source { files, mut given, .. } = shown.get();
        given.extend(Vec::from_iter(files.into_keys().filter(|it| !given.contains(it))));
        given
    });
    let discard = move |_| unsent.drop_file();
    view! {
        <section class="panel source" aria-label=words.file data-testid="source">
            <div class="panel-head">
                <p class="grow">{note}</p>
                <span class="badge info" hidden=move || !is_edited()><Icon name="edit"/>{words.edited}</span>
                <button type="button" class="btn quiet" hidden=move || !is_edited() data-testid="btn-discard-file" on:click=discard>{words.discard}</button>
                <a class="btn primary scripted" hidden=move || !is_compose.get() href=move || modal.href(review::OF_FILE, "") data-noscroll="" data-testid="btn-review-file">{words.review}</a>
            </div>
            <For each=move || paths.get() key=String::clone children=move |path| editor(files, path, is_compose)/>
            <div class="upload" hidden=move || !is_compose.get()>{upload(files)}</div>
        </section>
    }
    .into_any()
}

fn editor(files: Files, path: String, is_compose: Memo<bool>) -> AnyView {
    let (name, id) = (StoredValue::new(path.clone()), format!("file-{}", escape(&path)));
    let text = Memo::new(move |_| {
        files.shown.with(|it| it.files.get(&name.get_value()).cloned().unwrap_or_default())
    });
    let rows = move || text.with(|it| (it.lines().count() + 2).clamp(12, 32).to_string());
    let download = move || text.with(|it| format!("data:text/plain;charset=utf-8,{}", escape(it)));
    let saved_as = path.rsplit('/').next().unwrap_or_default().to_owned();
    view! {
        <div class="one">
            <div class="row">
                <label class="mono grow" for=id.clone()>{path}</label>
                <a class="btn quiet sm" href=download download=saved_as rel="external"><Icon name="download"/>{ProjectWords::here().download}</a>
            </div>
            <textarea class="in code" id=id rows=rows wrap="off" spellcheck="false" autocapitalize="off" autocomplete="off" data-testid="file-text" readonly=move || !is_compose.get()
                prop:value=text on:input=move |event| files.set(Some(name.get_value()), event_target_value(&event))>{text.get_untracked()}</textarea>
        </div>
    }
    .into_any()
}

/// A file replaces its namesake, and a single compose file the first. All others are there for the files to refer to.
fn upload(files: Files) -> AnyView {
    let (lang, others, problem) =
        (Boot::here().lang, files.project.unsent.others, RwSignal::new(None));
    let is_yaml =
        |path: &str| [".yaml", ".yml"].iter().any(|it| path.to_ascii_lowercase().ends_with(it));
    let take = move |chosen: Vec<Chosen>| {
        let is_single = chosen.iter().filter(|it| is_yaml(&it.path)).count() == 1;
        problem.set(None);
        leptos::task::spawn_local(async move {
            for file in chosen {
                let text = file.text(lang, MAX_SOURCE_BYTES as _).await;
                let Some(is_known) =
                    files.shown.try_with_untracked(|it| it.files.contains_key(&file.path))
                else {
                    return;
                };
                match text {
                    Err(reason) => return problem.set(Some(reason)),
                    Ok(text) if is_known => files.set(Some(file.path), text),
                    Ok(text)
                        if is_single && is_yaml(&file.path) && wire::compose::is_meant(&text) =>
                    {
                        files.set(None, text)
                    }
                    Ok(text) => drop(others.write().insert(file.path, text)),
                }
            }
        });
    };
    let names = move || {
        let folder = files.project.unsent.folder.with(|it| Some(format!("{}/", it.as_ref()?.name)));
        folder
            .into_iter()
            .chain(others.get().into_keys())
            .map(|it| view! { <span class="badge">{it}</span> })
            .collect_view()
    };
    view! {
        <DropZone name="project" takes=Takes::Files hint=ProjectWords::of(lang).drop_files on_chosen=Callback::new(take)/>
        <div class="row">{names}<p class="is-danger" role="alert">{problem}</p></div>
    }
    .into_any()
}
