//! Tests the browser that the other tests drive.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Result;
use end2end::browser::{Browser, BrowserProfile};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

const HEAD: &str = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nConnection: close\r\n";

#[tokio::test]
async fn a_form_that_ends_on_the_browsers_error_page_is_sent_again() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = format!("http://{}/", listener.local_addr()?);
    let browsing = Browser::run("error-page", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&address).await?;
        browser.click("button").await?;
        browser.find("#sent").await.map(drop)
    });
    tokio::select! {
        outcome = browsing => outcome,
        outcome = spoil_the_first_post(listener) => outcome,
    }
}

async fn spoil_the_first_post(listener: TcpListener) -> Result<()> {
    let has_posted = Arc::new(AtomicBool::new(false));
    loop {
        // The browser opens connections in advance, and may never use them.
        tokio::spawn(answer(listener.accept().await?.0, Arc::clone(&has_posted)));
    }
}

async fn answer(mut stream: TcpStream, has_posted: Arc<AtomicBool>) -> Result<()> {
    let mut request = vec![0; 4_096];
    let length = stream.read(&mut request).await?;
    let rest = if !request[..length].starts_with(b"POST") {
        "\r\n<form method=post><button>Send</button></form>"
    } else if has_posted.swap(true, Ordering::Relaxed) {
        "\r\n<p id=sent>Sent</p>"
    } else {
        "Content-Length: 1\r\nContent-Length: 2\r\n\r\n"
    };
    Ok(stream.write_all(format!("{HEAD}{rest}").as_bytes()).await?)
}
