//! The strategy of an app: its upgrade, rebalancing and drain settings.
//!
//! All fields are always rendered, and the style sheet hides those that do not apply. This lets the form adapt to the
//! user's choices without JavaScript, and avoids recreating fields while the user types.

mod draft;
mod fields;

use console_data::AppDetail;
use kit::boot::Boot;
use kit::components::{FormFields, Icon, Toasts};
use kit::viewer::{self, ForDeployers};
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

pub(crate) use self::draft::Draft;
use self::fields::{Kinds, Number, Rebalance, Steps};
use apps_kit::i18n::FormWords;
use apps_kit::i18n::traffic::TrafficWords;
use apps_kit::strategy_form::Field;

/// The fields in a form of their own.
#[component]
pub(crate) fn Sheet(detail: Memo<AppDetail>, app: String) -> impl IntoView {
    let words = TrafficWords::here();
    let (lang, toasts) = (Boot::here().lang, Toasts::here());
    let draft = Draft::of(detail);
    let is_read_only = !viewer::may_deploy(&app);
    let hidden = vec![("subject".to_owned(), app.clone())];
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        let app = app.clone();
        if draft.check() {
            leptos::task::spawn_local(async move { drop(draft.save(app, lang, toasts).await) });
        }
    };
    view! {
        <form class="panel strategy" method="post" action="/ui/do/strategy" data-testid="strategy" on:submit=submit>
            <h2>{words.strategy}</h2>
            <FormFields fields=hidden/>
            <fieldset class="all-fields" disabled=is_read_only>
                {fields(draft)}
            </fieldset>
            <ForDeployers><Buttons draft=draft/></ForDeployers>
        </form>
    }
}

pub(crate) fn fields(draft: Draft) -> AnyView {
    let words = TrafficWords::here();
    let is_on_every_agent = move || draft.is_on_every_agent.get();
    view! {
        {move || is_on_every_agent().then(|| view! { <p class="fitline"><Icon name="info"/>{FormWords::here().always_rolling}</p> })}
        <Kinds draft=draft/>
        <Steps draft=draft/>
        <div class="pair for-blue-green">
            <Number draft=draft field=Field::SwitchWait label=words.switch_wait help=words.switch_wait_help placeholder=words.manual/>
            <Number draft=draft field=Field::Keep label=words.keep help=words.keep_help/>
        </div>
        <div class="pair">
            <div class="for-stages"><Number draft=draft field=Field::Timeout label=words.timeout help=words.timeout_help/></div>
            <Number draft=draft field=Field::Drain label=words.drain help=words.drain_help/>
        </div>
        <Rebalance draft=draft/>
    }
    .into_any()
}

#[component]
fn Buttons(draft: Draft) -> impl IntoView {
    let words = TrafficWords::here();
    let refusal = move || {
        draft.refusal.get().map(|text| {
            view! { <div class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><div class="grow">{text}</div></div> }
        })
    };
    let state = move || if draft.is_in_effect() { words.in_effect } else { words.unsaved };
    view! {
        {refusal}
        <div class="row">
            <button type="submit" class="btn primary" data-testid="strategy-save">{words.save}</button>
            <button type="button" class="btn scripted" data-testid="strategy-discard" on:click=move |_| draft.discard()>{words.discard}</button>
            <span class="dim" role="status" data-testid="strategy-state">{state}</span>
        </div>
        <p class="muted">{words.applies}</p>
    }
}
