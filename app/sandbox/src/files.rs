//! The list of files in a folder.

use console_data::{FileEntry, ListQuery, Page};
use kit::components::{CopyButton, Find, Icon, ListLinks, Pager, SortHead, TimeAgo};
use kit::format;
use kit::i18n::ShellWords;
use kit::live::Rows;
use leptos::prelude::*;

use super::{file_address, folder_address};
use crate::api::{SandboxQuery, address, is_folder, name};
use crate::i18n::SandboxWords;

/// Shows the folder's path and its entries.
#[component]
pub(super) fn Files(
    /// The page's query.
    query: Memo<SandboxQuery>,
    /// The current page of entries.
    folder: Memo<Page<FileEntry>>,
) -> impl IntoView {
    let words = SandboxWords::here();
    let links = ListLinks::here("");
    let entries = Memo::new(move |_| folder.with(|page| page.rows.clone()));
    let numbers = Memo::new(move |_| folder.with(Page::numbers));
    let total = Memo::new(move |_| folder.with(|page| page.total));
    let is_long = Memo::new(move |_| folder.with(|page| page.total > u64::from(page.size)));
    let empty = move || {
        let text = if total.get() == 0 { words.no_files } else { words.no_match };
        entries
            .with(Vec::is_empty)
            .then(|| view! { <p class="empty sm" data-testid="empty">{text}</p> })
    };
    // A list that fits on one page needs neither filter nor pager.
    let find = move || is_long.get().then(|| view! { <Find links=links/> });
    let pager = move || {
        is_long.get().then(|| {
            view! { <div class="panel-foot"><Pager links=links numbers=numbers/></div> }
        })
    };
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.files}<span class="n">{move || format::count(total.get())}</span></h2>{find}</div>
            <FolderPath query=query/>
            <div class="scroll">
                <table class="tbl files" data-testid="table-files">
                    <caption class="sr">{words.files}</caption>
                    <thead>
                        <tr>
                            <SortHead links=links column="name" label=words.file_name default=""/>
                            <th scope="col" class="small">{words.mode}</th>
                            <SortHead links=links column="size" label=words.size default="" is_number=true/>
                            <SortHead links=links column="modified" label=words.modified default="" is_number=true/>
                            <th scope="col"><span class="sr">{ShellWords::here().download}</span></th>
                        </tr>
                    </thead>
                    <tbody>
                        <Rows
                            rows=entries
                            key=|entry: &FileEntry| entry.path.clone()
                            cells=move |entry| view! { <FileCells query=query entry=entry/> }
                        />
                    </tbody>
                </table>
            </div>
            {empty}
            {pager}
        </section>
    }
}

#[component]
fn FileCells(query: Memo<SandboxQuery>, entry: Memo<FileEntry>) -> impl IntoView {
    let shell = ShellWords::here();
    let agent = move || query.with(|query| query.agent.clone());
    let entry_name = Memo::new(move |_| entry.with(|entry| name(entry).to_owned()));
    let is_dir = Memo::new(move |_| entry.with(is_folder));
    let href = move || {
        let (agent, folder) = query.with(|query| (query.agent.clone(), query.path.clone()));
        if is_dir.get() {
            entry.with(|entry| folder_address(&agent, &entry.path))
        } else {
            // Preserve the folder listing's filter, sort order and page when a file is opened.
            let list = query.with(|query| as_extra_params(&query.list));
            entry_name.with(|name| file_address(&agent, &folder, name)) + &list
        }
    };
    let is_open = move || {
        let is_open =
            query.with(|query| query.file.is_some() && query.file == Some(entry_name.get()));
        is_open.then_some("true")
    };
    let download = move || {
        (!is_dir.get()).then(|| {
            let href = entry.with(|entry| address(&agent(), "download", &entry.path));
            view! {
                <a class="copy" href=href rel="external" download="" aria-label=shell.download title=shell.download>
                    <Icon name="download"/>
                </a>
            }
        })
    };
    view! {
        <td data-testid="cell-name">
            <Icon name=Signal::derive(move || if is_dir.get() { "group" } else { "file" })/>
            " "
            <a class="name" href=href aria-current=is_open>{entry_name}</a>
        </td>
        <td class="mono muted small" data-testid="cell-mode">{move || entry.with(|entry| entry.mode.clone())}</td>
        <td class="num" data-testid="cell-size">{move || entry.with(|entry| size(entry.size))}</td>
        <td class="num muted" data-testid="cell-modified">
            <TimeAgo at=Signal::derive(move || entry.with(|entry| Some(modified(entry.mtime))))/>
        </td>
        <td class="act" data-testid="cell-download">{download}</td>
    }
}

