//! Tests the browser that the other tests drive.

use anyhow::{Result, ensure};
use end2end::browser::{Browser, BrowserProfile};
use end2end::isolated_machine::IsolatedMachine;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

#[tokio::test]
async fn a_page_without_its_data_and_an_unannounced_503_fail_a_journey() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let origin = format!("http://{}", listener.local_addr()?);
    let browsing = Browser::run("spoiled-page", BrowserProfile::ENGLISH, async |browser| {
        for page in ["late", "empty"] {
            browser.go(&format!("{origin}/{page}")).await?;
            let outcome = format!("{:?}", browser.find_by_reloading("main").await);
            ensure!(outcome.contains("came without its content"), "{page}: {outcome}");
        }
        browser.script("return fetch('/refused').then(it => it.text())").await.map(drop)
    });
    let outcome = tokio::select! {
        outcome = browsing => format!("{outcome:?}"),
        outcome = serve(listener) => return outcome,
    };
    ensure!(outcome.contains("a page got a 404 or a 503"), "{outcome}");
    Ok(())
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

async fn serve(listener: TcpListener) -> Result<()> {
    loop {
        // The browser opens connections in advance, and may never use them.
        tokio::spawn(answer(listener.accept().await?.0));
    }
}

async fn answer(mut stream: TcpStream) -> Result<()> {
    let mut request = vec![0; 4_096];
    let length = stream.read(&mut request).await?;
    let (status, body) = match request[..length].split(|it| *it == b' ').nth(1) {
        Some(b"/late") => (200, "<section data-testid=error-row>No data right now</section>"),
        Some(b"/refused") => (503, "busy"),
        _ => (200, "<html>"),
    };
    let head = "Content-Type: text/html\r\nConnection: close";
    Ok(stream.write_all(format!("HTTP/1.1 {status} \r\n{head}\r\n\r\n{body}").as_bytes()).await?)
}
