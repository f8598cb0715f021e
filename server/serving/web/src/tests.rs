//! Tests that run servers on real sockets and send requests the way real clients do.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Barrier, mpsc};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::ServiceExt as _;

use super::body::Timeouts;
use super::{Access, Site, listen, read};

/// Longest wait for an answer.
const WAIT: Duration = Duration::from_secs(20);
const LIMIT: usize = 1 << 20;

async fn length(request: Request) -> Response {
    match read(request.into_body(), LIMIT).await {
        Ok(body) => body.len().to_string().into_response(),
        Err(error) => (error.status(), error.to_string()).into_response(),
    }
}

fn routes() -> Router {
    Router::new().route("/length", post(length)).route("/hello", get(|| async { "hello" }))
}

async fn serve(site: Site) -> SocketAddr {
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(listen::serve(listener, site, TaskTracker::new(), CancellationToken::new()));
    address
}

/// A connection that is reused for several requests, as in Python's `http.client`.
struct Client(BufReader<TcpStream>);

#[derive(Debug)]
struct Answer {
    status: u16,
    head: String,
    body: String,
}

impl Client {
    fn connect(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(WAIT)).unwrap();
        Self(BufReader::new(stream))
    }

    fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.0.get_mut().write_all(bytes.as_ref()).unwrap();
    }

    fn answer(&mut self) -> Answer {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            assert_ne!(
                self.0.read_line(&mut head).unwrap(),
                0,
                "the server closed the connection: {head:?}"
            );
        }
        let head = head.to_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        self.0.read_exact(&mut body).unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Answer { status, head, body: String::from_utf8(body).unwrap() }
    }

    fn get(&mut self, path: &str) -> Answer {
        self.send(format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        self.answer()
    }
}

