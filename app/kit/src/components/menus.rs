//! Arrow key navigation for menus. The arrow keys move the focus within an open menu, or open a menu whose button is
//! focused.

#[cfg(feature = "hydrate")]
pub(super) use browser::listen;

/// Does nothing on the server, which has no keyboard events.
#[cfg(not(feature = "hydrate"))]
pub(super) fn listen() {}

/// Which of `count` menu entries to focus after a key press. `focused` is the currently focused entry.
pub(super) fn step(key: &str, focused: Option<usize>, count: usize) -> Option<usize> {
    let last = count.checked_sub(1)?;
    match (key, focused) {
        ("ArrowDown", Some(focused)) if focused < last => Some(focused + 1),
        ("ArrowDown", _) | ("Home", Some(_)) => Some(0),
        ("ArrowUp", Some(focused)) if focused > 0 => Some(focused - 1),
        ("ArrowUp", _) | ("End", Some(_)) => Some(last),
        _ => None,
    }
}

#[cfg(feature = "hydrate")]
mod browser {
    use leptos::prelude::*;
    use leptos::wasm_bindgen::JsCast;
    use web_sys::{Element, HtmlElement, KeyboardEvent};

    /// Installs the key handler for the lifetime of the page.
    pub(in crate::components) fn listen() {
        let _ = window_event_listener(leptos::ev::keydown, |event| press(&event));
        let _ = window_event_listener(leptos::ev::click, |event| {
            close_behind_link(&event);
        });
    }

    /// The router follows a link without loading a page, so a menu of the frame would stay open above the next one.
    fn close_behind_link(event: &web_sys::Event) -> Option<()> {
        let link = event.target()?.dyn_into::<Element>().ok()?.closest(".nav .menu a").ok()??;
        match link.closest("details").ok()? {
            Some(drawer) => drawer.remove_attribute("open").ok(),
            None => link.closest(".menu").ok()??.dyn_ref::<HtmlElement>()?.hide_popover().ok(),
        }
    }

    fn press(event: &KeyboardEvent) {
        let key = event.key();
        let is_ours = matches!(key.as_str(), "ArrowDown" | "ArrowUp" | "Home" | "End");
        if !is_ours || event.default_prevented() || event.ctrl_key() || event.meta_key() {
            return;
        }
        let Some(focused) = document().active_element() else { return };
        let Some(menu) = menu_of(&focused) else { return };
        let entries = entries(&menu);
        let current = entries.iter().position(|entry| **entry == focused);
        if let Some(entry) =
            super::step(&key, current, entries.len()).and_then(|index| entries.get(index))
        {
            event.prevent_default();
            let _ = entry.focus();
        }
    }

    /// Finds the menu associated with an element, which may be a menu entry or the menu's button.
    fn menu_of(element: &Element) -> Option<Element> {
        if let Some(menu) = element.closest(".menu").ok().flatten() {
            // A field within a menu needs these keys itself.
            return (element.tag_name() != "INPUT").then_some(menu);
        }
        let menu = document().get_element_by_id(&element.get_attribute("popovertarget")?)?;
        if !menu.matches(":popover-open").ok()? {
            element.dyn_ref::<HtmlElement>()?.click();
        }
        Some(menu)
    }

    fn entries(menu: &Element) -> Vec<HtmlElement> {
        let first = menu.first_element_child();
        let all = std::iter::successors(first, Element::next_element_sibling);
        let all = all.filter_map(|entry| entry.dyn_into::<HtmlElement>().ok());
        all.filter(|entry| matches!(entry.tag_name().as_str(), "A" | "BUTTON")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arrow_keys_wrap_around_a_menu() {
        assert_eq!(step("ArrowDown", None, 3), Some(0));
        assert_eq!(step("ArrowDown", Some(0), 3), Some(1));
        assert_eq!(step("ArrowDown", Some(2), 3), Some(0));
        assert_eq!(step("ArrowUp", Some(0), 3), Some(2));
        assert_eq!(step("ArrowUp", None, 3), Some(2));
        assert_eq!((step("Home", Some(2), 3), step("End", Some(0), 3)), (Some(0), Some(2)));
    }

    #[test]
    fn home_and_end_are_ignored_unless_an_entry_has_focus() {
        assert_eq!((step("Home", None, 3), step("End", None, 3)), (None, None));
        assert_eq!(step("ArrowDown", None, 0), None);
    }
}
