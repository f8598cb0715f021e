//! Keyboard shortcuts and the help menu that lists them.

use leptos::prelude::*;

use crate::boot::ConsoleKind;
use crate::components::Icon;
#[cfg(feature = "hydrate")]
use crate::components::{
    palette::{Palette, element},
    time::Times,
};
use crate::i18n::ShellWords;
use crate::viewer;

/// URL that the `c` shortcut opens on pages without a button for creating an app.
#[cfg(any(feature = "hydrate", test))]
const NEW_APP: &str = "/ui/apps?modal=new-app";

/// The action of a shortcut.
#[cfg(any(feature = "hydrate", test))]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Action {
    /// Focus the filter of the page's first table.
    Find,
    /// Open another page.
    Go(&'static str),
    /// Open or close the list of shortcuts.
    Help,
    /// Leave the focused field.
    Leave,
    /// Close the page's side panel.
    Close,
    /// Tick the focused filter, which is a link that looks like a checkbox.
    Tick,
    /// Open the search.
    Search,
    /// Switch between relative and exact times.
    Times,
    /// Starts a two-key sequence; wait for the second key.
    Prefix,
}

/// The action for a key pressed with Ctrl or ⌘. These shortcuts work even while an input field has focus.
#[cfg(any(feature = "hydrate", test))]
fn chord(key: &str) -> Option<Action> {
    key.eq_ignore_ascii_case("k").then_some(Action::Search)
}

/// The action for a key. `is_after_g` is set if the previous key was `g`; `is_in_field` is set if a field has focus.
#[cfg(any(feature = "hydrate", test))]
fn act(kind: ConsoleKind, key: &str, is_after_g: bool, is_in_field: bool) -> Option<Action> {
    if is_in_field {
        return (key == "Escape").then_some(Action::Leave);
    }
    match (kind, key, is_after_g) {
        (ConsoleKind::Apps, "a", true) => Some(Action::Go("/ui/apps")),
        (ConsoleKind::Apps, "d", true) => Some(Action::Go("/ui/deployments")),
        (ConsoleKind::Cluster, "h", true) => Some(Action::Go("/")),
        (ConsoleKind::Cluster, "a", true) => Some(Action::Go("/ui/agents")),
        (ConsoleKind::Cluster, "t", true) => Some(Action::Go("/ui/tasks")),
        (ConsoleKind::Cluster, "f", true) => Some(Action::Go("/ui/frameworks")),
        (ConsoleKind::Cluster, "r", true) => Some(Action::Go("/ui/roles")),
        (ConsoleKind::Cluster, "m", true) => Some(Action::Go("/ui/maintenance")),
        (ConsoleKind::Cluster, "z", true) => Some(Action::Go("/ui/zookeeper")),
        (_, _, true) => None,
        (ConsoleKind::Apps, "c", false) => Some(Action::Go(NEW_APP)),
        (_, "/" | "s", false) => Some(Action::Find),
        (_, "Escape", false) => Some(Action::Close),
        (_, " ", false) => Some(Action::Tick),
        (_, "t", false) => Some(Action::Times),
        (_, "?", false) => Some(Action::Help),
        (_, "g", false) => Some(Action::Prefix),
        _ => None,
    }
}

/// The shortcuts of a console, each with its description.
fn shortcuts(kind: ConsoleKind, words: &ShellWords) -> Vec<(&'static str, &'static str)> {
    let own = match kind {
        ConsoleKind::Apps => {
            vec![("c", words.key_create), ("g a", words.key_apps), ("g d", words.key_deployments)]
        }
        ConsoleKind::Cluster => {
            vec![
                ("g h", words.key_home),
                ("g t", words.tasks),
                ("g a", words.key_agents),
                ("g f", words.key_frameworks),
                ("g r", words.roles),
                ("g m", words.maintenance),
                ("g z", words.zookeeper),
            ]
        }
    };
    let common = [
        ("Ctrl K", words.search_all),
        ("/", words.key_find),
        ("s", words.key_find),
        ("t", words.key_times),
        ("esc", words.key_close),
        ("?", words.key_help),
    ];
    common.into_iter().chain(own).collect()
}

/// HTML id of the list of shortcuts.
const LIST: &str = "keys";

/// The button that opens the help menu. In a browser, this also installs the key handler.
#[component]
pub(super) fn Keys(kind: ConsoleKind) -> impl IntoView {
    let words = ShellWords::here();
    #[cfg(feature = "hydrate")]
    listen(kind);
    let mut offered = shortcuts(kind, words);
    offered.retain(|(keys, _)| *keys != "c" || viewer::may_deploy_any());
    let rows = offered.into_iter().map(|(keys, meaning)| {
        let keys = keys.split(' ').map(|key| view! { <kbd>{key}</kbd>" " }).collect_view();
        view! { <dt>{keys}</dt><dd>{meaning}</dd> }
    });
    view! {
        <button type="button" class="nav-btn wide-only" popovertarget=LIST style="anchor-name:--keys" aria-label=words.help title=words.help data-testid="keys-button">
            <Icon name="help"/>
        </button>
        <div class="menu keys" popover="auto" id=LIST style="position-anchor:--keys" data-testid="keys">
            {help_links(kind)}
            <h2 class="needs-js">{words.keys}</h2>
            <dl class="facts needs-js">{rows.collect_view()}</dl>
        </div>
    }
}

