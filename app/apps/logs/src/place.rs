//! Where in the list the reader is. Only the browser calls what looks at the page.

use leptos::html::Div;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsCast as _;
use leptos::web_sys::HtmlElement;
use wire::logs::{Line, LineId};

/// The HTML id of a line's link.
pub(super) fn anchor(id: LineId) -> String {
    format!("L{id}")
}

/// The line in the middle of the view.
pub(super) fn in_view(scroller: NodeRef<Div>, lines: &[Line]) -> Option<LineId> {
    let scroller = scroller.get_untracked()?;
    let middle = scroller.scroll_top() + scroller.client_height() / 2;
    let above =
        lines.partition_point(|line| link(line.id).is_some_and(|it| it.offset_top() < middle));
    lines.get(above).or(lines.last()).map(|line| line.id)
}

/// Scrolls a line to the middle once it is rendered. It gets the focus, unless somebody is typing.
pub(super) fn reveal(scroller: NodeRef<Div>, id: LineId) {
    request_animation_frame(move || {
        let Some((link, scroller)) = link(id).zip(scroller.try_get_untracked().flatten()) else {
            return;
        };
        scroller.set_scroll_top(link.offset_top() - scroller.client_height() / 2);
        if document().active_element().is_none_or(|it| it.tag_name() != "INPUT") {
            let _ = link.focus();
        }
    });
}

fn link(id: LineId) -> Option<HtmlElement> {
    document().get_element_by_id(&anchor(id))?.dyn_into().ok()
}
