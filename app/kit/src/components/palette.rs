//! The palette, which finds things by name and runs commands on them. Ctrl+K opens it on every page.
//!
//! The focus stays in its input, and the arrow keys move a mark through the entries.

mod entries;
mod places;
mod search;
#[cfg(test)]
mod tests;
mod things;
mod verbs;

use leptos::ev::{KeyboardEvent, MouseEvent};
use leptos::html;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast as _;
use web_sys::HtmlElement;

use self::entries::{Entry, Step};
use self::search::Search;
use crate::boot::Boot;
use crate::components::preferences::current_url;
use crate::components::{Icon, focus_on, menus, return_focus};
use crate::i18n::ShellWords;
use crate::i18n::palette::PaletteWords;

/// Whether the search dialog is open.
#[derive(Debug, Clone, Copy)]
pub(super) struct Palette(RwSignal<bool>);

impl Palette {
    /// Provides the search state in the leptos context, initially closed.
    pub(super) fn provide() -> Self {
        let palette = Self(RwSignal::new(false));
        provide_context(palette);
        palette
    }

    /// Returns the search dialog's state from the leptos context.
    pub(super) fn here() -> Self {
        expect_context::<Self>()
    }

    pub(super) fn open(self) {
        self.0.set(true);
    }
}

/// The search button in the navigation.
#[component]
pub(super) fn SearchButton() -> impl IntoView {
    let words = ShellWords::here();
    let palette = Palette::here();
    view! {
        <button type="button" class="nav-search needs-js" aria-label=words.search_all title=words.search_all data-testid="palette-button" on:click=move |_| palette.open()>
            <Icon name="search"/>
            <span>{words.search}</span>
            <kbd>"Ctrl K"</kbd>
        </button>
    }
}

/// Renders the search dialog while it is open.
#[component]
pub(super) fn PaletteHost() -> impl IntoView {
    let Palette(is_open) = Palette::here();
    move || is_open.get().then(|| dialog(is_open))
}

fn dialog(is_open: RwSignal<bool>) -> AnyView {
    let (words, boot, address) = (ShellWords::here(), Boot::here(), current_url().get_untracked());
    let (search, marked, is_entered) =
        (Search::start(boot, address), RwSignal::new(0), RwSignal::new(false));
    let listing = Memo::new(move |_| search.listing.get());
    let count = Memo::new(move |_| listing.with(|it| it.entries.len()));
    let current = Memo::new(move |_| Some(marked.get().min(count.get().checked_sub(1)?)));
    let dialog_ref = NodeRef::<html::Dialog>::new();
    return_focus();
    Effect::new(move |_| dialog_ref.get().map(|dialog| dialog.show_modal().is_ok()));
    Effect::new(move |_| current.get().and_then(reveal));
    // Enter waits for the answer to all that was typed before it, and for its entries to be in the document.
    Effect::new(move |_| {
        if is_entered.get() && !search.is_behind.get() {
            is_entered.set(false);
            set_timeout(|| click(".palette .at"), std::time::Duration::ZERO);
        }
    });
    let type_in = move |text| {
        marked.set(0);
        is_entered.set(false);
        search.look_for(text);
    };
    let on_keydown = move |event: KeyboardEvent| {
        match event.key().as_str() {
            _ if event.is_composing() => return,
            "Enter" => is_entered.set(true),
            key @ ("ArrowDown" | "ArrowUp") => marked
                .set(menus::step(key, current.get_untracked(), count.get_untracked()).unwrap_or(0)),
            _ => return,
        }
        event.prevent_default();
    };
    let close = move || {
        is_open.try_set(false);
    };
    let choose = Callback::new(move |step: Step| match step {
        Step::Go(_) => close(),
        Step::Type(text) => type_in(text),
        Step::ShowMore => search.show_more(),
        Step::SignOut => click("#account [type=submit]"),
    });
    let rows = move || {
        listing
            .get()
            .entries
            .into_iter()
            .enumerate()
            .map(|(at, it)| row(at, it, current, choose))
            .collect_view()
    };
    // Only the backdrop has the dialog itself as its target.
    let on_click = move |event: MouseEvent| {
        if event_target::<web_sys::Element>(&event).tag_name() == "DIALOG" {
            close();
        }
    };
    view! {
        <dialog node_ref=dialog_ref class="dialog modal palette" aria-label=words.search_all data-testid="palette" on:close=move |_| close() on:click=on_click>
            <div class="find">
                <Icon name="search"/>
                <input
                    type="text" role="combobox" maxlength="500" autocomplete="off" autocapitalize="off" spellcheck="false" autofocus=true
                    placeholder=words.search_all aria-label=words.search_all aria-controls="palette-entries" aria-autocomplete="list"
                    aria-expanded=move || current.get().is_some().to_string() aria-activedescendant=move || current.get().map(id_of)
                    data-testid="palette-input" prop:value=move || search.text() on:input=move |event| type_in(event_target_value(&event)) on:keydown=on_keydown
                />
                <button type="button" class="btn quiet icon sm" aria-label=words.close on:click=move |_| close()><Icon name="x"/></button>
            </div>
            <div role="status">{move || listing.with(|it| it.remark).map(|text| view! { <p class="remark">{text}</p> })}</div>
            <div class="menu" id="palette-entries" role="listbox" tabindex="-1" aria-label=PaletteWords::here().results aria-busy=move || search.is_behind.get().to_string() data-awaited=move || search.is_behind.get() hidden=move || count.get() == 0>{rows}</div>
        </dialog>
    }
    .into_any()
}

fn row(at: usize, entry: Entry, current: Memo<Option<usize>>, choose: Callback<Step>) -> AnyView {
    let Entry { icon, name, note, step } = entry;
    let (href, rel) =
        if let Step::Go(link) = &step { (Some(link.href.clone()), link.rel) } else { (None, None) };
    let is_marked = move || current.get() == Some(at);
    let on_click = move |_| {
        choose.run(step.clone());
        focus_on(".palette input");
    };
    view! {
        <a id=id_of(at) role="option" tabindex="-1" href=href rel=rel class:at=is_marked aria-selected=move || is_marked().to_string() on:click=on_click>
            <Icon name=icon/><span class="name">{name}</span><span class="sub">{note}</span>
        </a>
    }
    .into_any()
}

fn id_of(at: usize) -> String {
    format!("palette-entry-{at}")
}

pub(super) fn element(css: &str) -> Option<HtmlElement> {
    document().query_selector(css).ok()??.dyn_into().ok()
}

fn click(css: &str) {
    if let Some(element) = element(css) {
        element.click();
    }
}

/// Scrolls the list just far enough to show an entry.
fn reveal(at: usize) -> Option<()> {
    let (list, row) = (element("#palette-entries")?, element(&format!("#{}", id_of(at)))?);
    let least = row.offset_top() + row.offset_height() - list.client_height();
    list.set_scroll_top(list.scroll_top().max(least).min(row.offset_top()));
    Some(())
}
