//! Who a sender is, and how messages travel over real sockets.

use axum::Router;
use axum::extract::Request;
use host::clock::Clock;
use net::tls::authority::{Authority, Holder, YEAR};
use net::tls::{Caller, Role, Settings};
use proto::mesos::internal::FrameworkErrorMessage;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::samples::{Process, receive};
use super::*;
use crate::{Access, Site, listen};

fn peer(header: &str, value: &str) -> Result<Peer, Rejection> {
    let client = ConnectInfo(SocketAddr::from(([127, 0, 0, 1], 40_000)));
    let request = Request::post("/").header(header, value).extension(client);
    Peer::of(&request.body(()).unwrap().into_parts().0)
}

fn error(text: &str) -> Message {
    Message::of(&FrameworkErrorMessage { message: text.to_owned() })
}

#[tokio::test]
async fn a_driver_is_called_back_at_the_address_that_its_request_came_from() {
    let mut process = Process::listen().await;
    let elsewhere = process.pid().replace("127.0.0.1", "127.0.0.2");
    let named = peer("user-agent", &format!("libprocess/{elsewhere}")).unwrap();
    assert_eq!(named, peer("libprocess-from", &process.pid()).unwrap());
    assert_eq!(named.neighbour(&elsewhere).unwrap(), named);
    Link::tell(&named, "master@127.0.0.1:5050", &[error("a"), error("b")]).await.unwrap();
    for text in ["a", "b"] {
        assert_eq!(process.next::<FrameworkErrorMessage>().await.message, text);
    }
}

#[test]
fn a_name_that_could_change_the_request_line_is_refused() {
    let long = format!("{}@h:1", "x".repeat(MAX_ID + 1));
    for pid in ["", "a", "@h:1", "a@h", "a@h:0", "a@h:65536", "a/b@h:1", "a b@h:1", "..@h:1", &long]
    {
        assert_eq!(peer("libprocess-from", pid).unwrap_err().status(), 400, "{pid}");
    }
    assert!(peer("user-agent", "curl/8").is_err());
}

#[test]
fn only_the_exact_path_of_a_message_counts_as_one() {
    for path in ["/slave(1)/mesos.internal.A", "/slave%281%29/mesos.internal.A"] {
        assert_eq!(name_in(path, AGENT), Some("mesos.internal.A"));
    }
    for path in ["/master/mesos.A/../state", "/master/state", "/mesos.A", "/slave(1)/mesos.A"] {
        assert_eq!(name_in(path, MASTER), None, "{path}");
    }
}

#[tokio::test]
async fn every_message_of_a_sender_that_has_exited_is_handled_in_order() {
    static EXITED: Semaphore = Semaphore::const_new(0);
    let (handled, mut bodies) = mpsc::unbounded_channel();
    let router = Router::new().fallback(async move |body: String| {
        drop(EXITED.acquire().await);
        tokio::task::yield_now().await;
        handled.send(body).unwrap();
        accepted()
    });
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let mut driver = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (tracker, site) = (TaskTracker::new(), Site::new(router, Access::default()));
    tokio::spawn(listen::serve(listener, site, tracker.clone(), CancellationToken::new()));
    for digit in 0..10 {
        let head = "POST /master/mesos.A HTTP/1.1\r\nHost: \r\nLibprocess-From: a@h:1";
        let message =
            format!("{head}\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{digit}\r\n0\r\n\r\n");
        driver.write_all(message.as_bytes()).await.unwrap();
    }
    drop(driver);
    EXITED.add_permits(1);
    let first = bodies.recv().await;
    tracker.close();
    tracker.wait().await;
    let all = std::iter::successors(first, |_| bodies.try_recv().ok());
    assert_eq!(all.collect::<String>(), "0123456789");
}

#[tokio::test]
async fn apaches_library_gets_no_answer_that_it_would_leave_unread() {
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    let site = Site::new(Router::new().fallback(async || accepted()), Access::default());
    tokio::spawn(listen::serve(listener, site, TaskTracker::new(), CancellationToken::new()));
    for (agent, is_answered) in [("libprocess/a@h:1", false), ("Go-http-client/1.1", true)] {
        let mut driver = TcpStream::connect(address).await.unwrap();
        let headers = format!("User-Agent: {agent}\r\nLibprocess-From: a@h:1");
        let message = format!("POST /master/mesos.A HTTP/1.1\r\n{headers}\r\n\r\n");
        driver.write_all(message.as_bytes()).await.unwrap();
        driver.shutdown().await.unwrap();
        assert_eq!(driver.read_u8().await.is_ok(), is_answered, "{agent}");
    }
}

#[tokio::test]
async fn a_driver_that_has_used_tls_is_called_back_with_tls() {
    let folder = tempfile::tempdir().unwrap();
    let authority = Authority::open(folder.path(), Clock.wall()).unwrap();
    let settings = |role| {
        let holder = Holder::parse(role, "127.0.0.1").unwrap();
        Settings::of_folder(role, &authority.issue(&holder, Clock.wall(), YEAR).unwrap())
    };
    net::tls::install(settings(Role::Master)).unwrap();
    let endpoint = net::tls::Endpoint::new(settings(Role::Agent), Clock.wall()).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let pid = format!("driver(1)@{}", listener.local_addr().unwrap());
    let peer = Peer { has_tls: true, ..peer("libprocess-from", &pid).unwrap() };
    let (inbox, mut received) = mpsc::unbounded_channel();
    let driver = async {
        let (stream, caller) = endpoint.answer(listener.accept().await.unwrap().0).await.unwrap();
        receive(stream, inbox).await;
        caller
    };
    let messages = [error("a")];
    let (told, caller) =
        tokio::join!(Link::tell(&peer, "master@127.0.0.1:5050", &messages), driver);
    told.unwrap();
    assert_eq!(caller, Caller::Certified(Some(Role::Master)));
    assert_eq!(received.recv().await, Some(error("a")));
}
