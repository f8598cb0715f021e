//! Blue/green by marathon-lb's labels: apps that share `HAPROXY_DEPLOYMENT_GROUP` are served as one. Does no I/O.
//!
//! The older app's labels count, and each task of the newer one takes the place of one of its tasks.
//! Source: mesosphere/marathon-lb: marathon_lb.py (`get_apps`).

use std::borrow::Cow;
use std::collections::BTreeMap;

use model::Timestamp;
use wire::routes::App;

use super::labels::encoded;

/// The labels that marathon-lb and its script `zdd.py` use.
pub(super) const LABELS: [&str; 6] = [
    GROUP,
    STARTED_AT,
    TARGET,
    "HAPROXY_DEPLOYMENT_COLOUR",
    "HAPROXY_DEPLOYMENT_ALT_PORT",
    "HAPROXY_DEPLOYMENT_NEW_INSTANCES",
];
const GROUP: &str = "HAPROXY_DEPLOYMENT_GROUP";
const STARTED_AT: &str = "HAPROXY_DEPLOYMENT_STARTED_AT";
const TARGET: &str = "HAPROXY_DEPLOYMENT_TARGET_INSTANCES";

/// The apps without a deployment group, and then one app for each group, named after it.
pub(super) fn merged(apps: &[App]) -> Vec<Cow<'_, App>> {
    let (mut plain, mut groups) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for app in apps {
        // Only apps of one folder are merged, so that no team can take the place of another team's tasks.
        let folder = app.id.rsplit_once('/').map_or("", |(folder, _)| folder);
        let name = app.labels.get(GROUP).map(|name| name.trim().trim_start_matches('/'));
        match name.filter(|name| (1..=253).contains(&name.len())) {
            Some(name) => groups
                .entry((encoded(name, "/-._").replace('%', ""), folder))
                .or_default()
                .push(app),
            None => plain.push(Cow::Borrowed(app)),
        }
    }
    let merged = groups.into_iter().filter_map(|((name, _), mut apps)| {
        // Compat: without dates, marathon-lb takes the first app for the newer one.
        apps.reverse();
        apps.sort_by_key(|app| started_at(app));
        let (oldest, newer) = apps.split_first()?;
        let mut merged = App { id: format!("/{name}"), ..App::clone(oldest) };
        newer.iter().for_each(|app| take_over(&mut merged, app));
        Some(Cow::Owned(merged))
    });
    plain.into_iter().chain(merged).collect()
}

/// A warning if the app has a date that cannot be read.
pub(super) fn doubt(app: &App) -> Option<String> {
    let warning = format!(
        "{STARTED_AT} must be like 2030-01-12T10:00:00Z; without it, this app counts as the older one"
    );
    (app.labels.contains_key(STARTED_AT) && started_at(app).is_none()).then_some(warning)
}

fn started_at(app: &App) -> Option<Timestamp> {
    let text = app.labels.get(STARTED_AT)?.trim();
    // `zdd.py` writes no zone.
    Timestamp::parse(text).or_else(|_| Timestamp::parse(&format!("{text}Z"))).ok()
}

fn take_over(old: &mut App, new: &App) {
    let known = Vec::from_iter(old.all_domains().map(|it| it.name.clone()));
    for (own, more) in
        [(&mut old.domains, &new.domains), (&mut old.restricted_domains, &new.restricted_domains)]
    {
        own.extend(more.iter().filter(|it| !known.contains(&it.name)).cloned());
    }
    let wanted = new.labels.get(TARGET).and_then(|count| count.trim().parse().ok()).unwrap_or(1);
    for (old, new) in old.ports.iter_mut().zip(&new.ports) {
        let (serving, ready) = (old.targets.len(), new.targets.len());
        old.targets.sort_by(|one, other| one.task.cmp(&other.task));
        old.targets.drain(..(serving + ready).saturating_sub(wanted).min(serving).min(ready));
        old.targets.extend(new.targets.iter().cloned());
    }
}
