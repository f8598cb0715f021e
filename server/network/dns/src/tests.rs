//! Tests of names, answers and failovers. They cover the path from the master's updates to the packets that a client
//! receives.

use std::sync::Arc;
use std::time::Duration;

use hickory_proto::op::{Edns, Message, OpCode, Query, ResponseCode};
use hickory_proto::rr::RecordType::{self, A, AAAA, AXFR, NS, SOA, SRV, TXT};
use hickory_proto::rr::{Name, Record};
use nameserver::{Decision, Transport};
use tokio::net::{TcpListener, UdpSocket};
use wire::directory::{Entry, Key, Port, Task, Update};

use super::answer::decide;
use super::names::{self, Records};
use super::zone::Zone;
use super::{Server, Settings, app_name, sockets};

const WEB: &str = "web.marathon.mesos";
const SERVICE: &str = "_web._tcp.marathon.mesos";

fn settings(resolvers: &[&str]) -> Settings {
    Settings {
        domain: "mesos".parse().unwrap(),
        own_ip: [10, 0, 0, 53].into(),
        ttl: 5,
        resolvers: resolvers.iter().map(|text| text.parse().unwrap()).collect(),
        timeout: Duration::from_millis(500),
    }
}

/// A task on Docker's bridge network, running on agent `number`.
fn task(number: u8) -> Task {
    Task {
        id: format!("web.{number}"),
        name: "web".into(),
        framework: "marathon".into(),
        agent_id: format!("m-S{number}"),
        agent_ip: [10, 0, 1, number].into(),
        container_ips: vec![[172, 17, 0, 2].into()],
        host_ports: vec![31_000],
        discovery_name: Some("web".into()),
        discovery_ports: vec![Port { number: 31_000, name: "http".into(), protocol: "tcp".into() }],
    }
}

fn key(task: &Task) -> Key {
    Key::Task("f".into(), task.id.clone())
}

fn first_update(tasks: impl IntoIterator<Item = Task>) -> Update {
    let mut changes = vec![(Key::Leader, Some(Entry::Leader(([10, 0, 0, 1], 5050).into())))];
    changes.extend(tasks.into_iter().map(|task| (key(&task), Some(Entry::Task(task.into())))));
    Update { is_first: true, changes, awaited_agents: Vec::new() }
}

fn empty() -> Zone {
    Zone::new(settings(&[]).domain, settings(&[]).own_ip)
}

fn zone(tasks: impl IntoIterator<Item = Task>) -> Zone {
    let mut zone = empty();
    zone.apply(&first_update(tasks), 100);
    zone
}

fn query(name: &str, kind: RecordType) -> Message {
    let mut message = Message::query();
    message.metadata.recursion_desired = true;
    message.add_query(Query::query(names::parse(name).unwrap(), kind));
    message
}

fn send(zone: &Zone, request: &Message, transport: Transport) -> (Message, usize) {
    match decide(zone, &settings(&[]), &request.to_vec().unwrap(), transport, 0) {
        Some(Decision::Reply(reply)) => (Message::from_vec(&reply).unwrap(), reply.len()),
        other => panic!("{other:?}"),
    }
}

fn lookup(zone: &Zone, name: &str, kind: RecordType) -> Message {
    send(zone, &query(name, kind), Transport::Udp).0
}

fn texts(records: &[Record]) -> Vec<String> {
    records.iter().map(|record| record.data.to_string()).collect()
}

fn answer_texts(zone: &Zone, name: &str, kind: RecordType) -> Vec<String> {
    texts(&lookup(zone, name, kind).answers)
}

