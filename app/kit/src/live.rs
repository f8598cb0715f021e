//! Data that is kept up to date while a page is open.
//!
//! The server loads a page's data for the initial render. After that, the browser reloads the data in two cases: when
//! the page's query changes, and when the event stream reports a change in one of the page's topics. The old data stays
//! visible during a reload, and remains if the reload fails.

#[cfg(feature = "hydrate")]
mod browser;
#[cfg(any(feature = "hydrate", test))]
mod contact;
mod first;
mod rows;
mod stream;
pub(crate) mod transient;
mod with_charts;

use std::time::Duration;

use console_data::Topic;
use leptos::prelude::*;

pub use first::{First, Handover, load_first};
pub use rows::Rows;
pub use stream::{Stream, StreamState};
pub(crate) use with_charts::PERIOD_PARAMETER;
pub use with_charts::{LiveCharts, live_page_with_charts};

use crate::api::Pending;
use crate::backend::ConsoleError;
use crate::boot::Now;
use crate::components::{NoData, Skeleton, StaleNotice};

/// Delay before retrying a failed request.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// Minimum time between two requests that are triggered by events. A busy cluster sends many events per second.
const THROTTLE: Duration = Duration::from_secs(1);

/// A page's data. If the last refresh failed, also holds its error.
#[derive(Debug)]
pub struct Live<T: Send + Sync + 'static> {
    data: RwSignal<Option<T>>,
    error: RwSignal<Option<ConsoleError>>,
}

impl<T: Send + Sync + 'static> Clone for Live<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T: Send + Sync + 'static> Copy for Live<T> {}

impl<T: Send + Sync + 'static> Live<T> {
    fn new(first: Result<T, ConsoleError>) -> Self {
        let (data, error) = match first {
            Ok(data) => (Some(data), None),
            Err(error) => (None, Some(error)),
        };
        Self { data: RwSignal::new(data), error: RwSignal::new(error) }
    }

    /// Creates a memo for part of the data, so that its view re-renders only when that part changes.
    pub fn pick<U>(self, part: impl Fn(&T) -> U + Send + Sync + 'static) -> Memo<U>
    where
        U: Clone + PartialEq + Send + Sync + 'static,
    {
        let data = self.data;
        Memo::new(move |previous: Option<&U>| {
            data.with(|data| data.as_ref().map(&part)).or_else(|| previous.cloned()).expect(
                "a page is rendered only after its data has arrived, and the data is never removed",
            )
        })
    }

    /// A part of the data, for a view that was written for such data alone. It stays while the part is missing.
    pub fn narrowed<U>(self, part: fn(&T) -> Option<U>) -> Live<U>
    where
        U: Clone + Default + PartialEq + Send + Sync + 'static,
    {
        let part = self.pick(part);
        let data = RwSignal::new(Some(part.get_untracked().unwrap_or_default()));
        Effect::new(move |_| part.get().map(|it| data.set(Some(it))));
        Live { data, error: self.error }
    }

    /// The error from the last refresh, if it failed.
    pub fn error(self) -> Signal<Option<ConsoleError>> {
        self.error.into()
    }

    fn has_data(self) -> Memo<bool> {
        let data = self.data;
        Memo::new(move |_| data.with(Option::is_some))
    }

    fn store(self, result: Result<T, ConsoleError>) {
        match result {
            Ok(data) => {
                self.data.try_set(Some(data));
                self.error.try_set(None);
            }
            Err(error) => {
                self.error.try_set(Some(error));
            }
        }
    }
}

/// Reloads the data, one request at a time.
///
/// A change of query triggers a request immediately. An event normally does too, but if a request has just completed,
/// the reload is delayed briefly. The delay limits the load that an open page causes, however busy the cluster is.
struct Reloader<Q: Send + Sync + 'static, T: Send + Sync + 'static> {
    live: Live<T>,
    query: Memo<Q>,
    load: fn(Q) -> Pending<T>,
    is_busy: StoredValue<bool>,
    is_throttled: StoredValue<bool>,
    is_reload_pending: StoredValue<bool>,
}

impl<Q: Send + Sync + 'static, T: Send + Sync + 'static> Clone for Reloader<Q, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<Q: Send + Sync + 'static, T: Send + Sync + 'static> Copy for Reloader<Q, T> {}

