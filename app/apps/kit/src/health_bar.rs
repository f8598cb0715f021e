//! A bar that shows how many instances are healthy, unhealthy and so on.

use console_data::Tally;
use leptos::prelude::*;

use crate::i18n::AppWords;

/// One segment of the bar.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Segment {
    /// CSS class.
    pub class: &'static str,
    /// Number of instances.
    pub number: u32,
}

/// The non-empty segments, in display order.
pub fn segments(tally: Tally) -> Vec<Segment> {
    let parts = [
        ("ok", tally.healthy),
        ("bad", tally.unhealthy),
        ("unk", tally.unknown()),
        ("stg go", tally.staged),
        ("ovr", tally.over()),
        ("uns", tally.unscheduled()),
    ];
    let parts = parts.into_iter().filter(|(_, number)| *number > 0);
    parts.map(|(class, number)| Segment { class, number }).collect()
}

/// The translated label for a segment.
pub fn segment_label(class: &str) -> &'static str {
    let words = AppWords::here();
    match class {
        "ok" => words.healthy,
        "bad" => words.unhealthy,
        "unk" => words.unknown,
        "ovr" => words.over_capacity,
        "uns" => words.unscheduled,
        _ => words.staged,
    }
}

/// Renders the health bar. The instance counts also appear in its tooltip and its screen reader label.
#[component]
pub fn HealthBar(
    /// Instance counts.
    tally: Memo<Tally>,
    /// Whether the bar fills the available width.
    #[prop(optional)]
    is_large: bool,
) -> impl IntoView {
    let text = move || {
        let parts = segments(tally.get());
        let parts =
            parts.iter().map(|part| format!("{} {}", part.number, segment_label(part.class)));
        let text = parts.collect::<Vec<_>>().join(", ");
        if text.is_empty() { "0".to_owned() } else { text }
    };
    let parts = move || {
        let parts = segments(tally.get());
        if parts.is_empty() {
            return view! { <i></i> }.into_any();
        }
        let parts = parts.into_iter().map(|part| {
            view! { <i class=part.class style=format!("--n:{}", part.number)></i> }
        });
        parts.collect_view().into_any()
    };
    view! {
        <div class="hb" class:lg=is_large role="img" aria-label=text title=text data-testid="health-bar">{parts}</div>
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_non_empty_segments_are_shown_in_display_order() {
        let shown = |tally| {
            let parts = segments(tally);
            parts.into_iter().map(|part| (part.class, part.number)).collect::<Vec<_>>()
        };
        let tally = Tally { wanted: 5, running: 3, staged: 1, healthy: 1, unhealthy: 1, ended: 0 };
        assert_eq!(shown(tally), [("ok", 1), ("bad", 1), ("unk", 1), ("stg go", 1), ("uns", 1)]);
        let over = Tally { wanted: 1, running: 2, ..Tally::default() };
        assert_eq!(shown(over), [("unk", 2), ("ovr", 1)]);
        assert_eq!(shown(Tally::default()), []);
    }
}
