//! `ekiden domain set`, and the settings that `ekiden domain add` takes too.

use anyhow::{Context as _, Result, bail, ensure};
use http::Method;
use marathon_core::run_spec::hashed_login;
use wire::domains::{Addition, Https, Name, PATH, RouteSettings, Source};

use super::{Api, check};
use crate::flags::{RouteFlags, RouteSetting, SetFlags};
use crate::output::{inert_lines, print};
use crate::users::read_password;

/// `present` with what the flags give.
pub(super) fn changed(
    present: RouteSettings,
    domain: &Name,
    flags: &RouteFlags,
) -> Result<RouteSettings> {
    let login = |user: &String| {
        ensure!(
            !user.contains(':'),
            "--password takes only the user's name; the password is read from the terminal or from standard input"
        );
        let password = read_password(&format!("Password of {user} for {domain}: "))?;
        hashed_login(domain, user, &password.0).context("the password must have 1 to 128 bytes")
    };
    let settings = RouteSettings {
        aliases: flags.aliases.clone().unwrap_or(present.aliases),
        password: flags.password.as_ref().map(login).transpose()?.or(present.password),
        allow: flags.allow.clone().unwrap_or(present.allow),
        strip_prefix: flags.strip_prefix || present.strip_prefix,
        rate_limit: flags.rate_limit.or(present.rate_limit),
        maintenance: flags.maintenance.clone().or(present.maintenance),
        h2c: flags.h2c || present.h2c,
    };
    // A viewer has only a mask of the password, and is better told that by the cluster.
    if settings.password.as_deref().is_none_or(|it| !wire::hidden::is_mask(it)) {
        settings.check(domain)?;
    }
    Ok(settings)
}

pub(super) async fn set(api: &Api, SetFlags { domain, route, unset }: SetFlags) -> Result<()> {
    let row = check(api, domain.as_str()).await?;
    if let Some(own) = &row.alias_of {
        bail!("{domain} is an alias of {own}; change the settings of that domain");
    }
    ensure!(
        row.source == Source::Added,
        "the domain {domain} is in the definition of '{}'; change it there",
        row.app
    );
    let target = row.target.with_context(|| {
        format!(
            "'{}' lacks the port of {domain}; give the domain another with `ekiden domain add`",
            row.app
        )
    })?;
    let mut present = row.settings;
    for setting in unset {
        match setting {
            RouteSetting::Aliases => present.aliases.clear(),
            RouteSetting::Password => present.password = None,
            RouteSetting::Allow => present.allow.clear(),
            RouteSetting::StripPrefix => present.strip_prefix = false,
            RouteSetting::RateLimit => present.rate_limit = None,
            RouteSetting::Maintenance => present.maintenance = None,
            RouteSetting::H2c => present.h2c = false,
        }
    }
    let addition = Addition {
        app: row.app,
        port: target.port,
        port_index: target.port.is_none().then_some(target.port_index),
        https: row.https,
        redirect: row.redirect || row.https == Https::None,
        proxied: row.proxied,
        settings: changed(present, &domain, &route)?,
    };
    api.client.send(Method::PUT, &format!("{PATH}/{domain}"), &addition).await?;
    let has = if addition.settings.is_empty() { "has no settings." } else { "has these settings:" };
    print(&inert_lines(&format!("{domain} {has}\n{}", lines(&addition.settings))))
}

/// One for each setting that is on.
pub(super) fn lines(settings: &RouteSettings) -> String {
    let list = |all: Vec<&str>| (!all.is_empty()).then(|| all.join(","));
    let switch = |is_on: bool| is_on.then(|| "true".to_owned());
    let all = [
        ("aliases", list(settings.aliases.iter().map(Name::as_str).collect())),
        (
            "password",
            settings.login().map(|(user, _)| format!("for {user}")).or(settings.password.clone()),
        ),
        ("allow", list(settings.allow.iter().map(String::as_str).collect())),
        ("strip_prefix", switch(settings.strip_prefix)),
        ("rate_limit", settings.rate_limit.map(|it| format!("{it} a minute"))),
        ("maintenance", settings.maintenance.clone()),
        ("h2c", switch(settings.h2c)),
    ];
    all.into_iter().filter_map(|(name, value)| Some(format!("  {name}: {}\n", value?))).collect()
}
