//! The part of the Scale dialog that makes an app scale itself. The style sheet shows either its fields or the number.

use kit::components::Modal;
use leptos::prelude::*;
use serde_json::Value;
use wire::scaling::{DEFAULT_DELAY, DELAY, MAX, MIN, Metric};

use apps_kit::api::scaling::{AUTOMATIC, METRIC, TARGET, WAS_AUTOMATIC};
use apps_kit::i18n::scaling::ScalingWords;

/// The texts of the fields, by their names.
#[derive(Debug, Clone, Copy)]
pub(super) struct Draft(RwSignal<Vec<(&'static str, String)>>);

impl Draft {
    /// Begins with the app's `autoscale`, or proposes one around its number of instances. A link may bring another maximum.
    pub(super) fn new(autoscale: Option<&Value>, instances: u32) -> Self {
        let (rule, instances) = (autoscale.unwrap_or(&Value::Null), u64::from(instances.max(1)));
        let number = |member: &str, usual: u64| rule[member].as_u64().unwrap_or(usual).to_string();
        let (metric, target) = Metric::of(rule).unwrap_or((Metric::CpuPercent, 70));
        let asked = Some(Modal::here().value(MAX).get_untracked()).filter(|it| !it.is_empty());
        Self(RwSignal::new(vec![
            (AUTOMATIC, autoscale.is_some().to_string()),
            (WAS_AUTOMATIC, autoscale.is_some().to_string()),
            (MIN, number(MIN, instances)),
            (MAX, asked.unwrap_or_else(|| number(MAX, instances * 4))),
            (METRIC, metric.member().to_owned()),
            (TARGET, target.to_string()),
            (DELAY, number(DELAY, DEFAULT_DELAY.into())),
        ]))
    }

    pub(super) fn get(self, name: &str) -> String {
        let found = self.0.with(|all| all.iter().find(|it| it.0 == name).map(|it| it.1.clone()));
        found.unwrap_or_default()
    }

    fn set(self, name: &str, text: String) {
        if let Some(field) = self.0.write().iter_mut().find(|it| it.0 == name) {
            field.1 = text;
        }
    }
}

pub(super) fn fields(draft: Draft) -> AnyView {
    let words = ScalingWords::here();
    let is_on = move || draft.get(AUTOMATIC) == "true";
    let option = |metric: Metric, label: &'static str| {
        view! { <option value=metric.member() selected=untrack(|| draft.get(METRIC)) == metric.member()>{label}</option> }
    };
    view! {
        <input type="hidden" name=WAS_AUTOMATIC value=untrack(|| draft.get(WAS_AUTOMATIC))/>
        <label class="check">
            <input
                type="checkbox"
                name=AUTOMATIC
                value="true"
                data-testid="scale-automatic"
                prop:checked=is_on
                checked=untrack(is_on)
                on:change=move |event| draft.set(AUTOMATIC, event_target_checked(&event).to_string())
            />
            {words.automatic}
        </label>
        <div class="autoscale">
            {number(draft, MIN, words.min)}
            {number(draft, MAX, words.max)}
            <div class="field">
                <label for="scale-metric">{words.metric}</label>
                <select class="in" id="scale-metric" name=METRIC data-testid="scale-metric" on:change=move |event| draft.set(METRIC, event_target_value(&event))>
                    {option(Metric::CpuPercent, words.cpu)}
                    {option(Metric::RequestsInFlight, words.requests)}
                </select>
            </div>
            {number(draft, TARGET, words.target)}
            {number(draft, DELAY, words.delay)}
            <p class="muted">{words.help}</p>
        </div>
    }
    .into_any()
}

fn number(draft: Draft, name: &'static str, label: &'static str) -> AnyView {
    let (id, value) = (format!("scale-{name}"), move || draft.get(name));
    // The browser then refuses at the field, in its own language. A hidden field must never be the one.
    let least = move || match (draft.get(AUTOMATIC) == "true", name) {
        (false, _) => String::new(),
        (true, MAX) => draft.get(MIN),
        (true, MIN) => "0".to_owned(),
        (true, _) => "1".to_owned(),
    };
    view! {
        <div class="field">
            <label for=id.clone()>{label}</label>
            <input
                class="in"
                id=id.clone()
                name=name
                data-testid=id
                autocomplete="off"
                type="number"
                prop:min=least
                prop:value=value
                value=untrack(value)
                on:input=move |event| draft.set(name, event_target_value(&event))
            />
        </div>
    }
    .into_any()
}