fn post_head(path: &str, length: usize, more: &str) -> String {
    format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {length}\r\n{more}\r\n")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connection_survives_bodies_that_nobody_reads() {
    let address = serve(Site::new(routes(), Access::default())).await;
    let mut client = Client::connect(address);
    let body = vec![b'x'; 300_000];
    for (path, status) in [("/nowhere", 404), ("/hello", 405), ("/nowhere", 404)] {
        client.send(post_head(path, body.len(), ""));
        // The answer arrives before the body is sent, which is the hardest case.
        assert_eq!(client.answer().status, status);
        client.send(&body);
    }
    assert_eq!(client.get("/hello").body, "hello");
    client.send("POST /hello HTTP/1.1\r\nHost: evil.example\r\nContent-Length: 3\r\n\r\n");
    assert_eq!(client.answer().status, 403);
    client.send("abc");
    assert_eq!(client.get("/hello").body, "hello", "after a rejected request");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unread_body_with_expect_100_continue_closes_the_connection() {
    let address = serve(Site::new(routes(), Access::default())).await;
    let mut client = Client::connect(address);
    client.send(post_head("/nowhere", 10, "Expect: 100-continue\r\n"));
    let answer = client.answer();
    assert_eq!(answer.status, 404);
    assert!(answer.head.contains("connection: close"), "{}", answer.head);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_body_that_is_too_large_is_refused_after_it_was_sent() {
    let address = serve(Site::new(routes(), Access::default())).await;
    let mut client = Client::connect(address);
    client.send(post_head("/length", 12 << 20, ""));
    client.send(vec![b'x'; 12 << 20]);
    let answer = client.answer();
    assert_eq!(answer.status, 413);
    assert_eq!(answer.body, "the body is larger than 1 MiB, the limit of this endpoint");
    // Without a Content-Length header, the server finds out that the body is too large only while reading it.
    let chunked = "POST /length HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n";
    client.send(chunked);
    for _ in 0..12 {
        client.send(b"100000\r\n");
        client.send(vec![b'x'; 1 << 20]);
        client.send(b"\r\n");
    }
    client.send(b"0\r\n\r\n");
    assert_eq!(client.answer().status, 413);
    assert_eq!(client.get("/hello").status, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_truncated_body_is_a_bad_request() {
    let address = serve(Site::new(routes(), Access::default())).await;
    let mut client = Client::connect(address);
    client.send(post_head("/length", 10, ""));
    client.send("abc");
    client.0.get_mut().shutdown(Shutdown::Write).unwrap();
    let answer = client.answer();
    assert_eq!(answer.status, 400, "{}", answer.body);
    assert!(answer.body.starts_with("the body was cut off"), "{}", answer.body);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_body_that_never_ends_times_out() {
    let short = Duration::from_millis(100);
    for timeouts in [
        Timeouts { stall: short, ..Timeouts::default() },
        Timeouts { whole: short, ..Timeouts::default() },
    ] {
        let site = Site::with_timeouts(routes(), Access::default(), timeouts);
        let mut client = Client::connect(serve(site).await);
        // Use a single write, because the server may time out and close the connection before a second write.
        client.send(post_head("/length", 10, "") + "abc");
        let answer = client.answer();
        assert_eq!(answer.status, 408);
        assert!(answer.head.contains("connection: close"), "{}", answer.head);
    }
}

#[tokio::test(start_paused = true)]
async fn a_handler_can_lift_the_time_limits_from_a_body() {
    for is_lifted in [false, true] {
        let late = async {
            tokio::time::sleep(Timeouts::default().whole * 2).await;
            Ok::<_, !>("late")
        };
        let request = Request::new(Body::from_stream(futures_util::stream::once(late)));
        let (head, body) = super::body::supervise(request, Timeouts::default()).0.into_parts();
        if is_lifted {
            super::allow_endless_body(&head.extensions);
        }
        assert_eq!(read(body, 10).await.is_ok(), is_lifted);
    }
}

#[tokio::test(start_paused = true)]
async fn a_long_body_may_take_any_time_but_not_stall() {
    for (is_long, pause, is_read) in [(false, 20, false), (true, 20, true), (true, 40, false)] {
        let part = move |_| async move {
            tokio::time::sleep(Duration::from_secs(pause)).await;
            Ok::<_, !>("x")
        };
        let parts = futures_util::StreamExt::then(futures_util::stream::iter(0..100), part);
        let request = Request::new(Body::from_stream(parts));
        let (head, body) = super::body::supervise(request, Timeouts::default()).0.into_parts();
        if is_long {
            super::allow_long_body(&head.extensions);
        }
        assert_eq!(read(body, 100).await.is_ok(), is_read);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_requests_do_not_block_other_requests() {
    let (started, has_started) = mpsc::channel();
    let gate = Arc::new(Barrier::new(3));
    let handler_gate = Arc::clone(&gate);
    let long = move || async move {
        started.send(()).unwrap();
        handler_gate.wait();
        "done"
    };
    let routes = routes().route("/long", get(long)).route("/v2/info", get(|| async { "info" }));
    let address = serve(Site::new(routes, Access::default())).await;
    let mut clients = [Client::connect(address), Client::connect(address)];
    for client in &mut clients {
        client.send("GET /long HTTP/1.1\r\nHost: localhost\r\n\r\n");
        has_started.recv_timeout(WAIT).unwrap();
    }
    // If requests were not handed to the `workers` pool, the two long requests would now be blocking both threads of
    // this runtime.
    let mut other = Client::connect(address);
    let answers = ["/v2/info", "/hello"].map(|path| other.get(path).body);
    gate.wait();
    assert_eq!(answers, ["info", "hello"]);
    assert_eq!(clients.map(|mut client| client.answer().body), ["done", "done"]);
}

/// Sends a request without a socket.
async fn ask(routes: Router, access: Access, fields: &[(&'static str, &str)]) -> Response {
    let mut request = Request::new(Body::empty());
    for (name, value) in fields {
        match *name {
            "method" => *request.method_mut() = value.parse().unwrap(),
            "path" => *request.uri_mut() = value.parse().unwrap(),
            name => {
                request.headers_mut().insert(name, HeaderValue::from_str(value).unwrap());
            }
        }
    }
    Site::new(routes, access).router.oneshot(request).await.unwrap()
}

#[tokio::test]
async fn no_route_bypasses_the_guard() {
    for path in ["/hello", "/length", "/nowhere"] {
        let evil = [("path", path), ("host", "evil.example")];
        let answer = ask(routes(), Access::default(), &evil).await;
        assert_eq!(answer.status(), StatusCode::FORBIDDEN, "{path}");
    }
}

#[tokio::test]
async fn pages_and_data_are_compressed_but_streams_and_files_are_not() {
    let typed = |headers: &[(&'static str, &'static str)]| {
        let headers = headers
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_static(value)));
        let headers: HeaderMap = headers.collect();
        Router::new().route("/", get(|| async move { (headers, "[1, 2, 3]\n".repeat(1_000)) }))
    };
    let json = ("content-type", "application/json");
    for (headers, is_compressed) in [
        (&[json] as &[_], true),
        (&[("content-type", "text/html; charset=utf-8")], true),
        (&[("content-type", "text/event-stream;charset=utf-8")], false),
        (&[json, ("mesos-stream-id", "s")], false),
        (&[json, ("content-disposition", "attachment; filename=a.json")], false),
    ] {
        let answer =
            ask(typed(headers), Access::default(), &[("accept-encoding", "gzip, br")]).await;
        let coding = answer.headers().get("content-encoding").map(HeaderValue::as_bytes);
        assert_eq!(coding, is_compressed.then_some(b"gzip".as_slice()), "{headers:?}");
        let unbuffered = answer.headers().get("x-accel-buffering").is_some();
        let is_stream = headers.iter().any(|(_, value)| value.contains("stream"))
            || headers.iter().any(|(name, _)| *name == "mesos-stream-id");
        assert_eq!(unbuffered, is_stream, "{headers:?}");
        let plain = ask(typed(headers), Access::default(), &[]).await;
        assert!(!plain.headers().contains_key("content-encoding"));
    }
}

#[tokio::test]
async fn cors_headers_follow_the_allowed_origins() {
    let access = |origins: &str| {
        let origins = origins.split(',').filter(|origin| !origin.is_empty());
        let origins = origins.map(|origin| origin.parse().unwrap()).collect();
        Access::new("127.0.0.1".parse().unwrap(), Vec::new(), origins)
    };
    let site = ("origin", "https://dashboard.example");
    let allowed = |answer: &Response| {
        let origin = answer.headers().get("access-control-allow-origin");
        origin.map(|origin| origin.to_str().unwrap().to_owned())
    };
    let read = [("path", "/hello"), site];
    assert_eq!(allowed(&ask(routes(), access(""), &read).await), None);
    assert_eq!(allowed(&ask(routes(), access("*"), &read).await).as_deref(), Some("*"));
    let named = access("https://other.example,https://dashboard.example");
    assert_eq!(allowed(&ask(routes(), named.clone(), &read).await).as_deref(), Some(site.1));
    let preflight = [
        ("method", "OPTIONS"),
        ("path", "/hello"),
        site,
        ("access-control-request-method", "GET"),
        ("access-control-request-headers", "x-requested-with"),
    ];
    let answer = ask(routes(), named, &preflight).await;
    assert_eq!((answer.status(), allowed(&answer).as_deref()), (StatusCode::OK, Some(site.1)));
    let header = |name| answer.headers()[name].to_str().unwrap();
    assert_eq!(header("access-control-allow-methods"), "GET,HEAD,OPTIONS");
    assert_eq!(header("access-control-allow-headers"), "x-requested-with");
    assert_eq!(header("access-control-max-age"), "86400");
}
