//! Tests that users of each role can sign in over HTTPS, and that a secret entered in the console reaches a task.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook, row};
use end2end::cluster::Cluster;
use end2end::curl::curl;
use end2end::waiting::until;
use serde_json::{Value, json};
use thirtyfour::Key;

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "long enough";
/// Prints the secret environment variable `DB` on one line, with newlines replaced by `+`.
const COMMAND: &str = r#"echo "$DB" | tr '\n' +; echo; exec sleep 600"#;

#[tokio::test]
async fn each_role_signs_in_and_a_secret_reaches_a_task() -> Result<()> {
    let cluster = Cluster::start_with(1, &["--tls"]).await?;
    for mut user in [
        json!({"name": "olga", "role": "operator"}),
        json!({"name": "vera", "role": "viewer"}),
        json!({"name": "dan", "role": "deployer", "groups": ["/shop"]}),
    ] {
        user["password"] = json!(PASSWORD);
        send(&cluster, "POST", "5050/ekiden/v1/users", &user).await?;
    }
    send(&cluster, "POST", "8080/v2/apps", &json!({"id": "/blog", "cmd": "true", "instances": 0}))
        .await?;
    let desktop = BrowserProfile { accepts_any_certificate: true, ..BrowserProfile::ENGLISH };
    Browser::run("sign-in", desktop, async |browser| {
        a_viewer_has_read_only_access(&cluster, browser).await?;
        a_deployer_uses_a_secret(&cluster, browser).await?;
        an_ended_session_keeps_the_form(&cluster, browser).await?;
        let mut errors = browser.console_errors().await?;
        errors.retain(|error| !error.contains("status of 401") && !error.contains("status of 403"));
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await?;
    let phone =
        BrowserProfile { has_scripts: false, window: (390, 844), language: "zh-CN", ..desktop };
    Browser::run("sign-in-unscripted", phone, async |browser| {
        an_operator_needs_no_scripts(&cluster, browser).await
    })
    .await
}

async fn a_viewer_has_read_only_access(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&url(cluster, "8080/ui/apps/blog")).await?;
    sign_in(browser, "vera", "mistaken").await?;
    browser.text(&hook("form-errors"), |text| text.contains("wrong")).await?;
    browser.keep_screenshot("sign-in-wrong").await?;
    ensure!(browser.value("#name").await? == "vera", "the name must stay after a wrong password");
    browser.find("#password:focus").await?;
    browser.press(PASSWORD).await?;
    browser.press(Key::Enter).await?;
    browser.find(&hook("tab-configuration")).await?;
    for button in ["btn-scale", "btn-gear", "btn-kill"] {
        browser.gone(&hook(button), Duration::ZERO).await?;
    }
    browser.go(&url(cluster, "5050/ui/agents")).await?;
    browser.find(&hook("row")).await?;
    browser.gone(&hook("row-menu"), Duration::ZERO).await?;
    browser.go(&url(cluster, "8080/ui/apps")).await?;
    sign_out(browser, "Viewer", "account-viewer").await
}

async fn a_deployer_uses_a_secret(cluster: &Cluster, browser: &Browser) -> Result<()> {
    sign_in(browser, "dan", PASSWORD).await?;
    browser.text(&hook("live-dot"), |text| text == "Live").await?;
    browser.gone(&row("/blog"), Duration::ZERO).await?;
    browser.click(&hook("nav-secrets")).await?;
    browser.click(&hook("btn-new-secret")).await?;
    browser.type_into("#secret-path", "/db").await?;
    browser.type_into("#secret-value", "up\ndown").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text(&hook("form-errors"), |text| text.contains("outside your groups (/shop)")).await?;
    browser.type_into("#secret-path", "/shop/db").await?;
    browser.keep_screenshot("secret-dialog").await?;
    browser.press(Key::Enter).await?;
    browser.find(&row("/shop/db")).await?;

    browser.click(&hook("nav-apps")).await?;
    browser.click(&hook("btn-create-app")).await?;
    ensure!(browser.value("#appId").await? == "/shop/", "the id must start in the user's group");
    for (field, text) in [("#appId", "/shop/web"), ("#cpus", "0.1"), ("#cmd", COMMAND)] {
        browser.paste(field, text).await?;
    }
    browser.click(&hook("add-secrets")).await?;
    browser.type_into(&hook("field-secrets.0.source"), "/shop/db").await?;
    browser.type_into(&hook("field-secrets.0.target"), "DB").await?;
    browser.keep_screenshot("secret-in-form").await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.text(&hook("dialog"), |text| text.contains("a command outside Docker")).await?;
    browser.paste(&hook("field-dockerImage"), "docker.io/busybox").await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    task_prints(cluster, "up+down+").await
}

async fn an_ended_session_keeps_the_form(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.click(&hook("nav-secrets")).await?;
    browser.click(&hook("set-secret")).await?;
    browser.type_into("#secret-value", "new").await?;
    let password = "another password";
    send(cluster, "PUT", "5050/ekiden/v1/users/dan/password", &json!({"password": password}))
        .await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.find(&format!("dialog {}", hook("session-ended"))).await?;
    ensure!(browser.value("#secret-value").await? == "new", "the input was lost");
    browser.keep_screenshot("session-ended").await?;
    browser.click(&hook("dialog-cancel")).await?;
    sign_in(browser, "dan", password).await?;
    browser.text(&hook("cell-users"), |text| text.contains("/shop/web")).await?;
    sign_out(browser, "Deployer · /shop", "secrets-desktop").await
}

async fn an_operator_needs_no_scripts(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&url(cluster, "5050/ui/agents")).await?;
    browser.keep_screenshot("sign-in-phone-chinese").await?;
    sign_in(browser, "olga", PASSWORD).await?;
    browser.find(&hook("account")).await?;
    browser.find_by_reloading(&hook("row-menu")).await?;
    browser.go(&url(cluster, "8080/ui/secrets")).await?;
    sign_in(browser, "olga", PASSWORD).await?;
    browser.find(&hook("account")).await?;
    browser.find_by_reloading(&hook("set-secret")).await?.click().await?;
    browser.type_into("#secret-value", "in\nout").await?;
    browser.click("#secret-restart").await?;
    browser.click(&hook("dialog-confirm")).await?;
    task_prints(cluster, "in+out+").await?;
    sign_out(browser, "运维人员", "secrets-phone-chinese").await?;
    browser.go(&url(cluster, "5050/")).await?;
    browser.find(&hook("sign-in")).await.map(drop)
}

