//! Checks that packets get through the tunnel, by connecting to the name servers of a few other agents.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::join_all;
use host::tasks::Tasks;
use overlay::{NAME_SERVER_PORT, Plan, TUNNEL_PORT};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

const COUNT: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(4);
/// By then the masters have noticed a machine that is down, and it is no neighbour any more.
const PATIENCE: Duration = Duration::from_secs(18);

#[derive(Default)]
pub(super) struct Neighbours {
    /// Those whose last probe has failed, and since when they do.
    silent: watch::Sender<BTreeMap<IpAddr, Instant>>,
    probes: Tasks,
}

impl Neighbours {
    /// Does not wait for the answers, since launches wait for the caller.
    pub(super) fn probe(&self, plan: &Plan) {
        let (neighbours, silent) = (plan.neighbours(COUNT), self.silent.clone());
        self.probes.spawn(async move {
            // A refusal has come through the tunnel too.
            let probes = neighbours.iter().map(|(subnet, _)| {
                timeout(TIMEOUT, TcpStream::connect((subnet.gateway(), NAME_SERVER_PORT)))
            });
            let answers = join_all(Vec::from_iter(probes)).await;
            let failed = neighbours.iter().zip(answers).filter(|(_, answer)| answer.is_err());
            silent.send_modify(|before| {
                *before = failed
                    .map(|((_, at), _)| (*at, before.get(at).copied().unwrap_or_else(Instant::now)))
                    .collect();
            });
        });
    }

    pub(super) fn problem(&self, is_encrypted: bool) -> Option<String> {
        let port = if is_encrypted { overlay::encryption::PORT } else { TUNNEL_PORT };
        let silent = self.silent.borrow();
        let all = Vec::from_iter(
            silent
                .iter()
                .filter(|(_, since)| since.elapsed() > PATIENCE)
                .map(|(at, _)| at.to_string()),
        );
        (!all.is_empty()).then(|| format!(
            "nothing gets through the tunnel to {}; open UDP port {port} in both directions, and accept what comes from `ekv*`",
            all.join(", ")
        ))
    }
}
