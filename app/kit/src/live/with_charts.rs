//! Pages with charts of use. The charts load beside the page's data, and change at their own, slower pace.

use console_data::{Charts, Topic, UseOf, UsePeriod, UseQuery};
use leptos::prelude::*;

use super::{Live, Stream, keep_updated, load_first, render};
use crate::api::Pending;
use crate::boot::Boot;
use crate::components::{Modal, Skeleton};

/// The parameter of a page's address that has the period.
pub(crate) const PERIOD_PARAMETER: &str = "use";

/// A page's charts; `None` if it has none. They are empty while the first ones are on their way.
pub type LiveCharts = Memo<Option<Charts>>;

/// Like [`super::live_page`], with the charts of `subject`.
pub fn live_page_with_charts<Q, T, F, V>(
    query: Memo<Q>,
    topics: &'static [Topic],
    load: fn(Q) -> Pending<T>,
    subject: Signal<Option<UseOf>>,
    view: F,
) -> impl IntoView
where
    Q: Clone + PartialEq + Send + Sync + 'static,
    T: Clone + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + 'static,
    F: Fn(Live<T>, LiveCharts) -> V + Clone + Send + Sync + 'static,
    V: IntoView + 'static,
{
    let period = Modal::here().value(PERIOD_PARAMETER);
    let wanted = Memo::new(move |_| {
        let period = period.with(|name| UsePeriod::from_name(name)).unwrap_or_default();
        subject.get().map(|of| UseQuery { of, period })
    });
    let changes = Stream::here().changes(topics);
    let measured = Stream::here().changes(&[Topic::Metrics, Topic::Deployment]);
    let first = load_first(move || load(query.get_untracked()));
    let first_charts = load_first(move || load_charts(wanted.get_untracked()));
    view! {
        <Suspense fallback=Skeleton>
            {move || {
                let view = view.clone();
                Suspend::new(async move {
                    let (data, charts) = (first.await, first_charts.await);
                    let (live, charts) = (Live::new(data), Live::new(charts));
                    keep_updated(live, query, changes, load);
                    keep_updated(charts, wanted, measured, load_charts);
                    let charts = shown(charts, wanted);
                    render(live, move |live| view(live, charts))
                })
            }}
        </Suspense>
    }
}

/// Loads the charts of a page, if it has any.
fn load_charts(query: Option<UseQuery>) -> Pending<Option<Charts>> {
    match query {
        Some(query) => crate::read(query),
        None => Box::pin(std::future::ready(Ok(None))),
    }
}

/// Charts of another period stay until the new ones are there. Those of another subject do not.
fn shown(live: Live<Option<Charts>>, wanted: Memo<Option<UseQuery>>) -> LiveCharts {
    let now_ms = Boot::here().now_ms;
    Memo::new(move |_| {
        let query = wanted.get()?;
        let error = live.error.get();
        match live.data.get() {
            Some(None) => None,
            Some(Some(charts)) if charts.query.of == query.of => Some(charts),
            _ if error.as_ref().is_some_and(|error| !error.is_transient()) => None,
            _ => {
                let step_ms = query.period.step_ms();
                let start_ms = now_ms.saturating_sub(step_ms * query.period.steps());
                let problem = error.map(|error| error.to_string());
                Some(Charts { query, start_ms, step_ms, problem, ..Charts::default() })
            }
        }
    })
}