pub(crate) async fn sign_in(browser: &Browser, name: &str, password: &str) -> Result<()> {
    browser.type_into("#name", name).await?;
    browser.press(Key::Tab).await?;
    browser.press(password).await?;
    browser.press(Key::Enter).await
}

async fn sign_out(browser: &Browser, role: &str, picture: &str) -> Result<()> {
    browser.click(&hook("account")).await?;
    browser.text(&hook("account-role"), |text| text == role).await?;
    browser.keep_screenshot(picture).await?;
    browser.click(&hook("sign-out")).await?;
    browser.find(&hook("sign-in")).await.map(drop)
}

async fn task_prints(cluster: &Cluster, wanted: &str) -> Result<()> {
    until("the task prints the secret", TIMEOUT, async || {
        let app: Value =
            serde_json::from_str(&request(cluster, "8080/v2/apps/shop/web", &[]).await?)?;
        let task = app["app"]["tasks"][0]["id"].as_str().context("there is no task")?;
        let output =
            request(cluster, &format!("8080/ui/tasks/{task}/download/stdout"), &["-L"]).await?;
        ensure!(output.contains(wanted), "{output}");
        Ok(())
    })
    .await
}

fn url(cluster: &Cluster, port_and_path: &str) -> String {
    format!("https://{}:{port_and_path}", cluster.network().address(1))
}

async fn send(cluster: &Cluster, method: &str, target: &str, body: &Value) -> Result<String> {
    request(
        cluster,
        target,
        &["-X", method, "-H", "Content-Type: application/json", "-d", &body.to_string()],
    )
    .await
}

/// Sends a request as the operator, and returns the response body.
async fn request(cluster: &Cluster, target: &str, extra_args: &[&str]) -> Result<String> {
    let authority = cluster.data().join("tls/ca.pem").display().to_string();
    let (login, url) = (format!("olga:{PASSWORD}"), url(cluster, target));
    let mut args = vec!["--cacert", authority.as_str(), "--user", login.as_str(), url.as_str()];
    args.extend(extra_args);
    let reply = curl(&args).await?;
    ensure!(reply.status < 400, "{url}: {reply:?}");
    Ok(reply.body)
}
