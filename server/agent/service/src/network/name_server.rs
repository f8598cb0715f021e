//! Answers the containers' queries from the agent's latest map, and forwards those for other names.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use agent_core::Snapshot;
use anyhow::{Context as _, Result};
use hickory_proto::op::{Message, Query, ResponseCode};
use hickory_proto::rr::rdata::PTR;
use hickory_proto::rr::{Name, RData, Record, RecordType};
use host::tasks::Tasks;
use nameserver::{Decision, Forwarder, Resolver, Transport, name, sockets};
use overlay::NAME_SERVER_PORT;
use overlay::names::{self, Meaning};
use rand::seq::SliceRandom as _;
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::watch;

const TTL: u32 = 5;
/// Short enough for a second resolver to answer before the engine gives up, which is after 4 s.
const RESOLVER_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct NameServer {
    answers: Arc<Answers>,
    listening: Option<(Ipv4Addr, Tasks)>,
}

struct Answers {
    snapshot: watch::Receiver<Arc<Snapshot>>,
    resolvers: watch::Sender<Vec<Resolver>>,
    forwarder: Forwarder,
}

impl NameServer {
    pub(super) fn new(snapshot: watch::Receiver<Arc<Snapshot>>) -> Self {
        let (resolvers, forwarder) =
            (watch::Sender::default(), Forwarder::new(RESOLVER_TIMEOUT).with_final_denials());
        Self { answers: Arc::new(Answers { snapshot, resolvers, forwarder }), listening: None }
    }

    /// Listens on `address`, unless it does already, and takes up changes to the machine's resolvers.
    pub(super) async fn serve(&mut self, address: Ipv4Addr) -> Result<()> {
        let settings = Arc::clone(&self.answers.snapshot.borrow().settings);
        let configured =
            Vec::from_iter(settings.upstream_dns().iter().filter_map(|it| it.parse().ok()));
        let all = if configured.is_empty() { of_machine().await } else { configured };
        // A machine may use this very server.
        let ranges = self.answers.snapshot.borrow().network.map.ranges();
        let others =
            all.into_iter().filter(|it| !ranges.name_servers().iter().any(|own| own == it));
        self.answers.resolvers.send_replace(
            others.map(|it| Resolver { domain: None, address: (it, 53).into() }).collect(),
        );
        if self.listening.as_ref().is_none_or(|(known, _)| *known != address) {
            let failure = || format!("cannot answer names at {address}:{NAME_SERVER_PORT}");
            let udp = UdpSocket::bind((address, NAME_SERVER_PORT)).await.with_context(failure)?;
            let tcp = TcpListener::bind((address, NAME_SERVER_PORT)).await.with_context(failure)?;
            let (_, tasks) = self.listening.insert((address, Tasks::default()));
            tasks.spawn(sockets::serve_udp(Arc::clone(&self.answers), udp));
            tasks.spawn(sockets::serve_tcp(Arc::clone(&self.answers), tcp));
        }
        Ok(())
    }

    pub(super) fn stop(&mut self) {
        self.listening = None;
    }
}

/// The machine's own name servers.
pub(super) async fn of_machine() -> Vec<IpAddr> {
    let text = tokio::fs::read("/etc/resolv.conf").await.unwrap_or_default();
    let server =
        |line: &str| line.strip_prefix("nameserver")?.split_whitespace().next()?.parse().ok();
    String::from_utf8_lossy(&text).lines().filter_map(server).collect()
}

/// The address that a name such as `2.1.64.10.in-addr.arpa` asks about.
fn reversed(name: &str) -> Option<Ipv4Addr> {
    let backwards: Ipv4Addr = name.strip_suffix(".in-addr.arpa")?.parse().ok()?;
    Some(Ipv4Addr::from_bits(backwards.to_bits().swap_bytes()))
}

/// Answers such a question. Databases ask it about each client, and no other server could know.
fn point(query: &Query, name: Option<String>, response: &mut Message) -> ResponseCode {
    response.metadata.authoritative = true;
    let Some(name) = name.and_then(|it| Name::from_ascii(it + ".").ok()) else {
        return ResponseCode::NXDomain;
    };
    if matches!(query.query_type, RecordType::PTR | RecordType::ANY) {
        response.answers = vec![Record::from_rdata(query.name.clone(), TTL, RData::PTR(PTR(name)))];
    }
    ResponseCode::NoError
}

impl sockets::Server for Answers {
    fn decide(&self, packet: &[u8], client: IpAddr, transport: Transport) -> Option<Decision> {
        let (IpAddr::V4(client), snapshot) = (client, Arc::clone(&self.snapshot.borrow())) else {
            return None;
        };
        nameserver::decide(&self.resolvers.borrow(), packet, transport, |query, _, response| {
            let (name, asker) = (name::text(&query.name), snapshot.network.asker_at(client));
            let (map, name) = (&snapshot.network.map, name.strip_suffix('.')?);
            if let Some(address) = reversed(name).filter(|it| map.ranges().contains(*it))
                && let Some(asker) = asker.as_ref().filter(|it| map.member(&it.app).is_some())
            {
                return Some(point(query, names::name_at(map, address, asker), response));
            }
            let meaning = match &asker {
                Some(asker) => names::look_up_for(map, name, asker),
                None => names::look_up(map, name, None),
            };
            let (code, mut found) = match meaning {
                Meaning::Found(all) => (ResponseCode::NoError, all),
                Meaning::Missing => (ResponseCode::NXDomain, Vec::new()),
                Meaning::Unclear => return Some(ResponseCode::ServFail),
                Meaning::Foreign => return None,
                Meaning::Declined => return Some(ResponseCode::Refused),
            };
            response.metadata.authoritative = true;
            if matches!(query.query_type, RecordType::A | RecordType::ANY) {
                found.shuffle(&mut rand::rng());
                let record =
                    |it: Ipv4Addr| Record::from_rdata(query.name.clone(), TTL, RData::A(it.into()));
                response.answers = found.into_iter().map(record).collect();
            }
            Some(code)
        })
    }

    fn forwarder(&self) -> &Forwarder {
        &self.forwarder
    }
}
