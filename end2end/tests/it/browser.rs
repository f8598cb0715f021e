//! Tests the browser that the other tests drive.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use end2end::browser::{Browser, BrowserProfile};
use end2end::isolated_machine::IsolatedMachine;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

const HEAD: &str = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: close\r\n";

#[tokio::test]
async fn a_form_that_ends_on_the_browsers_error_page_is_sent_again() -> Result<()> {
    let broken = "Content-Length: 1\r\nContent-Length: 2\r\n\r\n";
    outlasts(Fault { request: "POST", answer: broken }, BrowserProfile::ENGLISH).await
}

#[tokio::test]
async fn without_scripts_a_page_that_lacks_its_data_is_loaded_again() -> Result<()> {
    let late = "\r\n<section data-testid=error-row>No data right now</section>";
    let profile = BrowserProfile { has_scripts: false, ..BrowserProfile::ENGLISH };
    outlasts(Fault { request: "GET / ", answer: late }, profile).await
}

#[tokio::test]
async fn a_page_whose_download_breaks_off_is_loaded_again() -> Result<()> {
    let half = "Content-Length: 100\r\n\r\n<html>";
    outlasts(Fault { request: "GET / ", answer: half }, BrowserProfile::ENGLISH).await
}

#[tokio::test]
async fn a_request_outlasts_changes_to_the_machines_addresses() -> Result<()> {
    let machine = IsolatedMachine::start(&[]).await?;
    let _visit = machine.visit()?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = format!("https://{}/", listener.local_addr()?);
    // The browser waits for its handshake meanwhile, and is then refused.
    let changes = async {
        let _connection = listener.accept().await?;
        drop(listener);
        machine.run("for n in $(seq 100); do ip address add 192.0.2.$n/32 dev lo; done").await
    };
    Browser::run("changing-network", BrowserProfile::ENGLISH, async |browser| {
        let (loaded, changed) = tokio::join!(browser.load(&address), changes);
        let end = format!("{loaded:?}");
        ensure!(end.contains("ERR_CONNECTION_") || end.contains("ERR_SOCKET_"), "{end}");
        changed
    })
    .await
}

/// What the first request that begins with `request` gets after [`HEAD`].
#[derive(Clone, Copy)]
struct Fault {
    request: &'static str,
    answer: &'static str,
}

/// Opens a form and sends it.
async fn outlasts(fault: Fault, profile: BrowserProfile) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = format!("http://{}/", listener.local_addr()?);
    let browsing = Browser::run("spoiled-page", profile, async |browser| {
        browser.go(&address).await?;
        browser.click("button").await?;
        browser.find("#sent").await.map(drop)
    });
    tokio::select! {
        outcome = browsing => outcome,
        outcome = serve(listener, fault) => outcome,
    }
}

async fn serve(listener: TcpListener, fault: Fault) -> Result<()> {
    let has_struck = Arc::new(AtomicBool::new(false));
    loop {
        // The browser opens connections in advance, and may never use them.
        tokio::spawn(answer(listener.accept().await?.0, fault, Arc::clone(&has_struck)));
    }
}

async fn answer(mut stream: TcpStream, fault: Fault, has_struck: Arc<AtomicBool>) -> Result<()> {
    let mut request = vec![0; 4_096];
    let length = stream.read(&mut request).await?;
    let begins_with = |text: &str| request[..length].starts_with(text.as_bytes());
    let rest = if begins_with(fault.request) && !has_struck.swap(true, Ordering::Relaxed) {
        fault.answer
    } else if begins_with("POST") {
        "\r\n<p id=sent>Sent</p>"
    } else {
        "\r\n<form method=post><button>Send</button></form>"
    };
    Ok(stream.write_all(format!("{HEAD}{rest}").as_bytes()).await?)
}
