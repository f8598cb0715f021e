//! Proves control of a wildcard, which an authority accepts only by a TXT record.
//!
//! The user delegates `_acme-challenge.ZONE` to the balancers, and these answer for that one name while an order is under
//! way. So no provider's API and no token for it is needed. Where the authority cannot reach them, a program of the operator's
//! sets the record.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use futures_util::future::join_all;
use hickory_proto::op::ResponseCode;
use hickory_proto::rr::rdata::TXT;
use hickory_proto::rr::{RData, Record, RecordType};
use nameserver::{Decision, Forwarder, Transport, sockets};
use tokio::net::{TcpListener, UdpSocket};
use tokio::process::Command;
use tokio::sync::watch;
use tokio::time::timeout;
use wire::certificates::State;

const PREFIX: &str = "_acme-challenge.";
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The name of the record for `host`, if that is a wildcard. It is also the key of the value in the order's challenges.
pub(super) fn record_for(host: &str) -> Option<String> {
    host.strip_prefix("*.").map(|zone| format!("{PREFIX}{zone}"))
}

/// The values of the records that are wanted now, by their names.
fn records(state: &State) -> BTreeMap<&str, &str> {
    let all = state.orders.values().flat_map(|it| &it.challenges);
    all.filter(|(name, _)| name.starts_with(PREFIX)).map(|(name, it)| (&**name, &**it)).collect()
}

/// What makes a record visible to the authority.
#[derive(Debug, Clone)]
pub(super) enum Publisher {
    Program(PathBuf),
    /// The balancers' own name servers, of which this one says whether it listens.
    Balancers {
        state: watch::Receiver<Arc<State>>,
        listening: watch::Receiver<Option<Result<(), String>>>,
    },
}

impl Publisher {
    /// Also returns the work of this balancer's name server, which never ends.
    pub(super) fn start(
        program: Option<PathBuf>,
        addresses: Vec<SocketAddr>,
        state: watch::Receiver<Arc<State>>,
    ) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (outcome, listening) = watch::channel(None);
        let work = program.is_none().then(|| serve(addresses, state.clone(), outcome));
        (program.map_or(Self::Balancers { state, listening }, Self::Program), async {
            drop(join_all(work).await)
        })
    }

    /// Resolves once the authority can find the record, which has been stored in its order.
    pub(super) async fn present(&self, name: &str, value: &str) -> Result<()> {
        match self.clone() {
            Self::Program(program) => run(&program, ["present", name, value]).await,
            Self::Balancers { mut state, mut listening } => {
                state.wait_for(|it| records(it).get(name) == Some(&value)).await.map(drop)?;
                let outcome = listening.wait_for(Option::is_some).await?.clone();
                outcome.unwrap_or(Ok(())).map_err(|why| {
                    anyhow!("{why}; free that port, or give the balancers --acme_dns_program")
                })
            }
        }
    }

    pub(super) async fn clean_up(&self, name: &str, value: &str) -> Result<()> {
        match self {
            Self::Program(program) => {
                timeout(CLEANUP_TIMEOUT, run(program, ["cleanup", name, value])).await?
            }
            Self::Balancers { .. } => Ok(()),
        }
    }

    /// What has to be true for the authority to find the record `name`.
    pub(super) fn condition(&self, name: &str) -> String {
        match self {
            Self::Program(program) => {
                format!("{} must not end before the record is visible", program.display())
            }
            Self::Balancers { .. } => {
                format!(
                    "set the record `{name} NS BALANCER`, with a host name of a balancer, and open its port 53 for UDP and TCP"
                )
            }
        }
    }
}

async fn run(program: &Path, arguments: [&str; 3]) -> Result<()> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    let output =
        command.output().await.with_context(|| format!("cannot run {}", program.display()))?;
    if !output.status.success() {
        // Deployers read the error of an order, and the program may print the provider's token.
        tracing::warn!(
            "{}: {:.1000}",
            program.display(),
            String::from_utf8_lossy(&output.stderr).trim().escape_debug()
        );
    }
    ensure!(
        output.status.success(),
        "`{} {}` has ended with {}; the balancer's log has its output",
        program.display(),
        arguments[0],
        output.status
    );
    Ok(())
}

/// Listens only while there is a record, so that the port is closed at all other times.
async fn serve(
    addresses: Vec<SocketAddr>,
    mut state: watch::Receiver<Arc<State>>,
    listening: watch::Sender<Option<Result<(), String>>>,
) {
    let server =
        Arc::new(Responder { state: state.clone(), forwarder: Forwarder::new(Duration::ZERO) });
    while state.wait_for(|it| !records(it).is_empty()).await.is_ok() {
        let (open, error) = open(&addresses).await;
        listening.send_replace(Some(error.filter(|_| open.is_empty()).map_or(Ok(()), Err)));
        let serving = open.into_iter().map(|(udp, tcp)| {
            let server = Arc::clone(&server);
            async move {
                tokio::join!(
                    sockets::serve_udp(Arc::clone(&server), udp),
                    sockets::serve_tcp(server, tcp)
                )
            }
        });
        let serving = async { tokio::join!(join_all(serving), std::future::pending::<()>()) };
        let is_over = async { drop(state.wait_for(|it| records(it).is_empty()).await) };
        tokio::select! {
            _ = serving => {}
            () = is_over => {}
        }
        listening.send_replace(None);
    }
}

