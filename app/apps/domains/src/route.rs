//! The settings of one domain: their inputs, and the panel that shows them.

use console_data::domains::DomainRow;
use leptos::prelude::*;
use wire::domains::{Name, RouteSettings};

use crate::fields::{Fields, hidden};
use crate::i18n::DomainWords;

fn aliases(settings: &RouteSettings) -> String {
    Vec::from_iter(settings.aliases.iter().map(Name::as_str)).join(", ")
}

fn rate_limit(settings: &RouteSettings) -> String {
    settings.rate_limit.map(|it| it.to_string()).unwrap_or_default()
}

/// They are folded unless a domain is being changed.
pub(crate) fn inputs(fields: Fields, present: Option<&RouteSettings>) -> AnyView {
    let (words, own) = (DomainWords::here(), present.cloned().unwrap_or_default());
    let user = own.login().map(|(user, _)| user.to_owned());
    let all = vec![
        fields.text("aliases", words.aliases, aliases(&own), words.aliases_help),
        fields.text("user", words.user, user.clone().unwrap_or_default(), words.user_help),
        fields.password(words.password, if user.is_some() { words.password_kept } else { "" }),
        hidden("login", own.password.clone().unwrap_or_default()),
        fields.text("allow", words.allow, own.allow.join(", "), words.allow_help),
        fields.text("rate_limit", words.rate_limit, rate_limit(&own), words.rate_limit_help),
        fields.text(
            "maintenance",
            words.maintenance,
            own.maintenance.unwrap_or_default(),
            words.maintenance_help,
        ),
        fields.check("strip_prefix", words.strip_prefix.into_any(), own.strip_prefix),
        fields.check("h2c", words.h2c.into_any(), own.h2c),
    ];
    view! { <details open=present.is_some()><summary data-testid="route-settings">{words.route}</summary>{all}</details> }.into_any()
}

pub(crate) fn summary(row: &DomainRow) -> AnyView {
    let (words, own) = (DomainWords::here(), &row.settings);
    let user = own.login().map(|(user, _)| user).or(own.password.as_deref());
    let texts = [
        (words.alias_of, row.alias_of.clone().unwrap_or_default()),
        (words.aliases, aliases(own)),
        (words.user, user.unwrap_or_default().to_owned()),
        (words.allow, own.allow.join(", ")),
        (words.rate_limit, rate_limit(own)),
        (words.maintenance, own.maintenance.clone().unwrap_or_default()),
    ];
    let texts = texts
        .into_iter()
        .filter(|it| !it.1.is_empty())
        .map(|(title, text)| view! { <li>{title}": "<b>{text}</b></li> }.into_any());
    let switches = [(words.strip_prefix, own.strip_prefix), (words.h2c, own.h2c)];
    let switches = switches
        .into_iter()
        .filter(|it| it.1)
        .map(|(text, _)| view! { <li>{text}</li> }.into_any());
    let mut all = Vec::from_iter(texts.chain(switches));
    all.extend(
        all.is_empty().then(|| view! { <li class="muted">{words.no_route}</li> }.into_any()),
    );
    view! { <ul class="route" aria-label=words.route data-testid="route">{all}</ul> }.into_any()
}
