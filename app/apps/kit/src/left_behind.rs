//! Asks what a deploy does to the data that it would leave behind.

use kit::boot::Boot;
use kit::components::Icon;
use leptos::prelude::*;
use wire::volumes::{DataChoice, LeftBehind};
use wording::left_behind::fate;
use wording::say;

/// Says what happens to each of `all` under the present choice, and offers the choices if one is needed.
pub fn question(all: Vec<LeftBehind>, choice: RwSignal<DataChoice>) -> Option<AnyView> {
    all.first()?;
    let lang = Boot::here().lang;
    let settles = |value: DataChoice| all.iter().all(|data| value.settles(data));
    let options = [
        (DataChoice::Keep, say!(lang, "Go on with the data", "继续使用这些数据")),
        (DataChoice::Empty, say!(lang, "Start empty", "从空目录开始")),
    ];
    let offered =
        options.into_iter().filter(|(value, _)| settles(*value) && !settles(DataChoice::Refuse));
    let radios = Vec::from_iter(offered.map(|(value, label)| {
        view! {
            <label class="check">
                <input type="radio" name="data" data-testid=format!("data-{}", value.name())
                    prop:checked=move || choice.get() == value on:change=move |_| choice.set(value)/>
                {label}
            </label>
        }
    }));
    let fates = move || {
        all.iter().map(|data| view! { <p>{fate(lang, data, choice.get())}</p> }).collect_view()
    };
    let banner = view! {
        <div class="banner warn" role="group" tabindex="-1" data-testid="left-behind">
            <Icon name="warn"/><div class="grow choices">{fates}{radios}</div>
        </div>
    };
    Some(banner.into_any())
}
