//! A user's tokens, and the one time that a new token is shown.

use console_data::accounts::User;
use kit::boot::{Boot, Now};
use kit::components::{Command, CopyButton, focus_on, zone};
use kit::format;
use leptos::prelude::*;

use crate::i18n::UserWords;
use crate::{Form, dialog, layout};

pub(crate) fn panel(user: Memo<User>, new_token: RwSignal<Option<String>>) -> AnyView {
    let words = UserWords::here();
    let row = move |label: String| {
        let expiry = user.with(|it| it.expires_ms.get(&label).copied()).map(expiry);
        let (revoke, key) = (dialog::opener(Form::Revoke, "btn sm danger", &label), label.clone());
        view! { <li data-testid="row" data-key=key><span class="mono grow">{label}</span>{expiry}{revoke}</li> }
    };
    let list = move || {
        let labels = user.get().tokens;
        if labels.is_empty() {
            return view! { <p class="empty sm" data-testid="empty">{words.no_tokens}</p> }
                .into_any();
        }
        view! { <ul class="tokens">{labels.into_iter().map(row).collect_view()}</ul> }.into_any()
    };
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.tokens}</h2><span class="grow"></span>{dialog::opener(Form::Token, "btn sm", "")}</div>
            <div class="panel-body"><p class="dim">{words.about_tokens}</p>{move || new_token.get().map(shown_once)}</div>
            {list}
        </section>
    }
    .into_any()
}

fn expiry(at: u64) -> AnyView {
    let (words, now) = (UserWords::here(), Now::here());
    let is_over = move || at <= now.get();
    let zone = zone();
    // To the minute: "2026-11-22T22:02:11+0800" becomes "2026-11-22 22:02".
    let time = move || {
        let exact = format::local_iso(at, zone.get().unwrap_or(0));
        format!(
            "{} {}{}",
            &exact[..10],
            &exact[11..16],
            if zone.get().is_some() { "" } else { " UTC" }
        )
    };
    view! {
        <span class=move || if is_over() { "expiry over" } else { "expiry" } data-testid="expiry">
            {move || if is_over() { words.expired } else { words.expires }}" "<span class="nowrap">{time}</span>
        </span>
    }
    .into_any()
}

/// The answer to the form for a token, for a browser without JavaScript. `None` after any other request.
pub fn new_token_page() -> Option<AnyView> {
    let (words, accepted) = (UserWords::here(), Boot::here().accepted?);
    let token = shown_once(accepted.token?);
    let content = view! {
        <div class="page-head"><h1>{words.new_token}</h1></div>
        {token}
        <p><a class="btn" href=accepted.next data-testid="way-back">{words.go_on}</a></p>
    };
    Some(layout::page(words.new_token.to_owned(), content.into_any()))
}

fn shown_once(token: String) -> AnyView {
    let (words, shown) = (UserWords::here(), token.clone());
    let command = format!(
        "curl -H \"Authorization: Bearer $EKIDEN_TOKEN\" {}/ekiden/v1/whoami",
        Boot::here().origin
    );
    focus_on(".new-token .copy");
    view! {
        <div class="new-token" role="group" aria-labelledby="copy-now">
            <p id="copy-now"><b>{words.copy_now}</b></p>
            <div class="curl"><pre class="code" data-testid="new-token">{shown}</pre><CopyButton text=token label=words.copy_token/></div>
            <p>{words.try_token}</p>
            <Command text=command/>
        </div>
    }
    .into_any()
}
