//! Creates and changes apps in the browser as the guide does: in the form and in JSON mode.

use std::{collections::BTreeSet, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    cluster::Cluster,
    fixture,
    waiting::until,
};
use serde_json::{Value, json};
use thirtyfour::Key;

use crate::console_frame::wait_for_focus;

/// How long an app may take to start, including the creation of its container.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The app definition exactly as printed in the guide, including a comment that makes it invalid JSON.
const NGINX: &str = r#"{
  "id": "nginx", # the name of the application
  "cpus": 0.2,
  "mem": 32.0,
  "instances": 1,
  "constraints": [["hostname", "UNIQUE", ""]],
  "container": {
    "type": "DOCKER",
    "docker": {
      "image": "docker.io/nginx",
      "network": "BRIDGE",
      "portMappings": [
        {"containerPort": 80, "hostPort": 0, "servicePort": 0, "protocol": "tcp"}
      ]
    }
  }
}"#;

#[tokio::test]
async fn apps_are_created_and_edited_in_the_browser() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    Browser::run("editing", BrowserProfile::ENGLISH, async |browser| {
        every_field_accepts_typing(&cluster, browser).await?;
        a_secret_variable_is_read_only(&cluster, browser).await?;
        going_back_asks_before_discarding_input(&cluster, browser).await?;
        create_tomcat_in_the_form(&cluster, browser).await?;
        create_nginx_from_the_guides_json(&cluster, browser).await?;
        give_nginx_more_memory_and_a_variable(&cluster, browser).await?;
        roll_nginx_back_to_its_first_version(&cluster, browser).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}

async fn open_the_form(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps")).await?;
    browser.click(&hook("btn-create-app")).await?;
    browser.find(&hook("field-appId")).await?;
    wait_for_focus(browser, "field-appId").await
}

/// Types into every text field of the form, after adding one row to each list. Covers both network modes that have
/// ports.
async fn every_field_accepts_typing(cluster: &Cluster, browser: &Browser) -> Result<()> {
    open_the_form(cluster, browser).await?;
    // Most of the form is the same in both modes.
    let mut seen = BTreeSet::new();
    for network in ["bridge", "host"] {
        browser.choose(&hook("field-dockerNetwork"), network).await?;
        let buttons = hooks(browser, "dialog [id^=add-]").await?;
        ensure!(buttons.len() == 12, "the lists are {buttons:?}");
        for button in buttons.into_iter().filter(|button| seen.insert(button.clone())) {
            browser.click(&hook(&button)).await?;
        }
        let fields = hooks(
            browser,
            "dialog [data-testid^=field-]:is(input, textarea):not([type=checkbox], [readonly])",
        )
        .await?;
        ensure!(fields.len() > 30, "only {fields:?} were found");
        for field in fields.into_iter().filter(|field| seen.insert(field.clone())) {
            browser.type_into(&hook(&field), "8080").await?;
        }
    }
    browser.choose(&hook("field-dockerNetwork"), "bridge").await?;
    let port = browser.value(&hook("field-dockerPortMappings.0.containerPort")).await?;
    ensure!(
        port == "8080",
        "after switching to the host network and back, the container port is `{port}`"
    );
    // Some fields appear only for health checks that the agent runs.
    browser.choose(&hook("field-healthChecks.0.protocol"), "COMMAND").await?;
    for field in ["command", "delaySeconds"] {
        browser.type_into(&hook(&format!("field-healthChecks.0.{field}")), "8080").await?;
    }
    // Type an invalid value, then click a button. The click takes the focus away from the invalid field, so an error
    // message appears below that field. The message must not move the button before the click completes.
    browser.type_into(&hook("field-healthChecks.0.timeoutSeconds"), "x").await?;
    browser.click_slowly(&hook("add-containerVolumes")).await?;
    browser.find(&hook("field-containerVolumes.1.containerPath")).await?;
    browser
        .attribute(&hook("field-healthChecks.0.timeoutSeconds"), "aria-invalid", "true", TIMEOUT)
        .await
}

/// A variable that refers to a secret is shown, but cannot be overwritten with plain text.
async fn a_secret_variable_is_read_only(cluster: &Cluster, browser: &Browser) -> Result<()> {
    open_the_form(cluster, browser).await?;
    browser.click(&hook("json-toggle")).await?;
    let definition = r#"{"id": "shop", "env": {"PASSWORD": {"secret": "db"}}}"#;
    browser.paste(&hook("json-editor"), definition).await?;
    browser.click(&hook("json-toggle")).await?;
    browser.attribute(&hook("field-env.0.value"), "readonly", "true", TIMEOUT).await?;
    browser.click(&hook("add-env")).await?;
    browser.type_into(&hook("field-env.1.key"), "STAGE").await?;
    browser.type_into(&hook("field-env.1.value"), "test").await?;
    browser.click(&hook("json-toggle")).await?;
    let text = browser.value(&hook("json-editor")).await?;
    let env = serde_json::from_str::<Value>(&text)?["env"].take();
    let expected = json!({"PASSWORD": {"secret": "db"}, "STAGE": "test"});
    ensure!(env == expected, "the variables are {env}");
    Ok(())
}

async fn hooks(browser: &Browser, css: &str) -> Result<Vec<String>> {
    let script =
        format!("return [...document.querySelectorAll('{css}')].map(it => it.dataset.testid);");
    Ok(serde_json::from_value(browser.script(&script).await?)?)
}

async fn going_back_asks_before_discarding_input(
    cluster: &Cluster,
    browser: &Browser,
) -> Result<()> {
    open_the_form(cluster, browser).await?;
    browser.type_into(&hook("field-appId"), "half").await?;
    browser.back().await?;
    browser.click(&hook("dialog-keep")).await?;
    browser.gone(&hook("dialog-keep"), TIMEOUT).await?;
    let kept = browser.value(&hook("field-appId")).await?;
    ensure!(kept == "half", "the form contains `{kept}`");
    // Like the Back button, Esc asks for confirmation before it closes the dialog. Pressing Esc again returns to the
    // form.
    wait_for_focus(browser, "field-appId").await?;
    browser.press(Key::Escape).await?;
    wait_for_focus(browser, "dialog-keep").await?;
    browser.press(Key::Escape).await?;
    browser.gone(&hook("dialog-keep"), TIMEOUT).await?;
    browser.back().await?;
    browser.click(&hook("dialog-discard")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    until("the URL has no dialog parameter", TIMEOUT, async || {
        let address = browser.script("return location.search;").await?;
        ensure!(address == "", "it is still `{address}`");
        Ok(())
    })
    .await
}

async fn wait_until_running(browser: &Browser, app: &str) -> Result<()> {
    browser.text("h1", |name| app.strip_prefix('/') == Some(name)).await?;
    browser.attribute(&hook("app-status"), "data-status", "running", TIMEOUT).await
}

async fn create_tomcat_in_the_form(cluster: &Cluster, browser: &Browser) -> Result<()> {
    open_the_form(cluster, browser).await?;
    browser.type_into(&hook("field-appId"), "Tomcat").await?;
    browser.type_into(&hook("field-cpus"), "0").await?;
    browser.text("#appId-note", |text| text.contains("lowercase letters")).await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.text(&hook("form-errors"), |text| text.contains("0.001 or more")).await?;
    browser.type_into(&hook("field-appId"), "tomcat").await?;
    browser.type_into(&hook("field-cpus"), "0.5").await?;
    browser.gone(&hook("form-errors"), TIMEOUT).await?;
    browser.type_into(&hook("field-dockerImage"), "docker.io/tomcat").await?;
    browser.choose(&hook("field-dockerNetwork"), "bridge").await?;
    browser.click(&hook("add-dockerPortMappings")).await?;
    browser.type_into(&hook("field-dockerPortMappings.0.containerPort"), "8080").await?;
    browser.press(Key::Control + Key::Enter).await?;
    wait_until_running(browser, "/tomcat").await?;
    let app = cluster.settled("tomcat", 1).await?;
    let mapping = &app["container"]["portMappings"][0];
    ensure!(mapping["containerPort"] == 8080, "the port is {mapping}");
    ensure!(app["cpus"] == 0.5, "{}", app["cpus"]);
    Ok(())
}

async fn create_nginx_from_the_guides_json(cluster: &Cluster, browser: &Browser) -> Result<()> {
    open_the_form(cluster, browser).await?;
    browser.click(&hook("json-toggle")).await?;
    browser.paste(&hook("json-editor"), NGINX).await?;
    browser.text(&hook("form-errors"), |text| text.contains("comments")).await?;
    browser.click(&hook("btn-cure")).await?;
    browser.gone(&hook("form-errors"), TIMEOUT).await?;
    browser.press(Key::Control + Key::Enter).await?;
    wait_until_running(browser, "/nginx").await
}

async fn task(cluster: &Cluster, app: &str) -> Result<Value> {
    Ok(cluster.settled(app, 1).await?["tasks"][0]["id"].clone())
}

async fn give_nginx_more_memory_and_a_variable(cluster: &Cluster, browser: &Browser) -> Result<()> {
    let before = task(cluster, "nginx").await?;
    browser.go(&cluster.marathon("/ui/apps/nginx")).await?;
    browser.click(&hook("tab-configuration")).await?;
    browser.mark().await?;
    browser.click(&hook("btn-edit")).await?;
    browser.type_into(&hook("field-mem"), "48").await?;
    browser.click(&hook("add-env")).await?;
    browser.type_into(&hook("field-env.0.key"), "STAGE").await?;
    browser.type_into(&hook("field-env.0.value"), "test").await?;
    browser.click(&hook("btn-review")).await?;
    browser.click(&hook("btn-back")).await?;
    wait_for_focus(browser, "field-cpus").await?;
    browser.click(&hook("btn-review")).await?;
    browser.text(&hook("changes"), |text| text.contains("memory 32 → 48 MiB")).await?;
    browser.text(&hook("effect"), |text| text.contains("1 instance restarts.")).await?;
    browser.text(&hook("ended"), |text| text.contains("nginx.")).await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    browser.ensure_not_reloaded().await?;
    let app = wait_for_memory(cluster, 48.0).await?;
    ensure!(app["env"]["STAGE"] == "test", "{}", app["env"]);
    ensure!(app["constraints"][0][1] == "UNIQUE", "an unrelated setting has changed: {app}");
    ensure!(task(cluster, "nginx").await? != before, "the instance was not replaced");
    Ok(())
}

async fn wait_for_memory(cluster: &Cluster, mem: f64) -> Result<Value> {
    until("the app is updated", TIMEOUT, async || {
        let app = cluster.settled("nginx", 1).await?;
        ensure!(app["mem"] == mem, "its memory is {} MiB", app["mem"]);
        Ok(app)
    })
    .await
}

async fn roll_nginx_back_to_its_first_version(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps/nginx/-/configuration")).await?;
    browser.click(&hook("older-versions")).await?;
    browser.click(&hook("btn-apply-version")).await?;
    browser.text(&hook("diff"), |text| text.contains("\"mem\": 32")).await?;
    browser.text(&format!("dialog {}", hook("effect")), |text| text.contains("restarts")).await?;
    browser.text(&format!("dialog {}", hook("ended")), |text| text.contains("nginx.")).await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await?;
    let app = wait_for_memory(cluster, 32.0).await?;
    let env = app.get("env").and_then(Value::as_object);
    ensure!(env.is_none_or(serde_json::Map::is_empty), "the variable is still there: {env:?}");
    Ok(())
}

/// Checks that changing the number of instances in the form restarts no task. The browser uses a phone-sized window,
/// Chinese and the dark theme.
#[tokio::test]
async fn a_change_is_reviewed_in_chinese_on_a_narrow_screen() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    cluster.post(&fixture("guide/basic-0.json")).await?.expect(201)?;
    let before = task(&cluster, "basic-0").await?;
    let reader = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("editing-narrow", reader, async |browser| {
        browser.go(&cluster.marathon("/ui/apps/basic-0/-/configuration?modal=edit")).await?;
        browser.type_into(&hook("field-instances"), "2").await?;
        the_dialog_fits_a_phone(browser).await?;
        browser.click(&hook("btn-review")).await?;
        browser.text(&hook("effect"), |text| text.contains("1 个实例将启动")).await?;
        the_dialog_fits_a_phone(browser).await?;
        browser.click(&hook("btn-submit-app")).await?;
        browser.gone(&hook("dialog"), TIMEOUT).await
    })
    .await?;
    let app = cluster.settled("basic-0", 2).await?;
    let tasks = app["tasks"].as_array().context("no tasks")?;
    ensure!(tasks.iter().any(|task| task["id"] == before), "{before} was restarted: {tasks:?}");
    Ok(())
}

async fn the_dialog_fits_a_phone(browser: &Browser) -> Result<()> {
    let script = "
        const dialog = document.querySelector('dialog');
        const buttons = [...dialog.querySelectorAll('footer .btn')].filter(it => it.offsetWidth);
        return {
            beyond: dialog.scrollWidth - dialog.clientWidth,
            head: dialog.querySelector('header').offsetHeight,
            rows: new Set(buttons.map(it => it.offsetTop)).size,
        };";
    let found = browser.script(script).await?;
    ensure!(found["beyond"] == 0, "the dialog's content is too wide: {found}");
    ensure!(found["head"].as_i64().context("no head")? < 64, "the title wraps: {found}");
    ensure!(found["rows"] == 1, "the buttons wrap: {found}");
    Ok(())
}
