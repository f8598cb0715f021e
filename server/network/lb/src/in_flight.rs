//! Averages the requests in flight of the apps that scale by them. Does no I/O.
//!
//! HAProxy tells only how many there are at this moment, so it is asked several times between two heartbeats.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use model::Instant;
use wire::consumers::Balancer;
use wire::routes::Routes;

use super::plan::Plan;

/// The readings of this long make one figure.
const WINDOW: Duration = Duration::from_secs(3);
/// What the figures may take of a heartbeat, whose body is limited to twice as much.
const MAX_BYTES: usize = 1 << 20;

/// The latest readings.
#[derive(Debug, Default)]
pub(super) struct Gauge {
    /// The app of each backend that is counted.
    apps: BTreeMap<String, String>,
    /// Oldest first, with the backends that had requests.
    readings: VecDeque<(Instant, BTreeMap<String, u64>)>,
}

impl Gauge {
    /// Chooses the backends to count. What was read before a new one came says nothing about it.
    pub(super) fn follow(&mut self, routes: &Routes, plan: &Plan) {
        let counted = routes.apps.iter().filter(|it| it.is_counted);
        let counted: BTreeSet<&str> = counted.map(|it| it.id.as_str()).collect();
        let served = plan.services.iter().filter(|it| counted.contains(it.app.as_str()));
        let apps: BTreeMap<_, _> = served.map(|it| (it.backend.clone(), it.app.clone())).collect();
        if apps.keys().any(|it| !self.apps.contains_key(it)) {
            self.readings.clear();
        }
        self.apps = apps;
    }

    pub(super) fn is_idle(&self) -> bool {
        self.apps.is_empty()
    }

    /// Takes each worker's answer to `show stat` for all backends.
    pub(super) fn read(&mut self, now: Instant, tables: &[String]) {
        let mut busy = BTreeMap::new();
        for line in tables.iter().flat_map(|it| it.lines()) {
            let mut columns = line.split(',');
            // A backend's `scur` includes the requests that wait in its queue.
            if let (Some(backend), Some(Ok(open @ 1..))) =
                (columns.next(), columns.nth(3).map(str::parse::<u64>))
            {
                *busy.entry(backend.to_owned()).or_default() += open;
            }
        }
        self.readings.retain(|(at, _)| now < *at + WINDOW);
        self.readings.push_back((now, busy));
    }

    /// As in [`Balancer::in_flight`]. If not all apps fit, the quietest are left out.
    pub(super) fn figures(&self, now: Instant) -> Option<BTreeMap<String, u64>> {
        let fresh = Vec::from_iter(self.readings.iter().filter(|(at, _)| now < *at + WINDOW));
        let mut sums = BTreeMap::<&String, u64>::new();
        for (backend, app) in &self.apps {
            let sum: u64 = fresh.iter().filter_map(|(_, busy)| busy.get(backend)).sum();
            *sums.entry(app).or_default() += (sum * 1_000).checked_div(fresh.len() as u64)?;
        }
        let (mut all, mut bytes) = (Vec::from_iter(sums), 0);
        all.sort_by_key(|(_, mean)| Reverse(*mean));
        let fitting = all.into_iter().take(Balancer::MAX_COUNTED).take_while(|(app, _)| {
            bytes += app.len() + 12;
            bytes <= MAX_BYTES
        });
        Some(fitting.map(|(app, mean)| (app.clone(), mean)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(rows: &[(&str, u64)]) -> String {
        let rows = rows.iter().map(|(name, open)| format!("{name},BACKEND,0,0,{open},9,\n"));
        format!("# pxname,svname,qcur,qmax,scur,smax,\n{}\n", String::from_iter(rows))
    }

    #[test]
    fn all_ports_and_workers_add_up_and_old_readings_are_no_figures() {
        let apps = [("a_1", "/a"), ("a_2", "/a"), ("b_3", "/b")];
        let apps = apps.map(|(backend, app)| (backend.to_owned(), app.to_owned())).into();
        let (mut gauge, at) =
            (Gauge { apps, ..Gauge::default() }, |it| Instant::ZERO + Duration::from_secs(it));
        assert_eq!(gauge.figures(at(0)), None);
        gauge.read(at(0), &[table(&[("a_1", 90)])]);
        gauge.read(at(4), &[table(&[("a_1", 2), ("a_2", 1), ("other", 7)]), table(&[("a_1", 1)])]);
        gauge.read(at(5), &[table(&[("a_1", 1), ("b_3", 0)])]);
        let expected = [("/a".to_owned(), 2_500), ("/b".to_owned(), 0)];
        assert_eq!(gauge.figures(at(5)), Some(expected.into()));
        assert_eq!(gauge.figures(at(8)), None);
        assert_eq!(Gauge::default().figures(at(0)), Some(BTreeMap::new()));
    }
}
