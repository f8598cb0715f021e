//! Nights in which things go wrong, with a clock that the tests turn and records that outlast a leader.

mod messages;
mod properties;
mod settings;

use serde_json::json;
use wire::alerts::{Answer, Kind, MuteRequest, Settings};
use wire::attention::{Shortage, Witness};

use super::tracking::{KEPT_MS, OWED_MS};
use super::*;

const START_MS: u64 = 1_799_000_000_000;
const MINUTE: u64 = 60_000;

/// A cluster with its receivers.
struct Night {
    core: Alerts,
    now_ms: u64,
    records: BTreeMap<String, Vec<u8>>,
    writes: usize,
    history: BTreeMap<u64, Alert>,
    present: Sighting,
    /// The receivers that refuse, and those that never answer.
    refusing: BTreeSet<String>,
    hanging: BTreeSet<String>,
    /// What has arrived: when, for whom, and what.
    arrived: Vec<(u64, String, Vec<Alert>)>,
}

fn receiver(name: &str, settings: serde_json::Value) -> Receiver {
    let mut settings: Settings = serde_json::from_value(settings).unwrap();
    settings.address.get_or_insert(wire::machines::Secret("https://hooks.test/token".to_owned()));
    receiver::settle(name, None, settings, START_MS).unwrap().0
}

impl Night {
    /// With the receiver `all`, and a leader that is past its first minute.
    fn new() -> Self {
        let mut night = Self {
            core: Alerts::new(Book::default(), START_MS - MINUTE),
            now_ms: START_MS,
            records: BTreeMap::new(),
            writes: 0,
            history: BTreeMap::new(),
            present: Sighting { knows_agents: true, ..Sighting::default() },
            refusing: BTreeSet::new(),
            hanging: BTreeSet::new(),
            arrived: Vec::new(),
        };
        night.add("all", json!({"logs": true}));
        night
    }

    fn add(&mut self, name: &str, settings: serde_json::Value) {
        let shown = Receiver { created_ms: self.now_ms, ..receiver(name, settings) };
        self.core.set_receiver(StoredReceiver { shown, sealed: name.to_owned() }).unwrap();
        self.store();
    }

    fn store(&mut self) {
        let changes = std::iter::repeat_with(|| self.core.take_writes());
        for write in changes.take_while(|it| !it.is_empty()).flatten() {
            self.writes += 1;
            match write.value {
                Some(value) => self.records.insert(write.path, value.to_vec()),
                None => self.records.remove(&write.path),
            };
        }
        self.history.extend(self.core.take_archive().into_iter().map(|it| (it.id, it)));
    }

    fn fail_over(&mut self) {
        let (book, unread) = Book::read(self.records.iter().map(|(path, it)| (&**path, &**it)));
        assert_eq!(unread, [""; 0]);
        self.core = Alerts::new(book, self.now_ms);
    }

    /// One pass, without storing the answers. Returns how many messages have arrived.
    fn look_and_send(&mut self) -> usize {
        self.now_ms += PASS_MS;
        let (mut sighting, before) = (self.present.clone(), self.arrived.len());
        sighting.concerns.extend(self.core.book().concerns());
        self.present.failures.clear();
        self.core.observe(sighting, self.now_ms);
        self.store();
        for delivery in self.core.due(self.now_ms) {
            let name = delivery.receiver.shown.name.clone();
            let is_delivered = !self.refusing.contains(&name);
            if self.hanging.contains(&name) {
                continue;
            }
            let answer = Answer { is_delivered, answer: "500".to_owned(), problem: None };
            self.core.answered(delivery.receipt(), &answer, self.now_ms);
            self.arrived.extend(is_delivered.then_some((self.now_ms, name, delivery.alerts)));
        }
        self.arrived.len() - before
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / PASS_MS {
            self.look_and_send();
            self.store();
        }
    }

    fn with(&mut self, concerns: impl IntoIterator<Item = Concern>, ms: u64) {
        self.present.concerns = concerns.into_iter().collect();
        self.pass(ms);
    }

    fn mute(&mut self, request: serde_json::Value) -> Mute {
        let request: MuteRequest = serde_json::from_value(request).unwrap();
        let target = self.core.book().target_of(&request).unwrap();
        let until_ms = self.now_ms + u64::from(request.seconds) * 1_000;
        self.core.mute(target, until_ms, None, self.now_ms).unwrap()
    }

    fn alerts(&self) -> Vec<&Alert> {
        self.core.book().entries.values().map(|it| &it.alert).collect()
    }

