//! Finds out which lines are visible, and scrolls to a line. On the server these functions do nothing.

use leptos::html::Div;
use leptos::prelude::*;

/// Offsets of the first and the last visible line.
#[cfg(feature = "hydrate")]
pub(super) fn visible_range(lines: NodeRef<Div>) -> Option<(u64, u64)> {
    let lines = lines.try_get_untracked().flatten()?;
    let frame = lines.get_bounding_client_rect();
    let mut range = None;
    let mut line = lines.first_element_child();
    while let Some(element) = line {
        let rect = element.get_bounding_client_rect();
        if rect.top() >= frame.bottom() {
            break;
        }
        if rect.bottom() > frame.top()
            && let Some(offset) = offset_of(&element.id())
        {
            range = Some(range.map_or((offset, offset), |(first, _)| (first, offset)));
        }
        line = element.next_element_sibling();
    }
    range
}

#[cfg(not(feature = "hydrate"))]
pub(super) fn visible_range(_lines: NodeRef<Div>) -> Option<(u64, u64)> {
    None
}

/// HTML id of a line.
pub(super) fn anchor(offset: u64) -> String {
    format!("B{offset}")
}

#[cfg(any(feature = "hydrate", test))]
fn offset_of(anchor: &str) -> Option<u64> {
    anchor.strip_prefix('B')?.parse().ok()
}

/// Scrolls a line to the middle of the viewer, unless it is already visible.
#[cfg(feature = "hydrate")]
pub(super) fn scroll_to_line(lines: NodeRef<Div>, offset: u64) {
    // Wait until the page has rendered its new lines.
    request_animation_frame(move || {
        let line = document().get_element_by_id(&anchor(offset));
        if let (Some(lines), Some(line)) = (lines.try_get_untracked().flatten(), line) {
            let (frame, rect) = (lines.get_bounding_client_rect(), line.get_bounding_client_rect());
            if rect.top() < frame.top() || rect.bottom() > frame.bottom() {
                let delta = rect.top() - frame.top() - (frame.height() - rect.height()) / 2.0;
                lines.set_scroll_top(lines.scroll_top() + pixels(delta));
            }
        }
    });
}

#[cfg(not(feature = "hydrate"))]
pub(super) fn scroll_to_line(_lines: NodeRef<Div>, _offset: u64) {}

#[cfg(feature = "hydrate")]
#[expect(clippy::cast_possible_truncation, reason = "pixels of a page")]
fn pixels(length: f64) -> i32 {
    length as i32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_anchor_encodes_its_offset() {
        assert_eq!(offset_of(&anchor(7)), Some(7));
        assert_eq!((offset_of("B"), offset_of("main")), (None, None));
    }
}
