//! Table rows that each have their own memo, so that an update changes only the cells that differ.

use std::collections::HashMap;
use std::time::Duration;

use leptos::prelude::*;

use super::transient::unsubscribe_when_disposed;

/// How long a changed row stays highlighted; slightly longer than the animation.
const FLASH_DURATION: Duration = Duration::from_millis(700);

/// Renders keyed table rows. `cells` renders one row's cells from a memo of that row's data.
#[component]
pub fn Rows<T, F, V>(
    /// The rows, in display order.
    rows: Memo<Vec<T>>,
    /// Returns a row's key, which must stay stable across updates.
    key: fn(&T) -> String,
    /// Returns the value of the row's `data-key` attribute, which tests use to find the row. If this function is
    /// omitted, the row's key is used.
    #[prop(optional)]
    hook: Option<fn(&T) -> String>,
    /// Removes from a row what changes all the time, and so is no reason to highlight it.
    #[prop(optional)]
    steady: Option<fn(&mut T)>,
    /// Creates the cells of one row.
    cells: F,
) -> impl IntoView
where
    T: Clone + PartialEq + Send + Sync + 'static,
    F: Fn(Memo<T>) -> V + Clone + Send + Sync + 'static,
    V: IntoView + 'static,
{
    let keys = move || rows.with(|rows| rows.iter().map(key).collect::<Vec<_>>());
    // Build a map from each row's key to its position. Every row looks up its data after each change. With a linear
    // search, an update would therefore take quadratic time.
    let indices = Memo::new(move |_| {
        rows.with(|rows| rows.iter().map(key).zip(0..).collect::<HashMap<_, usize>>())
    });
    let row = move |row_key: String| {
        let row = Memo::new(move |previous: Option<&T>| {
            unsubscribe_when_disposed();
            let index = indices.with(|indices| indices.get(&row_key).copied());
            rows.with(|rows| rows.get(index?).cloned())
                .or_else(|| previous.cloned())
                .expect("rows are created only for existing keys")
        });
        let id = row.with_untracked(hook.unwrap_or(key));
        let flash = flashing(steady.map_or(row, |steady| {
            Memo::new(move |_| {
                let mut row = row.get();
                steady(&mut row);
                row
            })
        }));
        let cells = cells(row);
        view! { <tr data-testid="row" data-key=id class:flash=flash>{cells}</tr> }
    };
    view! { <For each=keys key=Clone::clone children=row/> }
}

/// True for a short time after the row has changed.
fn flashing<T: Clone + PartialEq + Send + Sync + 'static>(row: Memo<T>) -> RwSignal<bool> {
    let flash = RwSignal::new(false);
    Effect::new(move |previous_run: Option<bool>| {
        row.track();
        if previous_run.is_some() {
            flash.set(true);
            set_timeout(
                move || {
                    flash.try_set(false);
                },
                FLASH_DURATION,
            );
        }
        true
    });
    flash
}
