//! The peer port with real sockets.

use tokio::net::TcpStream;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);

/// A master that echoes every request, except `hang`, which it never answers.
fn echo(secret: Secret) -> (Tcp, String) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let tcp = Tcp::new(listener, secret);
    let handler: Handler = Arc::new(|request| match &*request {
        b"hang" => Box::pin(std::future::pending()),
        _ => Box::pin(std::future::ready(request)),
    });
    tcp.serve(handler).unwrap();
    (tcp, address)
}

#[tokio::test]
async fn a_hanging_request_does_not_delay_others() {
    let (tcp, address) = echo(Some([1; 32]));
    let _hanging = tcp.call(&address, "hang".into(), TIMEOUT * 2);
    for size in [0, 1, 5 << 20] {
        let request = Bytes::from(vec![7; size]);
        assert_eq!(tcp.call(&address, request.clone(), TIMEOUT).await.unwrap(), request);
    }
    assert_eq!(lock(&tcp.pool.idle)[&address].len(), 1, "the connection must be reused");
}

#[tokio::test]
async fn a_master_with_another_secret_or_none_is_refused() {
    let (_tcp, address) = echo(Some([1; 32]));
    for secret in [Some([2; 32]), None] {
        let error = echo(secret).0.call(&address, "x".into(), TIMEOUT).await.unwrap_err();
        assert!(error.to_string().contains("a different cluster secret"), "{error}");
    }
}

#[tokio::test]
async fn a_reflected_handshake_proof_is_rejected() {
    let (_tcp, address) = echo(Some([1; 32]));
    let mut stream = TcpStream::connect(&address).await.unwrap();
    for size in [42, 32] {
        let mut bytes = vec![0; size];
        stream.read_exact(&mut bytes).await.unwrap();
        stream.write_all(&bytes).await.unwrap();
    }
    let _ = write_frame(&mut stream, "x".into(), TIMEOUT).await;
    assert!(read_frame(&mut stream, TIMEOUT).await.is_err());
}

#[tokio::test]
async fn silent_connections_do_not_keep_masters_out() {
    let (tcp, address) = echo(None);
    let mut silent = Vec::new();
    for _ in 0..2 * MAX_HANDSHAKES {
        silent.push(TcpStream::connect(&address).await.unwrap());
    }
    assert_eq!(tcp.call(&address, "x".into(), TIMEOUT).await.unwrap(), "x");
    within(TIMEOUT, silent[0].read_to_end(&mut Vec::new())).await.unwrap();
}
