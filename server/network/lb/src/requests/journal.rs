//! The figures and the latest requests of each domain. Does no I/O.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use wire::domains::requests::{Counts, Figures, Request};

use crate::plan::Plan;

const STEP_MS: u64 = 30_000;
/// The steps of [`Figures::all`] and of [`Figures::latest`], of which the last is still going on.
const STEPS: u64 = 10;
const LATEST_STEPS: u64 = 2;
/// So many requests to one domain wait for a heartbeat, and as many failed ones, which a flood of others must not displace.
const MAX_UNSENT: usize = 50;

#[derive(Debug, Default)]
pub(crate) struct Journal {
    /// Only the domains of the plan, since a visitor chooses the host of a request.
    domains: BTreeMap<String, Traffic>,
    /// The latest lines of other domains, with their times. HAProxy serves a new domain a moment before its plan arrives here.
    early: VecDeque<(u64, String)>,
}

#[derive(Debug, Default)]
struct Traffic {
    app: String,
    /// Each with its number, the oldest first.
    steps: VecDeque<(u64, Counts)>,
    /// The lines of the other requests and of the failed ones, with their times.
    unsent: [VecDeque<(u64, String)>; 2],
}

/// A line in the format of [`LOG`](super::LOG).
#[derive(Debug)]
struct Line<'a> {
    domain: &'a str,
    status: u16,
    took_ms: u32,
    has_failed: bool,
    /// The client, the server, the method and the path.
    rest: &'a str,
}

impl<'a> Line<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let mut words = text.splitn(6, ' ');
        let [domain, status, until_answer, until_end, ending, rest] =
            std::array::from_fn(|_| words.next());
        // HAProxy notes a status even for a client that has left before any answer.
        let is_abandoned = ending?.starts_with('C') && until_answer? == "-1";
        let status = status?.parse().ok().filter(|_| !is_abandoned).unwrap_or(0);
        Some(Self {
            domain: domain?,
            status,
            took_ms: until_answer?.parse().or(until_end?.parse()).unwrap_or(0),
            // `L` stands for an answer of the balancer's own, such as a notice of maintenance.
            has_failed: status >= 500 && !ending?.starts_with('L'),
            rest: rest?,
        })
    }

    fn request(&self, app: &str, at_ms: u64) -> Request {
        let mut words = self.rest.splitn(4, ' ');
        let [client, server, method, path] = std::array::from_fn(|_| {
            let word = words.next().unwrap_or_default();
            word[..word.floor_char_boundary(Request::MAX_TEXT)].to_owned()
        });
        let Self { status, took_ms, has_failed, .. } = *self;
        // An old worker knows only that it has handed the request over.
        let task = Some(server).filter(|it| !matches!(&**it, "<NOSRV>" | "current"));
        let (domain, app) = (self.domain.to_owned(), app.to_owned());
        Request {
            number: 0,
            at_ms,
            domain,
            app,
            method,
            path,
            status,
            has_failed,
            took_ms,
            client,
            task,
        }
    }
}

impl Journal {
    /// Keeps to the domains and virtual hosts of `plan`.
    pub(crate) fn follow(&mut self, plan: &Plan) {
        let mut known = std::mem::take(&mut self.domains);
        for service in &plan.services {
            let own = service.options.domains.iter().map(|it| it.name.as_str());
            for name in own.chain(service.options.vhosts.iter().map(String::as_str)) {
                self.domains.entry(name.to_owned()).or_insert_with(|| {
                    let kept = known.remove(name).filter(|it| it.app == service.app);
                    kept.unwrap_or_else(|| Traffic {
                        app: service.app.clone(),
                        ..Traffic::default()
                    })
                });
            }
        }
        for (at_ms, line) in std::mem::take(&mut self.early) {
            self.read(&line, at_ms);
        }
    }

    pub(crate) fn read(&mut self, lines: &str, now_ms: u64) {
        let step = now_ms / STEP_MS;
        for (text, line) in lines.lines().filter_map(|it| Some((it, Line::parse(it)?))) {
            let Some(Traffic { steps, unsent, .. }) = self.domains.get_mut(line.domain) else {
                self.early.drain(..(self.early.len() + 1).saturating_sub(MAX_UNSENT));
                self.early.extend((line.domain != "-").then(|| (now_ms, text.to_owned())));
                continue;
            };
            if steps.back().is_none_or(|it| it.0 != step) {
                steps.retain(|it| it.0 + STEPS > step && it.0 < step);
                steps.push_back((step, Counts::default()));
            }
            steps.back_mut().into_iter().for_each(|it| it.1.add(line.took_ms, line.has_failed));
            let unsent = &mut unsent[usize::from(line.has_failed)];
            let mut kept = (unsent.len() >= MAX_UNSENT)
                .then(|| unsent.pop_front())
                .flatten()
                .unwrap_or_default()
                .1;
            text.clone_into(&mut kept);
            unsent.push_back((now_ms, kept));
        }
    }

