//! A team sets up its accounts and does its work with nothing but a browser, through a master that does not lead.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::cluster::Cluster;
use end2end::curl::{Reply, curl, get, send};
use end2end::waiting::until;
use serde_json::json;
use thirtyfour::Key;

use crate::sign_in::sign_in;

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "long enough";

#[tokio::test]
async fn accounts_are_managed_and_commands_run_by_keyboard_and_the_trail_tells_it() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.set_steady_masters();
    cluster.run().await?;
    for (id, instances) in [("/shop/nginx", 1), ("/staging/a", 0), ("/staging/b", 0)] {
        let app = json!({"id": id, "cmd": "exec sleep 600", "cpus": 0.1, "mem": 16, "instances": instances});
        send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
    }
    cluster.settled("shop/nginx", 1).await?;
    let app = cluster.app("shop/nginx").await?;
    let task = app["tasks"][0]["id"].as_str().context("the app has no task")?;
    let members = get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?;
    let follower = if members["members"][0]["leads_mesos"] == true { 2 } else { 1 };
    let host = format!("http://{}", cluster.network().address(follower));
    Browser::run("users", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        the_first_user_locks_the_cluster(&host, browser).await.context("the first user")?;
        a_deployer_gets_a_token(&host, browser).await.context("the deployer")?;
        commands_run(browser, task, &cluster.agent_host(1)).await.context("commands")?;
        command(browser, "audit").await?;
        for sentence in [
            "ann added user dan (deployer of /shop)",
            "dan tried to create /shop/script",
            "ann scaled /shop/nginx",
            "ann destroyed /staging (2 apps)",
            &format!("ann deactivated agent {}", cluster.agent_host(1)),
        ] {
            browser.text(&hook("table-audit"), |text| text.contains(sentence)).await?;
        }
        browser.type_into("[name=user]", "dan").await?;
        browser.text(&hook("table-audit"), |text| !text.contains("ann")).await?;
        command(browser, "sign out").await?;
        browser.find(&hook("sign-in")).await?;
        axe::check(browser).await?;
        let mut errors = browser.console_errors().await?;
        errors.retain(|error| !error.contains("status of 401") && !error.contains("status of 422"));
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("users-unscripted", phone, async |browser| {
        own_account_needs_no_scripts(&host, browser).await
    })
    .await
}

async fn the_first_user_locks_the_cluster(host: &str, browser: &Browser) -> Result<()> {
    browser.go(&format!("{host}:5050/")).await?;
    browser.click(&hook("nav-more")).await?;
    browser.click(&hook("nav-users")).await?;
    browser.click(&hook("open-user-add")).await?;
    fill(browser, "user", &format!("ann\t{PASSWORD}\t{PASSWORD}\n")).await?;
    browser.text(&hook("news"), |text| text.contains("requires credentials")).await?;
    ensure!(get(&format!("{host}:8080/v2/apps")).await?.status == 401, "the cluster is open");
    sign_in(browser, "ann", PASSWORD).await?;
    browser.text(&row("ann"), |text| text.contains("Operator")).await.map(drop)
}

async fn a_deployer_gets_a_token(host: &str, browser: &Browser) -> Result<()> {
    command(browser, "add user").await?;
    let down = char::from(Key::Down);
    fill(browser, "user", &format!("dan\t{PASSWORD}\t{PASSWORD}\t{down}\n")).await?;
    browser.text(&hook("form-errors"), |text| text.contains("A deployer needs")).await?;
    fill(browser, "groups", "/shop\n").await?;
    browser.text(&hook("user-role"), |text| text == "Deployer · /shop").await?;
    let token = new_token(browser).await?;
    browser.text(&hook("expiry"), |text| text.starts_with("Expires 2")).await?;
    axe::check(browser).await?;
    create_script(host, &token).await?.expect(403)?;
    browser.click(&hook("open-user-revoke")).await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.gone(&row("ci"), TIMEOUT).await?;
    browser.gone(&hook("new-token"), Duration::ZERO).await?;
    create_script(host, &token).await?.expect(401).map(drop)
}

