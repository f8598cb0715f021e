//! The containers of a pod, as the overview, the configuration and the editor show them.

mod facts;

use console_data::{AppDetail, Definition};
use kit::boot::Boot;
use leptos::prelude::*;
use serde_json::Value;

pub use self::facts::{Facts, of_pod, ordered};
use crate::i18n::PodWords;

/// Each container under its name. `pod` may be what somebody is still typing.
pub fn containers(pod: &Value, has_details: bool) -> AnyView {
    let lang = Boot::here().lang;
    let all = facts::items(&pod["containers"]).map(|container| {
        let name = container["name"].as_str().unwrap_or("–").to_owned();
        let facts = facts::of_container(lang, pod, container, has_details).into_iter();
        let facts = facts.map(|(label, value)| view! { <dt>{label}</dt><dd class="lines">{value}</dd> });
        view! { <section class="container" data-testid="container"><h3>{name}</h3><dl class="facts">{facts.collect_view()}</dl></section> }
    });
    all.collect_view().into_any()
}

/// The panel of the overview; nothing for an app.
pub fn panel(detail: Memo<AppDetail>) -> impl IntoView {
    let pod = Memo::new(move |_| {
        detail.with(|it| match &it.versions.first()?.definition {
            Definition::App(_) => None,
            Definition::Pod(pod) => Some(pod.clone()),
        })
    });
    move || {
        let all = containers(&pod.get()?, false);
        Some(
            view! { <section class="panel" data-testid="containers"><div class="panel-head"><h2>{PodWords::here().containers}</h2></div>{all}</section> },
        )
    }
}
