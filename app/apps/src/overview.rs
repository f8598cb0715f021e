//! The first tab of an app: its traffic and use, its address, its newest instances, and what happened and was written last.

mod output;
mod rollout;
mod traffic;

use console_data::AppDetail;
use kit::components::UsePanel;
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
    view! {
        <div class="overview">
            <div class="column"><UsePanel charts=charts traffic=traffic::charts/></div>
            <div class="column"><AddressPanel detail=detail/>{pod::panel(detail)}{volumes::panel(detail)}{events::panel(detail)}</div>
        </div>
        {instances}
        {output::panel(detail)}
    }
}