async fn commands_run(browser: &Browser, task: &str, agent: &str) -> Result<()> {
    command(browser, "scale ngnx 2").await?;
    confirm(browser, "").await?;
    browser.text(&hook("app-instances"), |text| text.contains("2 of 2")).await?;
    command(browser, "edit staging/b").await?;
    ensure!(browser.value("#appId").await? == "/staging/b", "the editor has the previous app");
    browser.find("dialog:modal").await?;
    browser.press(Key::Escape).await?;
    browser.causes(404, "staging").await?;
    command(browser, "destroy staging").await?;
    confirm(browser, "staging").await?;
    command(browser, task).await?;
    until("the task's page is open", TIMEOUT, async || {
        let path = browser.script("return location.pathname").await?;
        ensure!(path == format!("/ui/apps/shop/nginx/-/tasks/{task}"), "{path}");
        Ok(())
    })
    .await?;
    command(browser, &format!("deac {agent}")).await?;
    confirm(browser, "").await
}

async fn own_account_needs_no_scripts(host: &str, browser: &Browser) -> Result<()> {
    browser.go(&format!("{host}:8080/ui/apps")).await?;
    sign_in(browser, "dan", PASSWORD).await?;
    browser.click(&hook("account")).await?;
    browser.click(&hook("own-account")).await?;
    // Only a script can carry the session's proof to the other console.
    sign_in(browser, "dan", PASSWORD).await?;
    let token = new_token(browser).await?;
    browser.click(&hook("way-back")).await?;
    browser.click(&hook("open-user-password")).await?;
    fill(browser, "old_password", &format!("{PASSWORD}\tanother one\tanother one\n")).await?;
    browser.text(&hook("news"), |text| text.contains("密码已修改")).await?;
    sign_in(browser, "dan", "another one").await?;
    browser.find(&row("ci")).await?;
    create_script(host, &token).await?.expect(403).map(drop)
}

/// Types into the palette, and presses Enter without waiting for its answer.
async fn command(browser: &Browser, text: &str) -> Result<()> {
    browser.gone("dialog", TIMEOUT).await?;
    browser.find("html[data-hydrated]").await?;
    browser.with_control('k').await?;
    browser.find(&format!("{}:focus", hook("palette-input"))).await?;
    keys(browser, &format!("{text}\n")).await
}

async fn confirm(browser: &Browser, typed: &str) -> Result<()> {
    browser.find(&format!("{}:modal", hook("dialog"))).await?;
    keys(browser, &format!("{typed}\n")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

/// Types once `field` has been given the focus.
async fn fill(browser: &Browser, field: &str, text: &str) -> Result<()> {
    browser.find(&format!("#field-{field}:focus")).await?;
    keys(browser, text).await
}

async fn keys(browser: &Browser, text: &str) -> Result<()> {
    let [tab, enter] = [Key::Tab, Key::Enter].map(|key| char::from(key).to_string());
    browser.keys(&text.replace('\t', &tab).replace('\n', &enter)).await
}

async fn new_token(browser: &Browser) -> Result<String> {
    browser.click(&hook("open-user-token")).await?;
    // The key 7 chooses "7 days".
    fill(browser, "label", "ci\t7").await?;
    browser.press_in("#field-label", &char::from(Key::Enter).to_string()).await?;
    browser.text(&hook("new-token"), |text| text.starts_with("ekiden_")).await
}

/// Asks for what a deployer may not have. The answer is 403 for a valid token, and 401 for any other.
async fn create_script(host: &str, token: &str) -> Result<Reply> {
    let app = r#"{"id": "/shop/script", "cmd": "true"}"#;
    curl(&[
        "--oauth2-bearer",
        token,
        "-H",
        "Content-Type: application/json",
        "-d",
        app,
        &format!("{host}:8080/v2/apps"),
    ])
    .await
}
