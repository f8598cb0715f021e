//! Tries whether ports of the machine can be opened.

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use agent_core::Command;
use futures_util::future::join_all;
use model::FrameworkId;
use overlay::ports::{Answer, Question, Socket};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::time::{sleep, timeout};

use super::Network;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// The engine closes the ports of a container a moment after its end, and another trial may have one just now.
const SECOND_TRY: Duration = Duration::from_millis(300);

impl Network {
    pub(crate) fn try_ports(&self, asker: FrameworkId, Question { id, sockets }: Question) {
        self.spawn(async move {
            let are_taken = join_all(sockets.into_iter().map(stays_taken)).await;
            Command::PortsTried(asker, Answer { id, are_taken })
        });
    }
}

async fn stays_taken(socket: Socket) -> bool {
    if !is_taken(socket).await {
        return false;
    }
    sleep(SECOND_TRY).await;
    is_taken(socket).await
}

/// An address that the machine lacks counts as taken too.
async fn is_taken(Socket { port, is_udp, address }: Socket) -> bool {
    let address = SocketAddr::new(address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()), port);
    let error = if is_udp {
        UdpSocket::bind(address).await.err()
    } else {
        TcpListener::bind(address).await.err()
    };
    match error.map(|it| it.kind()) {
        None => false,
        // The engine may open low ports that an agent without root may not.
        Some(ErrorKind::PermissionDenied) => {
            !is_udp
                && matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_)))
        }
        Some(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_port_is_taken_only_for_its_protocol_and_address_and_while_it_is_open() {
        // Addresses of this process's own, so that nobody else has ports on them.
        let [_, high, middle, low] = std::process::id().to_be_bytes();
        let [own, other] = [128, 64].map(|it| Ipv4Addr::new(127, it | high, middle, low));
        let listener = TcpListener::bind((own, 0)).await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let socket = Socket { port, is_udp: false, address: Some(own.into()) };
        assert!(is_taken(socket).await);
        assert!(!is_taken(Socket { is_udp: true, ..socket }).await);
        assert!(!is_taken(Socket { address: Some(other.into()), ..socket }).await);
        drop(listener);
        assert!(!is_taken(socket).await);
    }
}