/// Returns the sockets, and why the last one that is missing could not be opened.
async fn open(addresses: &[SocketAddr]) -> (Vec<(UdpSocket, TcpListener)>, Option<String>) {
    // A resolver on loopback would be in the way of a socket for all addresses.
    let devices = if_addrs::get_if_addrs().unwrap_or_default();
    let own =
        Vec::from_iter(devices.iter().map(if_addrs::Interface::ip).filter(|it| !it.is_loopback()));
    let singles = |wide: &SocketAddr| -> Vec<IpAddr> {
        let covered = own.iter().copied().filter(|it| it.is_ipv4() == wide.is_ipv4());
        if wide.ip().is_unspecified() { covered.collect() } else { vec![wide.ip()] }
    };
    let all = Vec::from_iter(
        addresses
            .iter()
            .flat_map(|it| singles(it).into_iter().map(|ip| SocketAddr::new(ip, it.port()))),
    );
    let (mut open, mut problem) = (Vec::new(), None);
    for address in all {
        match UdpSocket::bind(address).await.and_then(|udp| Ok((udp, web::listen::open(address)?)))
        {
            Ok(both) => open.push(both),
            Err(error) => {
                problem = Some(format!("cannot answer the challenge on {address}: {error}"))
            }
        }
    }
    (open, problem)
}

struct Responder {
    state: watch::Receiver<Arc<State>>,
    /// It has no resolver to forward to.
    forwarder: Forwarder,
}

impl sockets::Server for Responder {
    fn decide(&self, packet: &[u8], _: IpAddr, transport: Transport) -> Option<Decision> {
        nameserver::decide(&[], packet, transport, |query, _, response| {
            let (state, name) = (self.state.borrow(), query.name.to_ascii().to_ascii_lowercase());
            let value = (*records(&state).get(name.trim_suffix('.'))?).to_owned();
            response.metadata.authoritative = true;
            if query.query_type == RecordType::TXT {
                // Resolvers mix the case of a name, and expect it back as they have sent it.
                let text = RData::TXT(TXT::try_from(value).ok()?);
                response.add_answer(Record::from_rdata(query.name.clone(), 0, text));
            }
            Some(ResponseCode::NoError)
        })
    }

    fn forwarder(&self) -> &Forwarder {
        &self.forwarder
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use wire::certificates::Order;

    use super::*;

    const NAME: &str = "_acme-challenge.apps.test";

    #[tokio::test]
    async fn a_balancer_answers_for_the_one_name_over_both_protocols_and_only_during_the_order() {
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let address = SocketAddr::from(([127, 128 | high, middle, low], 8_053));
        let challenges = BTreeMap::from([(NAME.to_owned(), "proof".to_owned())]);
        let orders =
            BTreeMap::from([("*.apps.test".to_owned(), Order { challenges, ..Order::default() })]);
        let (states, state) = watch::channel(Arc::new(State { orders, ..State::default() }));
        let (publisher, work) = Publisher::start(None, vec![address], state);
        tokio::spawn(work);
        publisher.present(NAME, "proof").await.unwrap();
        for transport in ["+notcp", "+tcp"] {
            for (name, wanted) in
                [("_ACME-challenge.apps.test", "TXT\t\"proof\""), ("other.test", "REFUSED")]
            {
                let mut dig = Command::new("dig");
                dig.args([&format!("@{}", address.ip()), "-p8053", transport, name, "TXT"]);
                let printed = String::from_utf8(dig.output().await.unwrap().stdout).unwrap();
                assert!(printed.contains(wanted), "{printed}");
            }
        }
        states.send_replace(Arc::default());
        let Publisher::Balancers { mut listening, .. } = publisher else {
            panic!("it has a program")
        };
        listening.wait_for(Option::is_none).await.unwrap();
        tokio::net::TcpStream::connect(address).await.unwrap_err();
    }

    #[tokio::test]
    async fn a_program_gets_the_record_and_its_output_stays_out_of_the_error() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("provider");
        let script = "#!/bin/sh\necho \"$@\" >> \"$0.calls\"; echo sesame >&2; test $1 = present\n";
        std::fs::write(&program, script).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o700)).unwrap();
        let publisher = Publisher::Program(program.clone());
        publisher.present(NAME, "proof").await.unwrap();
        let error = format!("{:#}", publisher.clean_up(NAME, "proof").await.unwrap_err());
        assert!(error.contains("exit status: 1") && !error.contains("sesame"), "{error}");
        let calls = std::fs::read_to_string(program.with_extension("calls")).unwrap();
        assert_eq!(calls, format!("present {NAME} proof\ncleanup {NAME} proof\n"));
    }
}
