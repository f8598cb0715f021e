//! A JSON editor: a plain text area laid over a syntax-highlighted copy of its text.

use kit::boot::Boot;
use leptos::ev::KeyboardEvent;
use leptos::html;
use leptos::prelude::*;

use crate::i18n::AppWords;
use crate::i18n::phrases;
use app_definition::json::highlight;

/// A message attached to a line in the editor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Note {
    /// Line number, starting at 1.
    pub line: usize,
    pub text: String,
}

/// Shows numbered, highlighted lines, each followed by its notes.
#[component]
pub fn JsonLines(
    #[prop(into)] text: Signal<String>,
    #[prop(optional, into)] notes: Signal<Vec<Note>>,
) -> impl IntoView {
    let lines = move || {
        let notes = notes.get();
        text.with(|text| {
            let lines = text.split('\n').enumerate().map(|(index, line)| {
                let remarks: Vec<_> = notes
                    .iter()
                    .filter(|note| note.line == index + 1)
                    .map(|note| note.text.clone())
                    .collect();
                let is_bad = !remarks.is_empty();
                let pieces = highlight(line).into_iter().map(|piece| {
                    view! { <span class=piece.class>{piece.text}</span> }
                });
                let pieces = pieces.collect_view();
                let remark = is_bad.then(|| view! { <em class="lens">{remarks.join(" · ")}</em> });
                view! { <li class:bad=is_bad><span>{pieces}{remark}</span></li> }
            });
            lines.collect_view()
        })
    };
    view! { <ol>{lines}</ol> }
}

/// The JSON editor. Tab inserts an indent; Shift+Tab moves the focus to the previous control.
#[component]
pub fn JsonEditor(
    /// The edited text.
    text: RwSignal<String>,
    /// Messages to show below individual lines.
    #[prop(into)]
    notes: Signal<Vec<Note>>,
    /// Buttons above the editor.
    #[prop(into)]
    tools: ViewFn,
    /// What the text is called while it is not JSON. It is then not highlighted, and Tab leaves the editor.
    #[prop(optional, into)]
    other_label: Signal<Option<&'static str>>,
) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let textarea_ref = NodeRef::<html::Textarea>::new();
    let caret = RwSignal::new((1_usize, 1_usize));
    let update_caret = move || {
        if let Some(found) = caret_of(textarea_ref, text) {
            caret.set(found);
        }
    };
    let key = move |event: KeyboardEvent| {
        let is_plain =
            !event.shift_key() && !event.ctrl_key() && !event.alt_key() && !event.meta_key();
        if event.key() == "Tab" && is_plain && other_label.get_untracked().is_none() {
            event.prevent_default();
            type_text("  ");
        }
    };
    let caret_label = move || {
        let (line, column) = caret.get();
        phrases::line_column(lang, line, column)
    };
    view! {
        <div class="ed">
            <div class="tools">{tools.run()}<span class="grow"></span><span>{caret_label}</span></div>
            <div class="code">
                <div class="typed" class:plain=move || other_label.get().is_some()>
                    <div aria-hidden="true"><JsonLines text=text notes=notes/></div>
                    <textarea
                        node_ref=textarea_ref
                        aria-label=move || other_label.get().unwrap_or(words.json_label)
                        data-testid="json-editor"
                        autofocus=true
                        spellcheck="false"
                        autocapitalize="off"
                        autocomplete="off"
                        wrap="off"
                        prop:value=text
                        on:input=move |event| { text.set(event_target_value(&event)); update_caret(); }
                        on:keydown=key
                        on:keyup=move |_| update_caret()
                        on:click=move |_| update_caret()
                    >
                        {text.get_untracked()}
                    </textarea>
                </div>
            </div>
        </div>
    }
}

/// Converts a browser's UTF-16 offset to a 1-based line and column.
#[cfg_attr(
    not(any(test, feature = "hydrate")),
    expect(dead_code, reason = "only a browser has a caret")
)]
fn line_and_column(text: &str, units: usize) -> (usize, usize) {
    let (mut line, mut column, mut seen) = (1, 1, 0);
    for c in text.chars() {
        if seen >= units {
            break;
        }
        seen += c.len_utf16();
        if c == '\n' {
            (line, column) = (line + 1, 1);
        } else {
            column += 1;
        }
    }
    (line, column)
}

#[cfg(feature = "hydrate")]
fn caret_of(
    textarea_ref: NodeRef<html::Textarea>,
    text: RwSignal<String>,
) -> Option<(usize, usize)> {
    let units = textarea_ref.get_untracked()?.selection_start().ok()??;
    Some(text.with_untracked(|text| line_and_column(text, units as usize)))
}

#[cfg(not(feature = "hydrate"))]
fn caret_of(_place: NodeRef<html::Textarea>, _text: RwSignal<String>) -> Option<(usize, usize)> {
    None
}

/// Inserts text into the focused field in a way that the browser can undo.
#[cfg(feature = "hydrate")]
fn type_text(text: &str) {
    use leptos::wasm_bindgen::JsCast as _;

    if let Ok(document) = document().dyn_into::<web_sys::HtmlDocument>() {
        let _ = document.exec_command_with_show_ui_and_value("insertText", false, text);
    }
}

#[cfg(not(feature = "hydrate"))]
fn type_text(_text: &str) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf16_offsets_convert_to_one_based_lines_and_columns() {
        assert_eq!(line_and_column("", 0), (1, 1));
        assert_eq!(line_and_column("ab\ncd", 4), (2, 2));
        assert_eq!(line_and_column("\u{1F600}x", 2), (1, 2));
        assert_eq!(line_and_column("ab", 99), (1, 3));
    }
}
