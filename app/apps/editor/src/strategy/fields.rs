//! The inputs of the strategy form.

use kit::boot::Boot;
use kit::components::{Icon, focus_on};
use leptos::prelude::*;
use wire::strategy::MAX_STEPS;

use super::draft::Draft;
use apps_kit::i18n::traffic::{self, TrafficWords};
use apps_kit::strategy_form::Field;

/// The selector for the upgrade type: rolling, canary or blue/green.
#[component]
pub(super) fn Kinds(draft: Draft) -> impl IntoView {
    let words = TrafficWords::here();
    let chosen = draft.text(Field::Upgrade);
    let kind = move |value: &'static str, title: &'static str, help: &'static str| {
        let is_on = move || chosen.with(|chosen| chosen == value);
        view! {
            <label>
                <input
                    type="radio"
                    name=Field::Upgrade.name()
                    value=value
                    data-testid=format!("strategy-{value}")
                    prop:checked=is_on
                    checked=untrack(is_on)
                    on:change=move |_| draft.edit(|form| form.put(Field::Upgrade, value))
                />
                <b>{title}</b>
                <span class="dim">{help}</span>
            </label>
        }
        .into_any()
    };
    view! {
        <fieldset class="field">
            <legend>{words.upgrade}</legend>
            <div class="upgrade-kinds">
                {kind("rolling", words.rolling, words.rolling_help)}
                {kind("canary", words.canary, words.canary_help)}
                {kind("blue_green", words.blue_green, words.blue_green_help)}
            </div>
            {note(draft, Field::Upgrade, None)}
        </fieldset>
    }
}

/// Inputs for the canary steps. The style sheet shows only the filled-in steps, followed by one empty step.
#[component]
pub(super) fn Steps(draft: Draft) -> impl IntoView {
    let steps = (0..MAX_STEPS).map(|index| view! { <Step draft=draft index=index/> });
    view! {
        <div class="for-canary">
            {steps.collect_view()}
            <p class="muted">{TrafficWords::here().steps_help}</p>
        </div>
    }
}

#[component]
fn Step(draft: Draft, index: usize) -> impl IntoView {
    let words = TrafficWords::here();
    let (share, wait) = (Field::Share(index), Field::StepWait(index));
    let remove = move |_| {
        draft.edit(|form| form.remove_step(index));
        focus_on(format!("#{}", id(share)));
    };
    view! {
        <fieldset class="canary-step">
            <legend>{traffic::step(Boot::here().lang, index + 1)}</legend>
            <Number draft=draft field=share label=words.share placeholder=words.add_step/>
            <Number draft=draft field=wait label=words.step_wait placeholder=words.manual/>
            <button type="button" class="btn icon scripted" aria-label=words.remove_step title=words.remove_step data-testid=format!("strategy-remove-{index}") on:click=remove>
                <Icon name="minus"/>
            </button>
        </fieldset>
    }
}

/// A numeric input with a label, and help text or an error below it.
#[component]
pub(super) fn Number(
    draft: Draft,
    field: Field,
    label: &'static str,
    #[prop(optional)] help: Option<&'static str>,
    #[prop(optional)] placeholder: Option<&'static str>,
) -> impl IntoView {
    let value = draft.text(field);
    view! {
        <div class="field">
            <label for=id(field)>{label}</label>
            <input
                class="in"
                id=id(field)
                name=field.name()
                data-testid=id(field)
                autocomplete="off"
                inputmode="decimal"
                placeholder=placeholder
                aria-describedby=format!("{}-note", id(field))
                aria-invalid=move || draft.problem(field).map(|_| "true")
                prop:value=value
                value=value.get_untracked()
                on:input=move |event| draft.edit(|form| form.put(field, event_target_value(&event)))
            />
            {note(draft, field, help)}
        </div>
    }
}

/// The checkbox that enables rebalancing of the app's instances.
#[component]
pub(super) fn Rebalance(draft: Draft) -> impl IntoView {
    let field = Field::Rebalance;
    let value = draft.text(field);
    let is_on = move || value.with(|value| value == "true");
    view! {
        <label class="check">
            <input
                type="checkbox"
                name=field.name()
                value="true"
                data-testid=id(field)
                prop:checked=is_on
                checked=untrack(is_on)
                on:change=move |event| draft.edit(|form| form.put(field, event_target_checked(&event).to_string()))
            />
            {TrafficWords::here().rebalance}
        </label>
    }
}

fn note(draft: Draft, field: Field, help: Option<&'static str>) -> AnyView {
    let lang = Boot::here().lang;
    let text = move || {
        match draft.problem(field) {
        Some(expected) => view! { <span class="err"><Icon name="warn"/>{traffic::expected(lang, expected)}</span> }.into_any(),
        None => help.into_any(),
    }
    };
    view! { <span class="help" id=format!("{}-note", id(field))>{text}</span> }.into_any()
}

fn id(field: Field) -> String {
    format!("strategy-{}", field.name())
}
