//! The first tab of an app: its use, its address, what happened last, what it wrote last, and its newest instances.

mod output;
mod rollout;

use console_data::AppDetail;
use kit::components::UsePanel;
use kit::live::LiveCharts;
use leptos::prelude::*;

pub(super) use self::rollout::RolloutPanel;
use crate::addresses::AddressPanel;
use crate::instances::NewestInstances;
use apps_common::events;
use apps_common::pod;
use volume_pages as volumes;

#[component]
pub(super) fn Overview(detail: Memo<AppDetail>, charts: LiveCharts) -> impl IntoView {
    let has_instances = Memo::new(move |_| detail.with(|detail| detail.instance_count > 0));
    view! {
        <div class="overview">
            <div class="column"><UsePanel charts=charts/>{output::panel(detail)}</div>
            <div class="column"><AddressPanel detail=detail/>{pod::panel(detail)}{volumes::panel(detail)}{events::panel(detail)}</div>
        </div>
        {move || has_instances.get().then(|| view! { <NewestInstances detail=detail/> })}
    }
}
