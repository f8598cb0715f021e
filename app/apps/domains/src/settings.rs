//! What holds for all domains: the authority, and the addresses in front of the balancers.

use std::net::IpAddr;

use console_data::domains::Domains;
use kit::boot::Boot;
use kit::viewer;
use leptos::prelude::*;
use wire::domains::{Authority, LETS_ENCRYPT};

use crate::Form;
use crate::dialog::opener;
use crate::fields::Fields;
use crate::i18n::{self, DomainWords};
use crate::page::Page;

const TERMS: &str = "https://letsencrypt.org/repository/";

fn listed(addresses: &[IpAddr]) -> String {
    Vec::from_iter(addresses.iter().map(IpAddr::to_string)).join(", ")
}

pub(crate) fn panel(page: Page) -> AnyView {
    let (words, lang) = (DomainWords::here(), Boot::here().lang);
    let authorities = page.live.pick(move |it| i18n::authorities(lang, it));
    let addresses = page.live.pick(move |it| match &it.public_addresses[..] {
        [] => words.own_addresses.to_owned(),
        all => listed(all),
    });
    let edit =
        viewer::may_operate().then(|| opener(Form::Settings, String::new(), "", words.edit_open));
    view! {
        <section class="panel for-all" data-testid="domain-settings">
            <div class="panel-head"><h2>{words.settings}</h2><span class="grow"></span>{edit}</div>
            <dl class="panel-body">
                <div><dt>{words.come_from}</dt>{move || authorities.get().into_iter().map(|it| view! { <dd>{it}</dd> }).collect_view()}</div>
                <div><dt>{words.addresses}</dt><dd>{addresses}</dd></div>
            </dl>
        </section>
    }
    .into_any()
}

/// The inputs of the dialog. It proposes an authority if it was opened `for_https`.
pub(crate) fn inputs(fields: Fields, data: &Domains, for_https: bool) -> Vec<AnyView> {
    let (words, present) = (DomainWords::here(), data.authority.as_ref());
    vec![
        fields.check("orders", words.orders.into_any(), for_https || present.is_some()),
        view! { <div class="field only-ordering">{authority_inputs(fields, present)}</div> }
            .into_any(),
        fields.text(
            "addresses",
            words.addresses,
            listed(&data.public_addresses),
            words.addresses_help,
        ),
    ]
}

pub(crate) fn authority_inputs(fields: Fields, present: Option<&Authority>) -> Vec<AnyView> {
    let words = DomainWords::here();
    let directory = present.map_or(LETS_ENCRYPT, |it| &it.directory).to_owned();
    let is_other = directory != LETS_ENCRYPT;
    let root = present.and_then(|it| it.root.as_deref()).unwrap_or_default();
    let other = view! {
        <details open=is_other>
            <summary data-testid="other-authority">{words.other_authority}</summary>
            {fields.text("directory", words.directory, directory, "")}
            {fields.pem("root", words.root, root, [words.root_help, words.root_drop])}
        </details>
    };
    let terms = view! { {words.terms}" "<a href=TERMS target="_blank" rel="external noopener">{words.terms_link}</a> };
    vec![
        fields.text(
            "email",
            words.email,
            present.and_then(|it| it.email.clone()).unwrap_or_default(),
            "",
        ),
        other.into_any(),
        fields.check("terms", terms.into_any(), present.is_some()),
    ]
}
