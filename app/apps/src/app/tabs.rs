//! What the tabs of an app show. All but the first are loaded on demand.

use apps_kit::history::History;
use console_data::{AppDetail, AppPart};
use kit::live::LiveCharts;
use kit::{lazy_view, viewer};
use leptos::prelude::*;
use log_pages::Logs;

use crate::configuration::Configuration;
use crate::debug::Debug;
use crate::instances::Instances;
use crate::overview::Overview;

pub(super) fn content(
    part: &AppPart,
    detail: Memo<AppDetail>,
    charts: LiveCharts,
    logs: Logs,
) -> AnyView {
    match part {
        AppPart::Overview => view! { <Overview detail=detail charts=charts/> }.into_any(),
        AppPart::All | AppPart::Instances | AppPart::Task(_) => {
            lazy_view!(Inline, instances, instances_tab(detail: Memo<AppDetail>))
        }
        AppPart::Logs => {
            lazy_view!(Inline, app_logs, logs_tab(logs: Logs, detail: Memo<AppDetail>))
        }
        AppPart::History | AppPart::Timeline => {
            lazy_view!(Inline, app_tabs, history_tab(detail: Memo<AppDetail>))
        }
        AppPart::Strategy => editor_pages::strategy_page(detail),
        AppPart::Configuration => {
            lazy_view!(Inline, app_tabs, configuration_tab(detail: Memo<AppDetail>))
        }
        AppPart::Debug => lazy_view!(Inline, app_tabs, debug_tab(detail: Memo<AppDetail>)),
    }
}

fn id_of(detail: Memo<AppDetail>) -> Memo<String> {
    Memo::new(move |_| detail.with(|detail| detail.row.id.clone()))
}

fn instances_tab(detail: Memo<AppDetail>) -> impl IntoView {
    view! { <Instances detail=detail/> }
}

fn logs_tab(logs: Logs, detail: Memo<AppDetail>) -> AnyView {
    logs.tab(detail)
}

fn debug_tab(detail: Memo<AppDetail>) -> impl IntoView {
    view! { <Debug detail=detail/> }
}

fn configuration_tab(detail: Memo<AppDetail>) -> impl IntoView {
    view! { <Configuration detail=detail/> }
}

fn history_tab(detail: Memo<AppDetail>) -> AnyView {
    let id = id_of(detail);
    let timeline = Memo::new(move |_| detail.with(|detail| detail.timeline.clone()));
    let may_deploy = id.with_untracked(|id| viewer::may_deploy(id));
    let older = Memo::new(move |_| {
        detail.with(|it| {
            it.versions
                .iter()
                .skip(1)
                .filter(|_| may_deploy)
                .map(|it| it.version.clone())
                .collect::<Vec<_>>()
        })
    });
    view! { <History scope=id timeline=timeline versions=older/> }.into_any()
}