    /// The messages of a receiver, such as `/a, /b over`.
    fn told(&self, name: &str) -> Vec<String> {
        let one = |it: &Alert| {
            let name = wording::attention::subject(wording::Lang::En, &it.concern.subject);
            if it.ended_ms.is_some() { name + " over" } else { name }
        };
        let own = self.arrived.iter().filter(|it| it.1 == name);
        own.map(|(.., all)| Vec::from_iter(all.iter().map(one)).join(", ")).collect()
    }
}

fn app(id: &str, severity: Severity, cause: Cause) -> Concern {
    Concern::new(severity, Subject::App { id: id.to_owned(), running: 0, wanted: 1 }, cause)
}

fn witness(host: &str, output: Option<&str>) -> Witness {
    let (id, host, output) = ("task".to_owned(), host.to_owned(), output.map(str::to_owned));
    Witness { id, host, attempt: 1, next_attempt_ms: None, output }
}

fn crash(id: &str) -> Concern {
    let concern = app(id, Severity::Critical, Cause::ExitStatus { status: 1 });
    Concern { task: Some(witness("n1", Some("db refused"))), fixes: vec![Fix::Edit], ..concern }
}

fn warning(id: &str) -> Concern {
    Concern { severity: Severity::Warning, ..crash(id) }
}

fn lost_agent(apps: &[&str]) -> Concern {
    let subject = Subject::Agent { id: "S2".to_owned(), host: "n2".to_owned(), name: None };
    let apps = Vec::from_iter(apps.iter().map(|it| (*it).to_owned()));
    Concern::new(Severity::Warning, subject, Cause::AgentLost { tasks: apps.len(), apps })
}

fn lost_volume(id: &str) -> Concern {
    let cause = Cause::VolumeLost {
        host: "n2".to_owned(),
        snapshot_ms: None,
        is_restoring: false,
        has_new_agent: false,
    };
    app(id, Severity::Critical, cause)
}

#[test]
fn a_concern_opens_lasts_and_is_resolved_but_a_blip_is_none() {
    let mut night = Night::new();
    night.with([crash("/blip")], PASS_MS);
    night.with([crash("/a")], 10 * MINUTE);
    night.with([], KEPT_MS + MINUTE);
    assert_eq!(night.told("all"), ["/a", "/a over"]);
    assert!(night.arrived[0].0 - START_MS <= 25_000);
    let [kept] = Vec::from_iter(night.history.values())[..] else { panic!("{:?}", night.history) };
    assert_eq!(
        (
            kept.ended_ms.unwrap() - kept.opened_ms,
            Vec::from_iter(kept.sent.iter().map(|it| it.is_over))
        ),
        (10 * MINUTE, vec![false, true])
    );
    assert_eq!(night.records.len(), 1, "only the receiver is left");
}

#[test]
fn a_crash_loop_is_one_entry_with_a_count_and_its_last_lines_through_a_failover() {
    let mut night = Night::new();
    night.with([crash("/a")], 2 * PASS_MS);
    for _ in 0..60 {
        night.present.failures.insert("/a".to_owned(), 3);
        let task = Some(witness("n1", None));
        night.with(
            [Concern { cause: Cause::OutOfMemory { limit: None }, task, ..warning("/a") }],
            PASS_MS,
        );
    }
    assert!(night.writes < 20, "{}", night.writes);
    night.pass(MINUTE);
    night.fail_over();
    night.pass(MINUTE);
    let [Alert { count, concern, .. }] = night.alerts()[..] else { panic!() };
    assert_eq!((*count, concern.severity), (181, Severity::Critical));
    assert_eq!(concern.task.as_ref().unwrap().output.as_deref(), Some("db refused"));
    assert_eq!(night.told("all"), ["/a"]);
}

#[test]
fn what_comes_back_soon_continues_its_alert_and_what_gets_worse_is_told_again() {
    let mut night = Night::new();
    night.with([warning("/a")], MINUTE);
    night.with([], MINUTE);
    night.with([warning("/a")], MINUTE);
    night.with([crash("/a")], MINUTE);
    assert_eq!(night.told("all"), ["/a", "/a over", "/a", "/a"]);
    assert_eq!(Vec::from_iter(night.alerts().iter().map(|it| it.count)), [2]);
    assert_eq!(night.alerts()[0].sent.len(), 2);
    night.with([], KEPT_MS + MINUTE);
    night.with([crash("/a")], MINUTE);
    assert!(night.alerts()[0].id > *night.history.keys().next().unwrap());
}