    /// Those of the domains with requests. If not all fit, those with errors and then the busiest are chosen.
    pub(crate) fn figures(&self, now_ms: u64) -> BTreeMap<String, Figures> {
        let sum = |traffic: &Traffic, steps: u64| {
            let recent = traffic.steps.iter().filter(|it| it.0 + steps > now_ms / STEP_MS);
            recent.map(|it| it.1).fold(Counts::default(), Counts::plus)
        };
        let all = self.domains.iter().map(|(name, it)| {
            let latest = sum(it, LATEST_STEPS);
            (
                name,
                Figures { all: sum(it, STEPS), latest: [latest.requests(), latest.errors.into()] },
            )
        });
        let mut all = Vec::from_iter(all.filter(|it| it.1.all.requests() > 0));
        all.sort_by_key(|(_, it)| Reverse((it.all.errors, it.all.requests())));
        all.into_iter().take(Figures::MAX_REPORTED).map(|(name, it)| (name.clone(), it)).collect()
    }

    /// The requests since the last time. If not all fit, each domain keeps about as many of its latest.
    pub(crate) fn take_requests(&mut self) -> Vec<Request> {
        let mut all = Vec::new();
        for Traffic { app, unsent, .. } in self.domains.values_mut() {
            for lines in unsent.each_mut().map(std::mem::take) {
                all.extend(
                    lines.into_iter().rev().enumerate().map(|(age, line)| (age, &*app, line)),
                );
            }
        }
        all.sort_by_key(|(age, ..)| *age);
        all.truncate(Request::MAX_REPORTED);
        all.sort_by_key(|(age, _, (at_ms, _))| (*at_ms, Reverse(*age)));
        all.iter()
            .filter_map(|(_, app, (at_ms, text))| Some(Line::parse(text)?.request(app, *at_ms)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journal(names: &[&str]) -> Journal {
        let traffic = |name: &&str| {
            ((*name).to_owned(), Traffic { app: "/web".to_owned(), ..Traffic::default() })
        };
        Journal { domains: names.iter().map(traffic).collect(), ..Journal::default() }
    }

    #[test]
    fn only_what_the_app_has_failed_is_an_error_and_old_requests_leave_the_figures() {
        let mut journal = journal(&["a.test"]);
        let lines = "a.test 200 7 900 -- ::1 t1 GET /a b\na.test 502 -1 3 SH ::1 t1 POST /\na.test 503 -1 0 LR ::1 <NOSRV> GET /\n\
                     a.test 503 -1 40 CC ::1 t1 GET /\nother.test 500 1 1 -- ::1 t1 GET /\n- 400 -1 0 PR - <NOSRV> <BADREQ> <BADREQ>\ncut";
        journal.read(lines, 1_000);
        let requests = journal.take_requests();
        let seen = Vec::from_iter(
            requests.iter().map(|it| (it.status, it.has_failed, it.took_ms, it.task.is_some())),
        );
        assert_eq!(
            seen,
            [
                (200, false, 7, true),
                (503, false, 0, false),
                (0, false, 40, true),
                (502, true, 3, true)
            ]
        );
        assert_eq!((&*requests[0].path, &*requests[0].client), ("/a b", "::1"));
        assert_eq!(journal.take_requests(), []);
        let counted =
            |at_ms| journal.figures(at_ms).get("a.test").map(|it| (it.all.requests(), it.latest));
        assert_eq!(
            [1_000, 61_000, 301_000].map(counted),
            [Some((4, [4, 1])), Some((4, [0, 0])), None]
        );
    }

    #[test]
    fn a_flood_displaces_neither_a_failure_nor_the_requests_of_another_domain() {
        let names = Vec::from_iter((0..20).map(|it| format!("{it}.test")));
        let mut journal =
            journal(&Vec::from_iter(names.iter().map(String::as_str).chain(["quiet.test"])));
        journal.read(
            "quiet.test 200 1 1 -- ::1 t1 GET /quiet\n0.test 500 1 1 -- ::1 t1 GET /failed",
            1,
        );
        for name in &names {
            journal.read(
                &format!("{name} 200 1 1 -- ::1 t1 GET /{}\n", "x".repeat(900)).repeat(1_000),
                2,
            );
        }
        let requests = journal.take_requests();
        assert_eq!(
            (requests.len(), requests[2].path.len()),
            (Request::MAX_REPORTED, Request::MAX_TEXT)
        );
        assert_eq!([&requests[0].path, &requests[1].path], ["/failed", "/quiet"]);
    }
}
