//! Adds up the requests to each app, across reloads. Does no I/O.
//!
//! Only the current worker is read, since older ones hand their requests over to it. What a worker serves between its last
//! reading and a reload is not counted.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use wire::consumers::{Balancer, Totals};

use super::plan::Plan;

/// What the totals may take of a heartbeat.
const MAX_BYTES: usize = 768 << 10;

/// HAProxy's counters of one backend.
#[derive(Debug, Clone, Copy, Default)]
struct Counters {
    answers: u64,
    errors: u64,
    connections: u64,
    failures: u64,
    /// The mean response time of its latest requests.
    mean_ms: u64,
}

/// The totals since the balancer started.
#[derive(Debug, Default)]
pub(super) struct Tally {
    worker: u32,
    last: BTreeMap<String, Counters>,
    apps: BTreeMap<String, Totals>,
}

impl Tally {
    /// Takes a worker's answer to `show stat` for all backends.
    pub(super) fn read(&mut self, worker: u32, table: &str, plan: &Plan) {
        let before = std::mem::replace(&mut self.last, backends(table));
        let is_same = std::mem::replace(&mut self.worker, worker) == worker;
        let mut earlier = std::mem::take(&mut self.apps);
        for service in &plan.services {
            let Some(now) = self.last.get(&service.backend) else { continue };
            let was = before.get(&service.backend).copied().filter(|_| is_same).unwrap_or_default();
            let more = |of: fn(&Counters) -> u64| of(now).saturating_sub(of(&was));
            let requests = more(|it| it.answers);
            let new = if service.is_http {
                Totals(Some([requests, more(|it| it.errors), requests * now.mean_ms]), [0; 2])
            } else {
                Totals(None, [more(|it| it.connections), more(|it| it.failures)])
            };
            let sum = self.apps.entry(service.app.clone()).or_default();
            *sum = sum.plus(new).plus(earlier.remove(&service.app).unwrap_or_default());
        }
        // The plan may be newer or older than the worker. Only an app that has left the plan is forgotten.
        let planned = plan.services.iter().filter_map(|it| earlier.remove_entry(&it.app));
        self.apps.extend(Vec::from_iter(planned));
    }

    /// As in [`Balancer::totals`]. Apps that never had a request are left out, and the quietest if not all fit.
    pub(super) fn totals(&self) -> BTreeMap<String, Totals> {
        let count = |it: &Totals| it.0.unwrap_or_default()[0] + it.1[0];
        let (mut all, mut bytes) =
            (Vec::from_iter(self.apps.iter().filter(|it| count(it.1) > 0)), 0);
        all.sort_by_key(|it| Reverse(count(it.1)));
        let fitting = all.into_iter().take(Balancer::MAX_COUNTED).take_while(|(app, _)| {
            bytes += app.len() + 64;
            bytes <= MAX_BYTES
        });
        fitting.map(|(app, totals)| (app.clone(), *totals)).collect()
    }
}

fn backends(table: &str) -> BTreeMap<String, Counters> {
    let mut lines = table.lines();
    let columns: BTreeMap<&str, usize> =
        lines.next().unwrap_or_default().split(',').zip(0..).collect();
    let rows = lines.filter(|it| !it.is_empty()).map(|line| {
        let row = Vec::from_iter(line.split(','));
        let sum = |names: &[&str]| -> u64 {
            names.iter().filter_map(|it| row.get(*columns.get(it)?)?.parse::<u64>().ok()).sum()
        };
        // A backend also counts the 502, 503 and 504 that HAProxy gives in its place.
        let errors = sum(&["hrsp_5xx"]);
        let counters = Counters {
            // The app has not seen a refused request, and strangers must not keep it awake.
            answers: (errors
                + sum(&["hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_other"]))
            .saturating_sub(sum(&["dreq"])),
            errors,
            connections: sum(&["stot"]),
            failures: sum(&["econ"]),
            mean_ms: sum(&["rtime"]),
        };
        (row[0].to_owned(), counters)
    });
    rows.collect()
}
