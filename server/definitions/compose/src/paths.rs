//! Makes the relative paths of a file in another folder start from the project's folder, as all others do.
//!
//! Source: compose-spec/compose-go: paths/resolve.go.

use crate::node::{Node, Value};

/// Where `path` leads from `folder`, without looking at any disk. The project's own folder is empty.
pub(crate) fn joined(folder: &str, path: &str) -> String {
    let is_anchored = path.starts_with(['/', '~']) || folder.is_empty();
    let whole = if is_anchored { path.to_owned() } else { format!("{folder}/{path}") };
    let mut names = Vec::new();
    for name in whole.split('/').filter(|it| !matches!(*it, "" | ".")) {
        match (name, &names[..]) {
            ("..", [] | ["~"] | [.., ".."]) => names.push(name),
            ("..", _) => _ = names.pop(),
            _ => names.push(name),
        }
    }
    format!("{}{}", if whole.starts_with('/') { "/" } else { "" }, names.join("/"))
}

/// The folder of a file.
pub(crate) fn folder_of(file: &str) -> String {
    joined(&joined("", file), "..")
}

/// As the source of a mount, a bare name would be a volume.
pub(crate) fn spelt(path: &str) -> String {
    match path {
        "" => ".".to_owned(),
        _ if path.starts_with(['/', '~']) || path.split('/').next() == Some("..") => {
            path.to_owned()
        }
        _ => format!("./{path}"),
    }
}

/// Whether it names no file of the user.
pub(crate) fn is_remote(path: &str) -> bool {
    path.contains("://")
        || ["git@", "github.com/", "service:"].iter().any(|it| path.starts_with(it))
}

/// `document` has its paths from `folder`.
pub(crate) fn rebase(document: &mut Node, folder: &str) {
    if folder.is_empty() {
        return;
    }
    for item in document.list_mut("include") {
        shift_at(item, "path", folder);
        for key in ["env_file", "project_directory"] {
            item.list_mut(key).iter_mut().for_each(|it| shift(it, folder));
        }
    }
    for list in ["configs", "secrets"] {
        let files = document.each_mut(list).filter_map(|it| it.member_mut("file"));
        files.for_each(|it| shift(it, folder));
    }
    for options in document.each_mut("volumes").filter_map(|it| it.member_mut("driver_opts")) {
        if options.member_mut("o").is_some_and(|it| it.text().is_ok_and(|it| it.contains("bind"))) {
            options.list_mut("device").iter_mut().for_each(|it| shift(it, folder));
        }
    }
    document.each_mut("services").for_each(|it| rebase_service(it, folder));
}

fn rebase_service(service: &mut Node, folder: &str) {
    for key in ["env_file", "label_file"] {
        service.list_mut(key).iter_mut().for_each(|it| shift_at(it, "path", folder));
    }
    if let Some(file) = service.member_mut("extends").and_then(|it| it.member_mut("file")) {
        shift(file, folder);
    }
    if let Some(build) = service.member_mut("build") {
        shift_at(build, "context", folder);
        for key in ["additional_contexts", "ssh"] {
            build.each_mut(key).for_each(|it| shift(it, folder));
        }
    }
    service.list_mut("volumes").iter_mut().for_each(|it| rebase_mount(it, folder));
    service.list_mut("pre_start").iter_mut().for_each(|it| rebase_service(it, folder));
}

fn rebase_mount(item: &mut Node, folder: &str) {
    let is_path = |it: &str| it.starts_with('.') || it.contains('/');
    if let Value::Text(text) = &mut item.value {
        if let Some((source, rest)) = text.split_once(':')
            && is_path(source)
            && let Some(source) = shifted(source, folder)
        {
            *text = format!("{source}:{rest}");
            item.was_relative = true;
        }
        return;
    }
    let is_bind = item.member_mut("type").map(|it| it.text() == Ok("bind"));
    if let Some(Node { value: Value::Text(text), .. }) = item.member_mut("source")
        && is_bind.unwrap_or(is_path(text))
        && let Some(source) = shifted(text, folder)
    {
        *text = source;
        item.was_relative = true;
    }
}

/// For what is a path itself in its short form, and has its paths at `key` in the long one.
fn shift_at(node: &mut Node, key: &str, folder: &str) {
    shift(node, folder);
    node.list_mut(key).iter_mut().for_each(|it| shift(it, folder));
}

fn shift(node: &mut Node, folder: &str) {
    if let Value::Text(text) = &mut node.value
        && let Some(path) = shifted(text, folder)
    {
        *text = path;
    }
}

fn shifted(path: &str, folder: &str) -> Option<String> {
    let stays = path.is_empty() || path.starts_with(['/', '~']) || is_remote(path);
    (!stays).then(|| spelt(&joined(folder, path)))
}