#[test]
fn a_lost_machine_is_one_entry_with_its_effects_and_each_group_hears_only_of_its_own() {
    let mut night = Night::new();
    night.add("shop", json!({"groups": ["/shop"]}));
    night.add("blog", json!({"groups": ["/blog"]}));
    let subject = Subject::Master { id: 2, host: "n2".to_owned() };
    let master =
        Concern::new(Severity::Warning, subject, Cause::MasterDown { in_service: 2, needed: 2 });
    night.with([master.clone()], 2 * PASS_MS);
    let unreachable = app("/bank/web", Severity::Critical, Cause::Unreachable { instances: 1 });
    let no_place = Cause::NoPlace { instances: 1, why: Shortage::NoOffer };
    let all = [
        master,
        lost_agent(&["/bank/api", "/bank/web", "/shop/db", "/shop/web"]),
        lost_volume("/shop/db"),
        Concern { task: Some(witness("n2", None)), ..unreachable },
        app("/bank/api", Severity::Warning, no_place),
    ];
    night.with(all, MINUTE);
    let [machine] = night.alerts()[..] else { panic!("{:?}", night.alerts()) };
    assert_eq!((machine.effects.len(), machine.concern.severity), (5, Severity::Critical));
    // The volume is the last to come back, and the entry keeps its name.
    night.with([lost_volume("/shop/db")], MINUTE);
    night.with([], MINUTE);
    assert_eq!(night.told("all"), ["Agent n2", "Agent n2 over"]);
    assert_eq!(night.told("shop"), night.told("all"));
    assert_eq!(night.told("blog"), [""; 0]);
    let of_shop =
        json!(Vec::from_iter(night.arrived.iter().filter(|it| it.1 == "shop"))).to_string();
    assert!(of_shop.contains("/shop/web") && !of_shop.contains("/bank"), "{of_shop}");
}

#[test]
fn a_new_mesos_leader_that_knows_no_task_of_a_lost_machine_puts_no_blame_on_its_apps() {
    let mut night = Night::new();
    let no_place =
        app("/a", Severity::Critical, Cause::NoPlace { instances: 1, why: Shortage::NoOffer });
    night.with([lost_agent(&["/a"])], MINUTE);
    night.fail_over();
    night.with([lost_agent(&[]), no_place], MINUTE);
    let [machine] = night.alerts()[..] else { panic!("{:?}", night.alerts()) };
    assert_eq!(machine.concern.cause, lost_agent(&["/a"]).cause);
}

#[test]
fn the_apps_that_lack_the_figures_of_a_silent_balancer_are_its_effects() {
    let (mut night, name) = (Night::new(), "n3:9090".to_owned());
    let blind =
        |id| app(id, Severity::Warning, Cause::LoadUnknown { balancer: Some(name.clone()) });
    let subject = Subject::Balancer { name: name.clone() };
    night.with(
        [blind("/a"), blind("/b"), Concern::new(Severity::Warning, subject, Cause::BalancerSilent)],
        MINUTE,
    );
    assert_eq!(
        (night.told("all"), night.alerts()[0].effects.len()),
        (vec!["Balancer n3:9090".to_owned()], 2)
    );
}

#[test]
fn a_new_leader_does_not_send_as_open_what_it_no_longer_finds() {
    let mut night = Night::new();
    night.with([crash("/a")], 2 * PASS_MS);
    night.now_ms += MINUTE;
    night.fail_over();
    assert!(night.core.due(night.now_ms).is_empty());
    night.with([], 2 * MINUTE);
    assert_eq!(night.told("all"), ["/a over"]);
}

#[test]
fn nothing_ends_while_the_mesos_master_is_silent_or_the_leader_is_new() {
    let mut night = Night::new();
    night.with([lost_agent(&[]), crash("/a")], MINUTE);
    night.present.knows_agents = false;
    night.with([crash("/a")], 5 * MINUTE);
    night.fail_over();
    night.present.knows_agents = true;
    night.with([], 20_000);
    night.with([lost_agent(&[]), crash("/a")], MINUTE);
    assert_eq!(night.told("all"), ["/a, Agent n2"]);
}

#[test]
fn a_hundred_failures_at_once_make_one_message_within_a_minute() {
    let mut night = Night::new();
    for count in [30, 60, 90, 100] {
        night.with((0..count).map(|it| crash(&format!("/a{it}"))), PASS_MS);
    }
    night.pass(10 * MINUTE);
    let [(at_ms, _, alerts)] = &night.arrived[..] else { panic!("{:?}", night.told("all")) };
    assert!(alerts.len() == 100 && at_ms - START_MS < MINUTE);
}