impl<Q, T> Reloader<Q, T>
where
    Q: Clone + PartialEq + Send + Sync + 'static,
    T: Send + Sync + 'static,
{
    /// Called when the data may have changed.
    fn on_change(self) {
        if self.is_throttled.try_get_value() == Some(true) {
            self.is_reload_pending.try_set_value(true);
        } else {
            self.reload();
        }
    }

    fn reload(self) {
        match self.is_busy.try_get_value() {
            Some(false) => {}
            Some(true) => {
                self.is_reload_pending.try_set_value(true);
                return;
            }
            None => return, // The page has been closed.
        }
        self.is_busy.try_set_value(true);
        leptos::task::spawn_local(async move {
            while let Some(query) = self.query.try_get_untracked() {
                self.is_reload_pending.try_set_value(false);
                let result = (self.load)(query.clone()).await;
                if result.as_ref().is_err_and(ConsoleError::is_transient) {
                    set_timeout(move || self.reload(), RETRY_DELAY);
                }
                // Discard the response if the query has changed in the meantime, and load the new query at once.
                if self.query.try_get_untracked().is_none_or(|now| now == query) {
                    self.live.store(result);
                    break;
                }
            }
            self.is_busy.try_set_value(false);
            self.throttle();
        });
    }

    fn throttle(self) {
        self.is_throttled.try_set_value(true);
        let wake = move || {
            self.is_throttled.try_set_value(false);
            if self.is_reload_pending.try_get_value() == Some(true) {
                self.reload();
            }
        };
        set_timeout(wake, THROTTLE);
    }
}

/// Renders a page whose data is loaded before the first rendering and then kept up to date in the browser.
///
/// `query` selects the data. `topics` are the events that trigger an update; without topics, the data is polled every
/// ten seconds. `view` is built once and reads the data through [`Live::pick`].
pub fn live_page<Q, T, F, V>(
    query: Memo<Q>,
    topics: &'static [Topic],
    load: fn(Q) -> Pending<T>,
    view: F,
) -> impl IntoView
where
    Q: Clone + PartialEq + Send + Sync + 'static,
    T: Clone + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + 'static,
    F: Fn(Live<T>) -> V + Clone + Send + Sync + 'static,
    V: IntoView + 'static,
{
    let changes = if topics.is_empty() { Now::ticks() } else { Stream::here().changes(topics) };
    let first = load_first(move || load(query.get_untracked()));
    view! {
        <Suspense fallback=Skeleton>
            {move || {
                let view = view.clone();
                Suspend::new(async move {
                    let live = Live::new(first.await);
                    keep_updated(live, query, changes, load);
                    render(live, view)
                })
            }}
        </Suspense>
    }
}

/// Keeps the data up to date in the browser. On the server this does nothing, because the server renders once and never
/// runs effects.
fn keep_updated<Q, T>(live: Live<T>, query: Memo<Q>, changes: Memo<u64>, load: fn(Q) -> Pending<T>)
where
    Q: Clone + PartialEq + Send + Sync + 'static,
    T: Send + Sync + 'static,
{
    let reloader = Reloader {
        live,
        query,
        load,
        is_busy: StoredValue::new(false),
        is_throttled: StoredValue::new(false),
        is_reload_pending: StoredValue::new(false),
    };
    Effect::new(move |seen: Option<(Q, u64)>| {
        let (query, count) = (query.get(), changes.get());
        match seen {
            None if live.error.get_untracked().is_some() => reloader.reload(),
            // A page that is being left sees the next page's address first. After the pause it is gone.
            Some((last_query, _)) if last_query != query => {
                set_timeout(move || reloader.reload(), Duration::ZERO);
            }
            Some((_, seen)) if seen != count => reloader.on_change(),
            None | Some(_) => {}
        }
        (query, count)
    });
}

fn render<T, F, V>(live: Live<T>, view: F) -> impl IntoView
where
    T: Send + Sync + 'static,
    F: Fn(Live<T>) -> V + Clone + Send + Sync + 'static,
    V: IntoView + 'static,
{
    let has_data = live.has_data();
    move || {
        if has_data.get() {
            let page = view(live);
            view! { <StaleNotice error=live.error()/> {page} }.into_any()
        } else {
            view! { <NoData error=live.error()/> }.into_any()
        }
    }
}
