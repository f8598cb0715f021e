//! Finds out for Marathon which ports of the machine are taken.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use model::FrameworkId;
use overlay::messages::Report;
use overlay::ports::{Answer, Question};

use crate::Agent;
use crate::effect::Effect;

/// Where an agent at `own` opens a port of its machine. Docker takes all addresses, so that `localhost` and a public interface
/// answer too. Agents on loopback share a machine with others, and must not be reachable from outside.
pub(crate) fn widest(own: &str) -> &str {
    if own.parse().is_ok_and(|it: Ipv4Addr| !it.is_loopback()) { "0.0.0.0" } else { own }
}

impl Agent {
    /// A port without an address is tried where a container's would be opened. One for all of IPv6 is tried on loopback,
    /// since a trial on `::` would find the ports of IPv4 too.
    pub(super) fn try_ports(&self, asker: FrameworkId, mut question: Question) -> Effect {
        let own = widest(&self.settings.ip).parse().ok();
        let tried =
            |it: IpAddr| if it == Ipv6Addr::UNSPECIFIED { Ipv6Addr::LOCALHOST.into() } else { it };
        question.sockets.iter_mut().for_each(|it| it.address = it.address.map(tried).or(own));
        Effect::TryPorts(asker, question)
    }

    pub(super) fn ports_tried(&self, asker: &FrameworkId, answer: Answer) -> Vec<Effect> {
        Vec::from_iter(self.tell(asker, &Report::PortsTried(answer)))
    }
}
