//! An app crashes, and somebody with a phone reads why, chooses who is told, and mutes it.

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::{
    axe,
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    curl::send,
};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

const TIMEOUT: Duration = Duration::from_secs(60);

fn bell(count: u32) -> String {
    format!(".bell:has([data-n='{count}'])")
}

#[tokio::test]
async fn the_bell_leads_to_a_crash_with_its_lines_a_receiver_and_a_mute() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--containerizers=mesos"]).await?;
    let phone = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("alerts", phone, async |browser| {
        axe::install(browser).await?;
        browser.go(&cluster.master("/")).await?;
        browser.find(&bell(0)).await?;
        let app = json!({"id": "/shop/api", "cmd": "echo no such table >&2; exit 3", "cpus": 0.1, "mem": 16, "backoffSeconds": 60});
        send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
        browser.find(&bell(1)).await?;
        browser.follow(".bell").await?;
        browser.click(&hook("open-case")).await?;
        browser.mark().await?;
        browser.text("#case .code[role]", |text| text.contains("no such table")).await?;
        let title = browser.script("return document.title").await?;
        ensure!(title == "(1) 告警 · Ekiden", "the title is {title}");
        browser.find(&hook("nobody-is-told")).await?;
        browser.keep_screenshot("alerts").await?;
        axe::check(browser).await?;

        Box::pin(add_a_receiver(browser)).await?;
        browser.click(&format!("#case {}", hook("open-alert-mute"))).await?;
        browser.find("dialog:modal").await?;
        axe::check(browser).await?;
        browser.click(&hook("dialog-confirm")).await?;
        browser.find(&bell(0)).await?;
        browser.text(&hook("table-alerts"), |text| text.contains("静默至")).await?;
        browser.find(&hook("open-alert-unmute")).await?;
        axe::check(browser).await?;
        browser.ensure_not_reloaded().await
    })
    .await
}

async fn add_a_receiver(browser: &Browser) -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = format!("http://{}/hush", listener.local_addr()?);
    browser.click(&hook("open-receiver-set")).await?;
    browser.type_into("#field-name", "ops").await?;
    browser.type_into("#field-address", &address).await?;
    let test = async {
        browser.click(&hook("send-test")).await?;
        browser.text(&hook("answer"), |text| text.contains("200 OK thanks")).await
    };
    tokio::try_join!(test, answer_one(&listener))?;
    browser.keep_screenshot("alerts-receiver").await?;
    axe::check(browser).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    browser.text(&hook("receiver"), |text| text.contains("ops")).await?;
    let has_address = browser.script("return document.body.outerHTML.includes('hush')").await?;
    ensure!(has_address == false, "the page still has the address");
    Ok(())
}

/// Answers one request whose body is a JSON object.
async fn answer_one(listener: &TcpListener) -> Result<()> {
    let (mut stream, mut request) = (listener.accept().await?.0, Vec::new());
    while !request.ends_with(b"}") {
        ensure!(stream.read_buf(&mut request).await? > 0, "the request breaks off");
    }
    Ok(stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nthanks").await?)
}