/// Formats the list's query as parameters to append to a URL, such as `&page=3`.
fn as_extra_params(list: &ListQuery) -> String {
    let list = list.to_query("");
    if list.is_empty() { list } else { format!("&{list}") }
}

#[expect(clippy::cast_precision_loss, reason = "the value is only displayed")]
pub(super) fn size(bytes: u64) -> String {
    format::bytes(bytes as f64)
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "a time after 1970, in milliseconds"
)]
fn modified(seconds: f64) -> u64 {
    (seconds.max(0.0) * 1000.0) as u64
}

/// Shows the current path. Only folders inside the sandbox are links, because the folders above the sandbox cannot be
/// browsed.
#[component]
fn FolderPath(query: Memo<SandboxQuery>) -> impl IntoView {
    let words = SandboxWords::here();
    let path = Memo::new(move |_| query.with(|query| query.path.clone()));
    let steps = move || {
        let agent = query.with(|query| query.agent.clone());
        let steps = path.with(|path| steps_of(path));
        let last = steps.len().saturating_sub(1);
        steps
            .into_iter()
            .enumerate()
            .map(|(at, (name, target))| {
                let shown = short(&name);
                let step = match target {
                    _ if at == last => view! { <b title=name>{shown}</b> }.into_any(),
                    Some(target) => {
                        let href = folder_address(&agent, &target);
                        view! { <a href=href>{shown}</a> }.into_any()
                    }
                    None => view! { <span title=name>{shown}</span> }.into_any(),
                };
                view! { {step}{(at < last).then_some(" / ")} }
            })
            .collect_view()
    };
    view! { <p class="path mono">{steps}" "<CopyButton text=path label=words.copy_path/></p> }
}

/// Splits a path into segments. If the user can browse the folder that a segment names, the segment is paired with that
/// folder's full path.
fn steps_of(path: &str) -> Vec<(String, Option<String>)> {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    let first = parts.iter().position(|part| *part == "runs").map_or(0, |runs| runs + 1);
    let target = |index: usize| (index >= first).then(|| format!("/{}", parts[..=index].join("/")));
    parts.iter().enumerate().map(|(index, part)| ((*part).to_owned(), target(index))).collect()
}

fn short(part: &str) -> String {
    let task = format::short_task(part);
    if task == part { format::short_id(part) } else { task }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_folders_inside_the_sandbox_are_links() {
        let steps = steps_of("/frameworks/F/executors/E/runs/latest/conf");
        let links: Vec<_> = steps.iter().filter_map(|(_, target)| target.as_deref()).collect();
        assert_eq!(
            links,
            ["/frameworks/F/executors/E/runs/latest", "/frameworks/F/executors/E/runs/latest/conf"]
        );
        assert_eq!(
            short("look.instance-826253b9-e862-11f1-92bb-017a29b9aac1._app.1"),
            "look.instance-826253b9…"
        );
        assert_eq!(as_extra_params(&ListQuery { page: 3, ..ListQuery::default() }), "&page=3");
        assert_eq!(steps_of("/a/b")[0], ("a".to_owned(), Some("/a".to_owned())));
    }
}
