//! `x-ekiden.domains`: the names under which balancers serve a service.

use serde_json::json;
use wire::domains::{Domain, Https, InvalidSetting, Name, RouteSettings};
use wire::marathon::additions::DOMAINS;

use super::{Port, Reader};
use crate::Result;
use crate::node::Node;

const EXAMPLE: &str = "shop.example.com | {name: shop.example.com, port: 8080}";
const KEYS: [&str; 12] = [
    "name",
    "port",
    "https",
    "redirect",
    "proxied",
    "aliases",
    "password",
    "allow",
    "strip_prefix",
    "rate_limit",
    "maintenance",
    "h2c",
];

impl Reader<'_, '_> {
    /// Returns the ports that only the domains lead to. `h2c` are the ports that say that they speak HTTP/2.
    pub(super) fn domains(&mut self, mapped: &[Port], h2c: &[Port]) -> Result<Vec<Port>> {
        let (mut all, mut ports) = (Vec::new(), mapped.to_vec());
        for item in self.node.list("x-ekiden.domains")? {
            let name = if item.is_map() { item.at("name")? } else { Some(item) };
            let name = name.ok_or_else(|| item.expected(EXAMPLE))?;
            let mut domain = Domain::named(name.parsed(EXAMPLE, |it| Name::parse(it).ok())?);
            let index = self.web_port(item.detail("port")?, &mut ports)?;
            let index =
                index.ok_or_else(|| item.expected("{name: shop.example.com, port: 8080}"))?;
            domain.port = Some(ports[index].inner.0);
            if let Some(https) = item.detail("https")? {
                domain.https = https.parsed("auto | own | none", Https::named)?;
            }
            domain.redirect = switch(item, "redirect")?.unwrap_or(domain.redirect);
            domain.proxied = switch(item, "proxied")?.unwrap_or(domain.proxied);
            domain.settings = settings(item, &domain.name)?;
            domain.settings.h2c |= h2c.iter().any(|it| it.inner == ports[index].inner);
            all.push(domain);
        }
        if !all.is_empty() {
            self.service.own[DOMAINS] = json!(all);
        }
        Ok(ports.split_off(mapped.len()))
    }
}

fn switch(item: &Node, key: &str) -> Result<Option<bool>> {
    item.detail(key)?.map(Node::switch).transpose()
}

fn example(setting: InvalidSetting) -> &'static str {
    match setting {
        InvalidSetting::Aliases => "aliases: [www.example.com]",
        InvalidSetting::Password => "password: ann:${PASSWORD}",
        InvalidSetting::Allow => "allow: [203.0.113.0/24]",
        InvalidSetting::StripPrefix => "{name: example.com/api, strip_prefix: true}",
        InvalidSetting::Maintenance => "maintenance: We are back at 15:00.",
    }
}

fn settings(item: &Node, name: &Name) -> Result<RouteSettings> {
    if !item.is_map() {
        return Ok(RouteSettings::default());
    }
    // A misspelt or empty password must not leave the site open with only a warning.
    let members = item.members()?;
    let is_known = |key: &str| KEYS.contains(&key) || key.starts_with("x-");
    if let Some((_, unknown)) = members.iter().find(|(key, _)| !is_known(key)) {
        return Err(unknown.expected("name | port | https | redirect | proxied | aliases | password | allow | strip_prefix | rate_limit | maintenance | h2c"));
    }
    let given =
        |setting: InvalidSetting| members.iter().find(|it| it.0 == setting.name()).map(|it| it.1);
    let login = |text: &str| {
        text.split_once(':')
            .and_then(|(user, password)| run_spec::hashed_login(name, user, password))
    };
    let aliases = item
        .list("aliases")?
        .iter()
        .map(|it| it.parsed(example(InvalidSetting::Aliases), |it| Name::parse(it).ok()));
    let settings = RouteSettings {
        aliases: aliases.collect::<Result<_>>()?,
        password: given(InvalidSetting::Password)
            .map(|it| it.parsed(example(InvalidSetting::Password), login))
            .transpose()?,
        allow: item
            .list("allow")?
            .iter()
            .map(|it| it.text().map(str::to_owned))
            .collect::<Result<_>>()?,
        strip_prefix: switch(item, "strip_prefix")?.unwrap_or(false),
        rate_limit: item
            .at("rate_limit")?
            .map(|it| it.parsed("600", |it| it.parse().ok()))
            .transpose()?,
        maintenance: item
            .read("maintenance", Node::text)?
            .filter(|it| !it.is_empty())
            .map(str::to_owned),
        h2c: switch(item, "h2c")?.unwrap_or(false),
    };
    let is_open = given(InvalidSetting::Allow).is_some() && settings.allow.is_empty();
    match settings.check(name).err().or(is_open.then_some(InvalidSetting::Allow)) {
        Some(why) => Err(given(why).unwrap_or(item).expected(example(why))),
        None => Ok(settings),
    }
}