#[test]
fn a_task_has_the_names_that_mesos_dns_gives_it() {
    // Source: mesosphere/mesos-dns: records/generator_test.go (this id has the hash `4dfjd`).
    let id = "liquor-store.b8db9f73-562f-11e4-a088-c20493233aa5".into();
    let zone = zone([Task { id, ..task(1) }]);
    for name in [WEB, "web.marathon.slave.mesos", "web-4dfjd-s1.marathon.mesos"] {
        assert_eq!(answer_texts(&zone, name, A), ["10.0.1.1"], "{name}");
    }
    for name in [SERVICE, "_http._web._tcp.marathon.mesos"] {
        assert_eq!(answer_texts(&zone, name, SRV), ["0 1 31000 web-4dfjd-s1.marathon.mesos."]);
        assert_eq!(texts(&lookup(&zone, name, SRV).additionals), ["10.0.1.1"]);
    }
    let on_agent = answer_texts(&zone, "_web._udp.marathon.slave.mesos", SRV);
    assert_eq!(on_agent, ["0 1 31000 web-4dfjd-s1.marathon.slave.mesos."]);
    assert!(answer_texts(&zone, "_web._udp.marathon.mesos", SRV).is_empty());
}

#[test]
fn the_name_shown_for_an_app_is_served() {
    let framework = "My_Marathon.prod";
    for id in ["/web", "/shop/web", &"long".repeat(30)] {
        let app = model::AppId::parse(id).unwrap();
        let discovery_name = Some(app.hostname());
        let zone = zone([Task { discovery_name, framework: framework.into(), ..task(1) }]);
        assert_eq!(answer_texts(&zone, &app_name(&app, framework), A), ["10.0.1.1"], "{id}");
    }
    let app = model::AppId::parse("/shop/web").unwrap();
    assert_eq!(app_name(&app, framework), "web-shop.my-marathon.prod.mesos");
}

#[test]
fn a_task_without_discovery_info_is_named_after_itself() {
    let name = "-Über job_1!".into();
    let zone = zone([Task { name, discovery_name: None, discovery_ports: Vec::new(), ..task(1) }]);
    let found = answer_texts(&zone, "_berjob-1._udp.marathon.mesos", SRV);
    assert!(found[0].ends_with("-s1.marathon.slave.mesos."), "{found:?}");
}

#[test]
fn each_srv_record_points_to_the_address_where_its_port_is_open() {
    let mut task = task(1);
    task.container_ips.push("fd00::2".parse().unwrap());
    task.discovery_ports.push(Port { number: 81, name: "inner".into(), protocol: String::new() });
    let zone = zone([task]);
    assert_eq!(answer_texts(&zone, WEB, AAAA), ["fd00::2"]);
    let addresses = |port| texts(&lookup(&zone, &format!("_{port}.{SERVICE}"), SRV).additionals);
    assert_eq!(addresses("inner"), ["172.17.0.2", "fd00::2"]);
    assert_eq!(addresses("http"), ["10.0.1.1"]);
}

#[test]
fn frameworks_cannot_take_over_reserved_names() {
    let (mut zone, domain) = (zone([]), settings(&[]).domain);
    let mut hosts = Records::new(&domain);
    hosts.master(1, &[[10, 0, 0, 2].into()]);
    for name in ["marathon", "Leader", "master1"] {
        hosts.scheduler(name, &[[10, 0, 0, 9].into()]);
    }
    zone.set_hosts(hosts.all, 101);
    assert_eq!(answer_texts(&zone, "leader.mesos", A), ["10.0.0.1"]);
    assert_eq!(answer_texts(&zone, "master.mesos", A), ["10.0.0.1", "10.0.0.2"]);
    assert_eq!(answer_texts(&zone, "master1.mesos", A), ["10.0.0.2"]);
    assert_eq!(answer_texts(&zone, "marathon.mesos", A), ["10.0.0.9"]);
    assert_eq!(answer_texts(&zone, "_leader._tcp.mesos", SRV), ["0 1 5050 leader.mesos."]);
    assert_eq!(answer_texts(&zone, "MESOS", SOA).len(), 1);
    assert_eq!(
        answer_texts(&zone, "mesos", SOA),
        ["ns1.mesos. root.ns1.mesos. 101 60 600 86400 5"]
    );
    assert_eq!(texts(&lookup(&zone, "mesos", NS).additionals), ["10.0.0.53"]);
}

