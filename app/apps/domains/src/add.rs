//! "Add a domain", and the inputs that it shares with the dialog that changes one.

use console_data::domains::{DomainRow, Domains, Target};
use kit::api::form::submit;
use kit::boot::Boot;
use kit::components::{FormFields, Icon, Toasts, focus_on};
use kit::viewer;
use leptos::ev::SubmitEvent;
use leptos::html;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;
use wire::domains::Https;

use crate::fields::{Fields, hidden};
use crate::i18n::{self, DomainWords};
use crate::page::Page;
use crate::{Form, route, settings};

pub(crate) fn panel(page: Page) -> AnyView {
    let (words, lang, fields) = (DomainWords::here(), Boot::here().lang, Fields::new("add"));
    let (form, is_busy, toasts) =
        (NodeRef::<html::Form>::new(), RwSignal::new(false), Toasts::here());
    let navigate = use_navigate();
    let on_submit = move |event: SubmitEvent| {
        event.prevent_default();
        if is_busy.get_untracked() {
            return;
        }
        is_busy.set(true);
        let navigate = navigate.clone();
        leptos::task::spawn_local(async move {
            let outcome = submit(event, lang).await;
            let Some(form) = form.try_get_untracked().flatten() else { return };
            is_busy.set(false);
            match outcome {
                Ok(accepted) => {
                    form.reset();
                    toasts.show(words.added.to_owned(), None);
                    navigate(&accepted.next.unwrap_or_default(), NavigateOptions::default());
                    page.reload();
                }
                Err(why) => {
                    why.field.iter().for_each(|it| focus_on(format!("#{}", fields.id(it))));
                    fields.rejected.set(Some(why));
                }
            }
        });
    };
    let problem = move || {
        let text = fields.rejected.get().filter(|it| it.field.is_none())?.message;
        Some(
            view! { <div class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><div class="grow">{text}</div></div> },
        )
    };
    let is_wanted = page.place.with_untracked(|it| !it.is_empty());
    if is_wanted {
        Effect::new(|_| focus_on("#add-name"));
    }
    let name = view! {
        <input class="in" id=fields.id("name") name="name" placeholder="shop.example.com" required=true autofocus=is_wanted inputmode="url"
            autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby=fields.note_id("name") aria-invalid=move || fields.is_invalid("name")/>
    };
    view! {
        <form node_ref=form class="panel" method="post" action=format!("/ui/do/{}", Form::Add.name()) aria-labelledby="add-title" data-testid="add-domain" on:submit=on_submit>
            <div class="panel-head"><h2 id="add-title">{words.add_title}</h2></div>
            <div class="panel-body domain-form">
                <FormFields fields=Vec::new()/>
                {problem}
                {fields.field("name", words.domain, words.name_help, name.into_any())}
                {inputs(page, fields, None)}
                <div class="row">
                    <span class="note-s grow">{words.no_restart}</span>
                    <button type="submit" class="btn primary" data-testid="btn-add-domain" aria-disabled=move || is_busy.get().then_some("true")>{words.add}</button>
                </div>
            </div>
        </form>
    }
    .into_any()
}

/// All but the name, with the values of `present`.
pub(crate) fn inputs(page: Page, fields: Fields, present: Option<&DomainRow>) -> Vec<AnyView> {
    let words = DomainWords::here();
    let chosen = present.map(|it| it.https).unwrap_or_default();
    let choices = Https::ALL.map(|https| {
        view! { <label class="check"><input type="radio" id=fields.id(https.name()) name="https" value=https.name() checked=https == chosen/>{words.https(https)}</label> }
    });
    let has_authority = page.live.pick(Domains::has_authority);
    let authority = move || {
        if viewer::may_operate() {
            let inputs = untrack(|| settings::authority_inputs(fields, None));
            view! { <p class="help">{words.first_order}</p>{hidden("orders", "true".to_owned())}{inputs} }.into_any()
        } else {
            view! { <p class="help">{words.ask_for_authority}</p> }.into_any()
        }
    };
    let own = if viewer::may_operate() {
        let pem = fields.pem("pem", words.pem, "", [words.pem_optional, words.pem_drop]);
        vec![hidden("uploads", "true".to_owned()), pem].into_any()
    } else {
        view! { <p class="help">{words.ask_for_upload}</p> }.into_any()
    };
    let redirects = present.is_none_or(|it| it.redirect || it.https == Https::None);
    let https = view! {
        <fieldset class="field"><legend class="lbl">"HTTPS"</legend>{Vec::from(choices)}</fieldset>
        {move || (!has_authority.get()).then(|| view! { <div class="field only-auto" data-testid="authority">{authority()}</div> })}
        <div class="field only-own">{own}</div>
    };
    let mut all = vec![
        target(page, fields, present.and_then(|it| it.target.clone())),
        fields.text("port", words.other_port, String::new(), words.other_port_help),
        https.into_any(),
        fields.check("redirect", words.redirect.into_any(), redirects),
    ];
    all.extend(present.map(|it| fields.check("proxied", words.proxied.into_any(), it.proxied)));
    all.push(route::inputs(fields, present.map(|it| &it.settings)));
    all
}

fn target(page: Page, fields: Fields, present: Option<Target>) -> AnyView {
    let (words, lang) = (DomainWords::here(), Boot::here().lang);
    let all = page.live.pick(|it| it.targets.clone());
    let (own, is_new) = (present.clone(), present.is_none());
    let offered = move || {
        let mut all = all.get();
        all.extend(own.clone().filter(|it| !all.contains(it)));
        all
    };
    // Nothing is exposed to the world for being first in a list, or for being the last that is left.
    let asks = Memo::new(move |has_asked: Option<&bool>| {
        let is_mixed = all.with(|all| all.iter().any(|it| it.app != all[0].app));
        is_new && (is_mixed || has_asked == Some(&true))
    });
    let value = |it: &Target| match it.port {
        Some(port) => format!("{} :{port}", it.app),
        None if it.is_any => format!("{} :", it.app),
        None => format!("{} {}", it.app, it.port_index),
    };
    let option = move |it: Target| {
        let is_chosen = present.as_ref() == Some(&it);
        view! { <option value=value(&it) selected=is_chosen>{i18n::target(lang, &it)}</option> }
    };
    // The keys keep the choice on its app while the list changes.
    let options = view! {
        {move || asks.get().then(|| view! { <option value="">{words.choose}</option> })}
        <For each=offered key=move |it| (value(it), it.port) children=option/>
    };
    let help = move || match all.with(Vec::len) {
        0 => Some(words.no_ports),
        Domains::MAX_TARGETS.. => Some(words.many_ports),
        _ => None,
    };
    let input = view! {
        <select class="in" id=fields.id("target") name="target" aria-describedby=fields.note_id("target") aria-invalid=move || fields.is_invalid("target")>{options}</select>
        {move || help().map(|text| view! { <p class="help">{text}</p> })}
    };
    fields.field("target", words.leads_to, "", input.into_any())
}
