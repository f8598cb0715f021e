//! Asks another machine's kernel whether it is there. That answers even while the machine's programs are frozen or down.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Opens a connection, and drops it. Returns whether the machine has answered in time, for which a refusal is as good as an
/// acceptance; `None` if this machine could not ask.
pub async fn knock(address: SocketAddr, patience: Duration) -> Option<bool> {
    match timeout(patience, TcpStream::connect(address)).await {
        Ok(Ok(stream)) => {
            // A reset leaves no port in TIME_WAIT.
            let _ = SockRef::from(&stream).set_linger(Some(Duration::ZERO));
            Some(true)
        }
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Some(true),
        Ok(Err(error)) if error.kind() != ErrorKind::HostUnreachable => None,
        Ok(Err(_)) | Err(_) => Some(false),
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn a_machine_answers_whether_or_not_a_program_listens() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        assert_eq!(knock(address, PATIENCE).await, Some(true), "nobody accepts");
        drop(listener);
        assert_eq!(knock(address, PATIENCE).await, Some(true), "nobody listens");
    }
}
