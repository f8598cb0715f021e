//! The first tab of an app: its traffic and use, its address, its newest instances, and what happened and was written last.

mod output;
mod rollout;
mod traffic;

use console_data::AppDetail;
use kit::components::UsePanel;
use kit::lazy_view;
use kit::live::LiveCharts;
use leptos::prelude::*;

pub(super) use self::rollout::RolloutPanel;
use crate::addresses::AddressPanel;
use crate::instances::NewestInstances;
use apps_kit::events;
use apps_kit::pod;
use volume_pages as volumes;

#[component]
pub(super) fn Overview(detail: Memo<AppDetail>, charts: LiveCharts) -> impl IntoView {
    let has_instances = Memo::new(move |_| detail.with(|detail| detail.instance_count > 0));
    let instances = move || has_instances.get().then(|| view! { <NewestInstances detail=detail/> });
    let has_rare = Memo::new(move |_| detail.with(|it| it.row.is_pod || !it.volumes.is_empty()));
    let rare = move || {
        has_rare.get().then(|| lazy_view!(Inline, contents, contents(detail: Memo<AppDetail>)))
    };
    view! {
        <div class="overview">
            <div class="column"><UsePanel charts=charts traffic=traffic::charts/></div>
            <div class="column"><AddressPanel detail=detail/>{rare}{events::panel(detail)}</div>
        </div>
        {instances}
        {output::panel(detail)}
    }
}

/// The containers of a pod, and the volumes. Most apps have neither.
fn contents(detail: Memo<AppDetail>) -> impl IntoView {
    (pod::panel(detail), volumes::panel(detail))
}