#[test]
fn a_missing_name_differs_from_a_missing_type() {
    for (name, kind, code) in [
        (WEB, AAAA, ResponseCode::NoError),
        (WEB, TXT, ResponseCode::NoError),
        ("_tcp.marathon.mesos", A, ResponseCode::NoError),
        ("mesos", A, ResponseCode::NoError),
        ("we.marathon.mesos", A, ResponseCode::NXDomain),
        ("a.web.marathon.mesos", A, ResponseCode::NXDomain),
    ] {
        let reply = lookup(&zone([task(1)]), name, kind);
        assert!(reply.authoritative && reply.answers.is_empty(), "{reply}");
        assert_eq!(
            (reply.response_code, reply.authorities[0].record_type()),
            (code, SOA),
            "{name}"
        );
    }
    assert_eq!(lookup(&empty(), WEB, A).response_code, ResponseCode::ServFail);
}

#[test]
fn lookups_ignore_case_and_answers_preserve_it() {
    let reply = lookup(&zone([task(1)]), "WeB.maraTHON.Mesos", A);
    assert_eq!(reply.answers[0].name.to_ascii(), "WeB.maraTHON.Mesos.");
}

#[test]
fn answers_are_truncated_to_the_clients_size_limit() {
    let (many, mut request) = (zone((1..=200).map(task)), query(WEB, A));
    let (reply, size) = send(&many, &request, Transport::Udp);
    assert!(reply.truncation && reply.edns.is_none() && (490..=512).contains(&size), "{size}");
    request.edns.insert(Edns::new()).set_max_payload(4_096);
    let (reply, size) = send(&many, &request, Transport::Udp);
    assert!(reply.truncation && reply.edns.is_some() && (1_200..=1_232).contains(&size), "{size}");
    let sizes = |reply: Message| (reply.truncation, reply.answers.len(), reply.additionals.len());
    assert_eq!(sizes(send(&many, &query(SERVICE, SRV), Transport::Tcp).0), (false, 200, 200));
    assert_eq!(sizes(lookup(&zone((1..=9).map(task)), SERVICE, SRV)), (false, 9, 0));
}

#[test]
fn unsupported_or_malformed_queries_get_the_right_response_code() {
    let code = |change: fn(&mut Message)| {
        let mut request = query(WEB, A);
        change(&mut request);
        u16::from(send(&zone([task(1)]), &request, Transport::Udp).0.response_code)
    };
    let codes = [
        code(|it| it.queries.clear()),
        code(|it| it.metadata.op_code = OpCode::Update),
        code(|it| it.queries[0].query_type = AXFR),
        code(|it| _ = it.edns.insert(Edns::new()).set_version(1)),
        code(|it| {
            it.queries[0].name = Name::from_labels([&b"web.marathon"[..], b"mesos"]).unwrap()
        }),
    ];
    use ResponseCode::{BADVERS, FormErr, NXDomain, NotImp, Refused};
    assert_eq!(codes, [FormErr, NotImp, Refused, BADVERS, NXDomain].map(u16::from));
}

#[test]
fn damaged_queries_get_valid_replies_and_responses_get_none() {
    let (zone, settings, packet) =
        (zone([task(1)]), settings(&[]), query(WEB, A).to_vec().unwrap());
    let decide = |packet: &[u8]| decide(&zone, &settings, packet, Transport::Udp, 0);
    for bit in 0..packet.len() * 8 {
        let mut flipped = packet.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        for damaged in [&flipped, &packet[..bit / 8]] {
            if let Some(Decision::Reply(reply)) = decide(damaged) {
                assert!(Message::from_vec(&reply).is_ok() && decide(&reply).is_none(), "{bit}");
            }
        }
    }
}

