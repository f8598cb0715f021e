//! The concerns about domains: a leg that stays broken, and an app that keeps failing their requests.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use console_data::domains::DomainRow;
use marathon_core::domains::Entry;
use marathon_core::snapshot::App;
use marathon_core::{Snapshot, render};
use model::{AppId, Timestamp};
use observe_core::attention::millis;
use wire::attention::{Cause, Concern, Fix, Severity, Subject};
use wire::domains::Source;
use wire::domains::checks::{AppCheck, BalancerCheck, CertificateCheck, Leg, Verdict};

use super::Edge;
use crate::domains::{Surroundings, looked_up};

/// Longer than the minute over which errors are counted, so that one burst of them is no concern.
const LASTING_MS: i64 = 90_000;
/// For so long the last look at all domains serves every reader.
const KEPT_MS: i64 = 3_000;
/// The share of failed requests from which on a domain is failing, and their least number in a minute.
const FAILING_PERCENT: u64 = 25;
const MIN_ERRORS: u64 = 3;

/// What is wrong with the domains, and since when.
#[derive(Debug, Default)]
pub(super) struct Troubles {
    looked_at_ms: Option<i64>,
    /// By app, and by whether it is about errors.
    all: BTreeMap<(AppId, bool), Concern>,
}

impl Troubles {
    fn update(&mut self, found: BTreeMap<(AppId, bool), Concern>, now: Timestamp) {
        // A master that has not looked for a while, as one that did not lead, cannot tell what has lasted.
        let is_continued = self
            .looked_at_ms
            .replace(now.as_millis())
            .is_some_and(|it| now.as_millis() - it < LASTING_MS);
        let known = std::mem::replace(&mut self.all, found);
        for (key, concern) in &mut self.all {
            concern.since_ms =
                known.get(key).filter(|_| is_continued).map_or(Some(millis(now)), |it| it.since_ms);
        }
    }

    fn lasting(&self, now: Timestamp) -> impl Iterator<Item = (&AppId, &Concern)> {
        let has_lasted = move |it: &Concern| {
            it.since_ms.is_some_and(|it| it + LASTING_MS.unsigned_abs() <= millis(now))
        };
        self.all.iter().filter(move |it| has_lasted(it.1)).map(|((app, _), it)| (app, it))
    }
}

impl Edge {
    /// Those of the apps that `is_wanted` chooses, at most one of each kind for an app. `snapshot` must not be a deployer's view.
    pub fn domain_concerns(
        &self,
        snapshot: &Snapshot,
        now: Timestamp,
        is_wanted: impl Fn(&AppId) -> bool,
    ) -> Vec<Concern> {
        let mut troubles = self.troubles.lock().unwrap_or_else(PoisonError::into_inner);
        if troubles.looked_at_ms.is_none_or(|it| !(0..KEPT_MS).contains(&(now.as_millis() - it))) {
            troubles.update(self.look_at_domains(snapshot, now), now);
        }
        troubles.lasting(now).filter(|it| is_wanted(it.0)).map(|it| it.1.clone()).collect()
    }

    fn look_at_domains(
        &self,
        snapshot: &Snapshot,
        now: Timestamp,
    ) -> BTreeMap<(AppId, bool), Concern> {
        let (around, mut found) =
            (std::cell::LazyCell::new(|| self.surroundings(snapshot, now)), BTreeMap::new());
        // Whoever has suspended an app or taken it down knows that its domains lead nowhere.
        for (id, app) in snapshot.apps.iter().filter(|(_, it)| it.wanted() > 0) {
            let entries = snapshot.domains_of(id);
            let routes = std::cell::LazyCell::new(|| render::app_routes(snapshot, id));
            let failing = entries.iter().find_map(|it| failing(&around, it));
            // The host in a label often has no public name or certificate, and needs none.
            let mut own = entries.iter().filter(|it| it.source != Source::Label);
            let broken =
                own.find_map(|it| broken(self.checked(&around, it, (app, routes.as_ref()?))));
            for (is_of_errors, trouble) in [(true, failing), (false, broken)] {
                found.extend(trouble.map(|it| ((id.clone(), is_of_errors), concern(id, app, it))));
            }
        }
        found
    }

    /// A name by which visitors arrive is not looked up: it works, whatever this machine's resolver says.
    fn checked(
        &self,
        around: &Surroundings,
        entry: &Entry,
        app: (&App, &wire::routes::App),
    ) -> DomainRow {
        let row = around.row(entry, Some(app), None, None);
        let is_idle = row.answers.is_none() && row.checks.verdict(Leg::Balancers) == Verdict::Good;
        let host = looked_up(entry).filter(|_| is_idle);
        match host.zip(self.names.as_ref()).and_then(|(host, names)| names.watch(host)) {
            Some(addresses) => around.row(entry, Some(app), Some(addresses), None),
            None => row,
        }
    }
}

/// A cause, with its severity and the command that shows more.
type Trouble = (Severity, Cause, String);

fn failing(around: &Surroundings, entry: &Entry) -> Option<Trouble> {
    let [requests, errors] = around.figures(entry)?.latest;
    let percent = errors.min(requests).saturating_mul(100).checked_div(requests)?;
    let cause =
        Cause::RequestsFailing { domain: entry.name.clone(), percent: percent.try_into().ok()? };
    // A label can have anything in place of a host.
    let command = wire::domains::Name::parse(&entry.name)
        .map_or("ekiden domain status".to_owned(), |it| format!("ekiden domain logs '{it}'"));
    (errors >= MIN_ERRORS && percent >= FAILING_PERCENT).then_some((
        Severity::Critical,
        cause,
        command,
    ))
}

/// Leaves out what has a concern of its own: a silent balancer, an expired certificate, and an app without ready instances.
fn broken(DomainRow { name, checks, .. }: DomainRow) -> Option<Trouble> {
    let is_told = |leg| match leg {
        Leg::Name => false,
        Leg::Balancers => matches!(checks.balancers, BalancerCheck::Silent { .. }),
        Leg::Certificate => matches!(checks.certificate, CertificateCheck::Present { .. }),
        Leg::App => checks.app != AppCheck::NoPort,
    };
    let leg =
        Leg::ALL.into_iter().find(|it| checks.verdict(*it) == Verdict::Broken && !is_told(*it))?;
    let command = format!("ekiden domain check '{name}'");
    Some((Severity::Warning, Cause::DomainBroken { domain: name, leg }, command))
}

fn concern(id: &AppId, app: &App, (severity, cause, command): Trouble) -> Concern {
    let subject =
        Subject::App { id: id.to_string(), running: app.counts.running, wanted: app.wanted() };
    Concern { fixes: vec![Fix::Run { command }], ..Concern::new(severity, subject, cause) }
}
