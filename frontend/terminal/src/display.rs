//! The terminal's elements. Rows are ordinary text, so the browser scrolls, selects and searches them.
//!
//! The cursor is a text area, which makes an input method show its candidates in the right place.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::iter::successors;

use js_sys::{Date, JSON};
use wasm_bindgen::prelude::*;
use web_sys::{Element, HtmlElement, HtmlTextAreaElement};
use wire::terminal::Size;

use crate::screen::Frame;

/// `.ruler` is [`RULER_COLUMNS`] wide and one row high.
const SKELETON: &str = r#"<div class="ruler"></div><div class="rows" translate="no"></div><textarea tabindex="-1" rows="1" wrap="off" placeholder=" " autocapitalize="off" autocomplete="off" autocorrect="off" spellcheck="false"></textarea>"#;
const RULER_COLUMNS: f64 = 100.0;
/// Rows are grouped in blocks, of which the browser lays out only those in view.
const BLOCK: u32 = 50;
const MAX_REST_MS: f64 = 1_000.0;

#[wasm_bindgen]
extern "C" {
    type Scrollable;

    #[wasm_bindgen(method, js_name = scrollIntoView)]
    fn scroll_into_view(this: &Scrollable, options: &JsValue);
}

pub(crate) struct Display {
    pub(crate) viewport: HtmlElement,
    pub(crate) field: HtmlTextAreaElement,
    ruler: Element,
    list: HtmlElement,
    rows: RefCell<VecDeque<Element>>,
    /// When the last drawing began and ended.
    drawn_ms: Cell<(f64, f64)>,
}

impl Display {
    pub(crate) fn new(viewport: HtmlElement, label: &str) -> Result<Self, JsValue> {
        viewport.set_inner_html(SKELETON);
        let part = |css| viewport.query_selector(css)?.ok_or_else(|| JsValue::from(css));
        let (ruler, list, field) = (part(".ruler")?, part(".rows")?, part("textarea")?);
        field.set_attribute("aria-label", label)?;
        let (list, field) = (list.unchecked_into(), field.unchecked_into());
        Ok(Self {
            viewport,
            field,
            ruler,
            list,
            rows: RefCell::default(),
            drawn_ms: Cell::default(),
        })
    }

    /// How many characters fit; `None` while the terminal is not laid out.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "only whole cells count"
    )]
    pub(crate) fn fit(&self) -> Option<Size> {
        let ruler = self.ruler.get_bounding_client_rect();
        let height = f64::from(self.viewport.client_height());
        let columns = f64::from(self.viewport.client_width()) * RULER_COLUMNS / ruler.width();
        let size = Size { rows: (height / ruler.height()) as u16, columns: columns as u16 };
        // Without this, a part of the last row of the history would show above `vi`.
        let rest = format!("{}px", height % ruler.height());
        let _ = self.list.style().set_property("padding-bottom", &rest);
        (size.rows > 1 && size.columns > 1).then_some(size)
    }

    /// Draws, unless drawing would then take more than a quarter of the time.
    pub(crate) fn draw_if_due(&self, frame: impl FnOnce() -> Frame) -> bool {
        let ((began, ended), now) = (self.drawn_ms.get(), Date::now());
        let is_due = !(ended..ended + MAX_REST_MS.min(3.0 * (ended - began))).contains(&now);
        if is_due {
            let _ = self.draw(frame());
            self.drawn_ms.set((now, Date::now()));
        }
        is_due
    }

    fn draw(&self, frame: Frame) -> Result<(), JsValue> {
        let Self { viewport, field, list, .. } = self;
        let is_at_end =
            viewport.scroll_height() - viewport.scroll_top() - viewport.client_height() < 4;
        let document = list.owner_document().ok_or("there is no document")?;
        let mut rows = self.rows.borrow_mut();
        rows.drain(..frame.dropped).for_each(|row| row.remove());
        while rows.len() < frame.length {
            let block = match list.last_element_child() {
                Some(last) if last.child_element_count() < BLOCK => last.into(),
                _ => list.append_child(&document.create_element("div")?.into())?,
            };
            block.append_child(rows.push_back_mut(document.create_element("div")?))?;
        }
        rows.drain(frame.length..).for_each(|row| row.remove());
        for block in successors(list.first_element_child(), Element::next_element_sibling) {
            match block.child_element_count() {
                0 => block.remove(),
                rows => block.set_attribute("style", &format!("height:{rows}lh"))?,
            }
        }
        for (index, html) in frame.changed {
            rows[index].set_inner_html(&html);
        }
        let avt::Cursor { col, row, visible } = frame.cursor;
        field.set_attribute("style", &format!("--row:{row};--column:{col}"))?;
        field.class_list().toggle_with_force("unseen", !visible)?;
        if is_at_end {
            self.scroll_to_end();
        }
        Ok(())
    }

    pub(crate) fn scroll_to_end(&self) {
        self.viewport.set_scroll_top(self.viewport.scroll_height());
    }

    /// Also scrolls the page, which may be too short for the terminal.
    pub(crate) fn show_cursor(&self) {
        let options = JSON::parse(r#"{"block":"nearest"}"#).unwrap_or_default();
        self.scroll_to_end();
        self.field.unchecked_ref::<Scrollable>().scroll_into_view(&options);
    }

    pub(crate) fn scroll_by(&self, pages: i32) {
        let viewport = &self.viewport;
        viewport.set_scroll_top(viewport.scroll_top() + pages * viewport.client_height() * 9 / 10);
    }

    /// Leaves the history where the user has scrolled it.
    pub(crate) fn focus(&self) {
        let position = self.viewport.scroll_top();
        let _ = self.field.focus();
        if self.selection().is_some() {
            // A field that had the focus already takes no text while the selection is elsewhere.
            self.field.select();
        }
        self.viewport.set_scroll_top(position);
    }

    /// The selected text. The browser's own copy would break a long line wherever it wraps.
    pub(crate) fn selection(&self) -> Option<String> {
        let range = web_sys::window()?.get_selection().ok()??.get_range_at(0).ok()?;
        let is_ours = range.intersects_node(&self.list).ok()?;
        Some(String::from(range.to_string())).filter(|text| is_ours && !text.is_empty())
    }
}