pub(super) fn help_links(kind: ConsoleKind) -> Vec<AnyView> {
    let words = ShellWords::here();
    let api = match kind {
        ConsoleKind::Cluster => "/ui/manual/api-5050",
        ConsoleKind::Apps => "/ui/manual/api-8080",
    };
    [("/ui/manual", words.manual), (api, words.api_reference), ("/ui/manual#about", words.about)]
        .map(|(href, label)| view! { <a href=href rel="external">{label}</a> }.into_any())
        .into()
}

#[cfg(feature = "hydrate")]
fn listen(kind: ConsoleKind) {
    use leptos::wasm_bindgen::JsCast;
    use leptos_router::NavigateOptions;
    use leptos_router::hooks::use_navigate;
    use web_sys::{HtmlDialogElement, HtmlElement};

    let navigate = use_navigate();
    let (palette, times) = (Palette::here(), Times::here());
    let may_create = viewer::may_deploy_any();
    let is_after_g = StoredValue::new(false);
    let handle = window_event_listener(leptos::ev::keydown, move |event| {
        if event.default_prevented() || event.alt_key() {
            return;
        }
        let is_chord = event.ctrl_key() || event.meta_key();
        if is_chord && chord(&event.key()) == Some(Action::Search) {
            event.prevent_default();
            match element("dialog[open]").and_then(|el| el.dyn_into::<HtmlDialogElement>().ok()) {
                // If the search dialog is already open, close it. The browser then returns focus to the previously
                // focused element.
                Some(dialog) if dialog.class_list().contains("palette") => dialog.close(),
                Some(_) => {}
                None => palette.open(),
            }
            return;
        }
        // An open dialog handles its own keys, and those for one that is still loading are no shortcuts either.
        if is_chord || element("dialog[open], [data-awaited=dialog]").is_some() {
            return;
        }
        let focused =
            document().active_element().and_then(|active| active.dyn_into::<HtmlElement>().ok());
        let is_in_field = focused.as_ref().is_some_and(|active| {
            matches!(active.tag_name().as_str(), "INPUT" | "TEXTAREA" | "SELECT")
        });
        let was_g = is_after_g.get_value();
        let act = act(kind, &event.key(), was_g, is_in_field);
        is_after_g.set_value(act == Some(Action::Prefix));
        let click = |css| {
            if let Some(target) = element(css) {
                event.prevent_default();
                target.click();
            }
        };
        match act {
            Some(Action::Find) => {
                if let Some(field) = element("[data-testid='log-search']")
                    .or_else(|| element("[data-testid='filter-input']"))
                {
                    event.prevent_default();
                    let _ = field.focus();
                }
            }
            Some(Action::Go(NEW_APP)) if !may_create => {}
            Some(Action::Go(url)) => {
                event.prevent_default();
                // To create an app, click the page's own create button if the page has one. That button creates the app
                // in the group that the user is viewing.
                match element("[data-testid='btn-create-app']").filter(|_| url == NEW_APP) {
                    Some(button) => button.click(),
                    None => navigate(url, NavigateOptions::default()),
                }
            }
            Some(Action::Help) => click("[popovertarget='keys']"),
            // An open menu takes the key first.
            Some(Action::Close) => {
                click("body:not(:has(:popover-open)) [aria-keyshortcuts=Escape]")
            }
            Some(Action::Tick) => click("a.facet:focus, .columns > a:focus"),
            Some(Action::Search) => palette.open(),
            Some(Action::Times) => times.toggle(),
            Some(Action::Leave) => {
                if let Some(field) = focused {
                    let _ = field.blur();
                }
            }
            Some(Action::Prefix) | None => {}
        }
    });
    on_cleanup(move || handle.remove());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_map_to_their_shortcut_actions() {
        let apps = |key, is_after_g| act(ConsoleKind::Apps, key, is_after_g, false);
        assert_eq!((apps("/", false), apps("s", false)), (Some(Action::Find), Some(Action::Find)));
        assert_eq!(
            (chord("k"), chord("K"), chord("j")),
            (Some(Action::Search), Some(Action::Search), None)
        );
        assert_eq!(apps("c", false), Some(Action::Go("/ui/apps?modal=new-app")));
        assert_eq!(apps("g", false), Some(Action::Prefix));
        assert_eq!(apps("d", true), Some(Action::Go("/ui/deployments")));
        assert_eq!(apps("c", true), None);
        assert_eq!(apps("d", false), None);
        let cluster = |key, is_after_g| act(ConsoleKind::Cluster, key, is_after_g, false);
        assert_eq!(cluster("a", true), Some(Action::Go("/ui/agents")));
        assert_eq!(cluster("c", false), None);
    }

    #[test]
    fn only_escape_is_handled_while_a_field_has_focus() {
        for key in ["/", "s", "t", "c", "g", "?"] {
            assert_eq!(act(ConsoleKind::Apps, key, false, true), None, "{key}");
        }
        assert_eq!(act(ConsoleKind::Apps, "Escape", false, true), Some(Action::Leave));
    }
}