#[test]
fn a_record_stays_until_its_last_task_has_ended() {
    let tasks = [task(1), Task { id: "twin".into(), ..task(1) }];
    let mut shrinking = zone(tasks.clone());
    for task in &tasks {
        assert_eq!(answer_texts(&shrinking, WEB, A), ["10.0.1.1"]);
        shrinking.apply(&Update { changes: vec![(key(task), None)], ..Update::default() }, 101);
    }
    assert!(shrinking.records().eq(zone([]).records()));
}

#[test]
fn names_stay_while_a_new_leader_waits_for_their_agents() {
    let mut zone = zone((1..=3).map(task));
    zone.apply(
        &Update { awaited_agents: vec!["m-S1".into(), "m-S2".into()], ..first_update([]) },
        101,
    );
    assert_eq!(answer_texts(&zone, WEB, A), ["10.0.1.1", "10.0.1.2"]);
    zone.apply(&Update { is_first: false, ..first_update([task(1)]) }, 102);
    assert_eq!(answer_texts(&zone, WEB, A), ["10.0.1.1"]);
}

#[test]
fn only_external_names_are_forwarded_and_only_to_configured_resolvers() {
    let route = |resolvers: &[&str], name: &str| {
        let packet = query(name, A).to_vec().unwrap();
        match decide(&zone([]), &settings(resolvers), &packet, Transport::Udp, 0).unwrap() {
            Decision::Forward(query) => format!("{:?}", query.resolvers),
            Decision::Reply(it) => format!("{:?}", Message::from_vec(&it).unwrap().response_code),
        }
    };
    let both = ["192.0.2.1", "corp.example=192.0.2.2:54"];
    assert_eq!(route(&[], "a.example"), "Refused");
    assert_eq!(route(&both[1..], "a.example"), "Refused");
    assert_eq!(route(&both, "a.example"), "[192.0.2.1:53]");
    assert_eq!(route(&both, "a.CORP.example"), "[192.0.2.2:54]");
    assert_eq!(route(&both, WEB), "NXDomain");
}

#[tokio::test]
async fn an_unresponsive_resolver_is_skipped() {
    let upstream = Arc::new(Server::new(settings(&[])));
    upstream.zone.store(Arc::new(zone([task(1)])));
    let udp = async || UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let tcp = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (silent_udp, udp, silent_tcp, tcp) = (udp().await, udp().await, tcp().await, tcp().await);
    let cases = [
        (Transport::Udp, [silent_udp.local_addr(), udp.local_addr()]),
        (Transport::Tcp, [silent_tcp.local_addr(), tcp.local_addr()]),
    ];
    tokio::spawn(sockets::serve_udp(Arc::clone(&upstream), udp));
    tokio::spawn(sockets::serve_tcp(upstream, tcp));
    for (transport, addresses) in cases {
        let [silent, working] = addresses.map(|address| address.unwrap().to_string());
        let domain = "other".parse().unwrap();
        let server = Server::new(Settings { domain, ..settings(&[&silent, &working]) });
        let request = query(WEB, A);
        let packet = request.to_vec().unwrap();
        // On a busy machine, even the resolver that works may not answer within the time limit. So retry the query, as
        // a real client would.
        let answered = async {
            loop {
                let decision = decide(&empty(), &server.settings, &packet, transport, 0);
                let Some(Decision::Forward(query)) = decision else { panic!("{decision:?}") };
                let reply = server.forwarder.forward(query, transport).await;
                let reply = Message::from_vec(&reply).unwrap();
                if reply.response_code != ResponseCode::ServFail {
                    break reply;
                }
            }
        };
        let reply = tokio::time::timeout(Duration::from_secs(30), answered).await;
        let reply = reply.expect("the working resolver was not reached");
        assert_eq!((reply.id, texts(&reply.answers)), (request.id, vec!["10.0.1.1".to_owned()]));
    }
}