#[test]
fn receivers_are_chosen_by_group_and_severity_and_get_lines_only_if_that_is_on() {
    let mut night = Night::new();
    night.add("down", json!({"severity": "critical"}));
    night.add("shop", json!({"groups": ["shop"], "severity": "notice"}));
    let notice = Concern { severity: Severity::Notice, ..crash("/shop/c") };
    night.with([crash("/shop/a"), warning("/shopping"), notice], MINUTE);
    let told = ["all", "down", "shop"].map(|it| night.told(it).concat());
    assert_eq!(told, ["/shop/a, /shopping", "/shop/a", "/shop/a, /shop/c"]);
    for (_, name, alerts) in &night.arrived {
        assert_eq!(json!(alerts).to_string().contains("db refused"), name == "all");
    }
}

#[test]
fn a_new_receiver_hears_what_is_open_and_nothing_that_had_ended() {
    let mut night = Night::new();
    night.with([crash("/a"), crash("/b")], MINUTE);
    night.with([crash("/a")], MINUTE);
    night.add("late", json!({}));
    night.pass(MINUTE);
    assert_eq!(night.told("late"), ["/a"]);
}

#[test]
fn a_receiver_that_fails_needs_attention_delays_nobody_and_gets_everything_later() {
    let mut night = Night::new();
    for name in ["refusing", "hanging"] {
        night.add(name, json!({}));
    }
    night.refusing.insert("refusing".to_owned());
    night.hanging.insert("hanging".to_owned());
    night.with([crash("/a")], 2 * MINUTE);
    night.with([crash("/b")], 60 * MINUTE);
    assert_eq!(night.told("all"), ["/a", "Receiver refusing", "/b, /a over"]);
    night.fail_over();
    assert_eq!(night.core.book().concerns().count(), 1);
    night.refusing.clear();
    night.pass(2 * MINUTE);
    assert_eq!(night.told("refusing"), ["/b, /a over"]);
    assert_eq!(night.told("all")[3], "Receiver refusing over");
    night.pass(OWED_MS);
    assert_eq!(night.alerts().len(), 1, "nothing waits for ever");
}

#[test]
fn a_mute_holds_back_what_is_new_until_it_ends_also_through_a_failover() {
    let mut night = Night::new();
    night.with([crash("/shop/told")], MINUTE);
    night.mute(json!({"app": "/shop", "seconds": 600}));
    night.with([crash("/shop/brief"), crash("/shop/lasting"), crash("/other")], MINUTE);
    night.fail_over();
    night.with([crash("/shop/lasting"), crash("/other")], 8 * MINUTE);
    assert_eq!(night.told("all")[1..], ["/other, /shop/told over"]);
    night.pass(2 * MINUTE);
    assert_eq!(night.told("all")[2..], ["/shop/lasting"]);
    assert!(night.core.book().mutes.is_empty());
}

#[test]
fn a_muted_concern_stays_muted_when_it_returns_and_no_group_mutes_a_machine() {
    let mut night = Night::new();
    night.with([crash("/a")], 2 * PASS_MS);
    let id = night.alerts()[0].id;
    night.mute(json!({"alert": id, "seconds": 3_600}));
    night.mute(json!({"app": "/shop", "seconds": 3_600}));
    night.with([], KEPT_MS + MINUTE);
    let machine = night.mute(json!({"host": "n2", "seconds": 3_600}));
    night.with([crash("/a"), lost_agent(&["/shop/db"]), lost_volume("/shop/db")], MINUTE);
    assert_eq!(night.told("all"), [""; 0]);
    night.core.unmute(machine.id, night.now_ms).unwrap();
    night.pass(MINUTE);
    assert_eq!(night.told("all"), ["Agent n2"]);
}

#[test]
fn a_heartbeat_comes_every_minute_has_no_alerts_and_writes_only_when_it_fails() {
    let mut night = Night::new();
    night.add("beat", json!({"kind": Kind::Heartbeat}));
    night.core.remove_receiver("all").unwrap();
    night.with([crash("/a")], MINUTE);
    let writes = night.writes;
    night.pass(9 * MINUTE);
    assert_eq!((night.told("beat"), night.writes), (vec![String::new(); 10], writes));
    night.refusing.insert("beat".to_owned());
    night.pass(2 * MINUTE);
    assert_eq!(night.core.book().concerns().count(), 1);
}
