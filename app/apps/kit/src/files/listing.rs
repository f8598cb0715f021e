//! Finds the files in what has been chosen or dropped.

use leptos::wasm_bindgen::JsValue;

use super::{Chosen, js};

pub(super) const MAX_FILES: usize = 10_000;
/// Nobody means to upload it, and `ekiden deploy` leaves it out too.
const LEFT_OUT: &str = ".git";

pub(super) enum Failure {
    TooMany,
    Unreadable(String),
}

/// Those of the input whose `change` this is.
pub(super) fn picked(event: &JsValue) -> Result<Vec<Chosen>, Failure> {
    let (input, mut all) = (js::get(event, "target"), Vec::new());
    let found = js::items(&js::get(&input, "files")).try_for_each(|file| {
        let path = Some(js::text(&file, "webkitRelativePath")).filter(|it| !it.is_empty());
        add(&mut all, path.unwrap_or_else(|| js::text(&file, "name")), file)
    });
    // Otherwise choosing the same file again would be no change.
    js::set(&input, "value", &"".into());
    found.map(|()| sorted(all))
}

/// The event gives its items away only while it is handled, so they are taken before the first wait.
pub(super) fn dropped(
    event: &JsValue,
) -> impl Future<Output = Result<Vec<Chosen>, Failure>> + use<> {
    let (mut entries, mut files) = (Vec::new(), Vec::new());
    for item in js::items(&js::get(&js::get(event, "dataTransfer"), "items")) {
        let ask = |method| js::call(&item, method, &[]).ok().filter(JsValue::is_object);
        match ask("webkitGetAsEntry") {
            Some(entry) => entries.push(entry),
            // What comes from another program may be on no disk.
            None => files.extend(ask("getAsFile")),
        }
    }
    async move {
        let mut all = Vec::new();
        files.into_iter().try_for_each(|it| add(&mut all, js::text(&it, "name"), it))?;
        while let Some(entry) = entries.pop() {
            let path = js::text(&entry, "fullPath").trim_start_matches('/').to_owned();
            let unreadable = |_| Failure::Unreadable(path.clone());
            if js::get(&entry, "isFile").is_truthy() {
                let file = js::called_back(|ok, failed| js::call(&entry, "file", &[ok, failed]));
                let file = file.await.map_err(unreadable)?;
                add(&mut all, path, file)?;
            } else if js::text(&entry, "name") != LEFT_OUT {
                entries.extend(children(&entry).await.map_err(unreadable)?);
            }
        }
        Ok(sorted(all))
    }
}

/// A browser lists a folder in parts, and ends with an empty one.
async fn children(folder: &JsValue) -> Result<Vec<JsValue>, JsValue> {
    let (reader, mut all) = (js::call(folder, "createReader", &[])?, Vec::new());
    loop {
        let part =
            js::called_back(|ok, failed| js::call(&reader, "readEntries", &[ok, failed])).await?;
        if js::size(&part, "length") == 0 {
            return Ok(all);
        }
        all.extend(js::items(&part));
    }
}

fn add(all: &mut Vec<Chosen>, path: String, file: JsValue) -> Result<(), Failure> {
    if path.split('/').all(|it| it != LEFT_OUT) {
        all.push(Chosen::new(path, file));
    }
    if all.len() > MAX_FILES { Err(Failure::TooMany) } else { Ok(()) }
}

fn sorted(mut all: Vec<Chosen>) -> Vec<Chosen> {
    all.sort_unstable_by(|one, other| one.path.cmp(&other.path));
    all
}
