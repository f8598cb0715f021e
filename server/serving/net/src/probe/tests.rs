use fixtures::http::{INFORMATIONAL, Served, serve_in_pieces};
use fixtures::tls::serve;
use tokio::net::TcpListener;

use super::*;

async fn send(port: u16, path: &str, body_limit: usize) -> Result<HttpResponse, Error> {
    let stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    HttpRequest { is_tls: false, host: "127.0.0.1", port, path, body_limit }.send(stream).await
}

#[tokio::test]
async fn a_response_is_read_with_its_status_and_its_body_up_to_the_limit() {
    let server = Served::start(503).await;
    let response = send(server.port, "/ready?full", 6).await.unwrap();
    assert_eq!((response.status, response.reason.as_str()), (503, "Service Unavailable"));
    assert_eq!((response.content_type.as_str(), response.body.as_str()), ("text/plain", "/ready"));
    server.set(302);
    let response = send(server.port, "/", 0).await.unwrap();
    assert_eq!((response.status, response.body.as_str()), (302, ""));
    assert_eq!(response.location.as_deref(), Some("/there"));
}

#[tokio::test]
async fn informational_responses_are_skipped_and_a_final_response_is_required() {
    let port = serve_in_pieces(&INFORMATIONAL).await;
    let response = send(port, "/", 10).await.unwrap();
    assert_eq!((response.status, response.body.as_str()), (200, "well"));
    // The server closes the connection after sending only 1xx responses.
    for pieces in [&INFORMATIONAL[..1], &INFORMATIONAL[..2]] {
        let pieces: &'static [&'static str] = pieces.to_vec().leak();
        let port = serve_in_pieces(pieces).await;
        assert!(matches!(send(port, "/", 10).await, Err(Error::Http(_))), "{pieces:?}");
    }
}

#[tokio::test]
async fn a_connection_closed_without_a_response_is_an_error() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let silent = tokio::spawn(async move { drop(listener.accept().await) });
    assert!(matches!(send(port, "/", 0).await, Err(Error::Http(_))));
    silent.await.unwrap();
}

#[tokio::test]
async fn an_https_probe_of_a_server_without_tls_fails() {
    let server = Served::start(200).await;
    let stream = TcpStream::connect(("127.0.0.1", server.port)).await.unwrap();
    let request = HttpRequest {
        is_tls: true,
        host: "127.0.0.1",
        port: server.port,
        path: "/",
        body_limit: 0,
    };
    assert!(matches!(request.send(stream).await, Err(Error::Tls(_))));
}

#[tokio::test]
async fn an_https_probe_accepts_an_invalid_certificate() {
    for host in ["127.0.0.1", "::1"] {
        let port = serve(host).await;
        let stream = TcpStream::connect((host, port)).await.unwrap();
        let request = HttpRequest { is_tls: true, host, port, path: "/", body_limit: 0 };
        assert_eq!(request.send(stream).await.unwrap().status, 204, "{host}");
    }
}

#[tokio::test]
async fn an_https_probe_accepts_the_certificates_that_curl_accepts() {
    use tokio::io::AsyncBufReadExt as _;

    for key in
        ["rsa:1024", "ec -pkeyopt ec_paramgen_curve:P-521", "ec -pkeyopt ec_paramgen_curve:P-256"]
    {
        // `openssl x509 -req` makes X.509 version 1.
        let script = format!(
            "openssl req -newkey {key} -nodes -keyout key -subj /CN=a -out request 2>/dev/null
             openssl x509 -req -in request -signkey key -out cert 2>/dev/null
             exec openssl s_server -accept 127.0.0.1:0 -www -key key -cert cert -cipher DEFAULT@SECLEVEL=0"
        );
        let (folder, mut server) =
            (tempfile::tempdir().unwrap(), tokio::process::Command::new("sh"));
        server.args(["-c", &script]).current_dir(&folder).stdout(std::process::Stdio::piped());
        let mut server = server.kill_on_drop(true).spawn().unwrap();
        let mut lines = tokio::io::BufReader::new(server.stdout.take().unwrap()).lines();
        let port = loop {
            if let Some(port) =
                lines.next_line().await.unwrap().expect(key).strip_prefix("ACCEPT 127.0.0.1:")
            {
                break port.parse().unwrap();
            }
        };
        let stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        let request =
            HttpRequest { is_tls: true, host: "127.0.0.1", port, path: "/", body_limit: 0 };
        assert_eq!(request.send(stream).await.expect(key).status, 200);
    }
}
