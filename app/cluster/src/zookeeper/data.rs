//! Shows a znode's data, with a switch between JSON, text and hex display.

use console_data::{DataFormat, Read as _, ZnodeData, ZnodeQuery};
use kit::boot::Boot;
use kit::components::Icon;
use leptos::prelude::*;

use crate::i18n::ZnodeWords;
use crate::i18n::zookeeper::truncated;
use crate::links;

/// Shows the data, or says that it is null or empty.
#[component]
pub(super) fn DataPanel(query: Memo<ZnodeQuery>, data: Memo<Option<ZnodeData>>) -> impl IntoView {
    let (words, lang) = (ZnodeWords::here(), Boot::here().lang);
    // Keep the format and the placeholder in separate memos, so that a data update does not rebuild the whole panel.
    // Rebuilding it would reset the focus and the scroll position.
    let json = Memo::new(move |_| data.get()?.json);
    let has_json = Memo::new(move |_| json.with(Option::is_some));
    // `None` is JSON, which is shown unless the address asks for something else.
    let current = Memo::new(move |_| {
        data.with(|it| Some(it.as_ref()?.format))
            .filter(|_| !has_json.get() || query.get().format.is_some())
    });
    let placeholder = Memo::new(move |_| {
        data.with(|data| match data {
            None => Some(words.null_data),
            Some(data) => (data.length == 0).then_some(words.empty_data),
        })
    });
    let choice = move |format: Option<DataFormat>, label: &'static str, test_id: &'static str| {
        let href = move || {
            let query = ZnodeQuery { format, ..query.get() };
            format!("{}?{}", links::ZOOKEEPER, query.to_query())
        };
        let is_current = move || (current.get() == format).then_some("true");
        view! { <a class="btn sm" href=href aria-current=is_current data-testid=test_id>{label}</a> }
    };
    let switch = move || {
        placeholder.get().is_none().then(|| {
            let json = has_json.get().then(|| choice(None, "JSON", "format-json"));
            let text = choice(Some(DataFormat::Text), words.text, "format-text");
            let hex = choice(Some(DataFormat::Hex), words.hex, "format-hex");
            view! { <div class="btn-group" role="group" aria-label=words.data_format>{json}{text}{hex}</div> }
        })
    };
    let text = move || {
        json.get()
            .filter(|_| current.get().is_none())
            .or_else(|| Some(data.get()?.text))
            .unwrap_or_default()
    };
    let is_hex = move || current.get() == Some(DataFormat::Hex);
    let shown = move || {
        match placeholder.get() {
            Some(reason) => view! { <p class="empty sm" data-testid="znode-data">{reason}</p> }.into_any(),
            // Avoid a `pre` element here, because the HTML parser would drop a leading line break in the data.
            None => view! {
                <div class="code" class:hex=is_hex tabindex="0" role="region" aria-label=words.data data-testid="znode-data">{text}</div>
            }.into_any(),
        }
    };
    let notes = move || {
        let data = data.get()?;
        let truncation =
            (data.shown < data.length).then(|| truncated(lang, data.shown, data.length));
        let notes = truncation.into_iter().chain(data.is_lossy.then(|| words.lossy.to_owned()));
        let note = |text: String| view! { <p class="panel-foot"><Icon name="info"/><span class="grow">{text}</span></p> };
        Some(notes.map(note).collect_view())
    };
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.data}</h2><span class="grow"></span>{switch}</div>
            {shown}
            {notes}
        </section>
    }
}
