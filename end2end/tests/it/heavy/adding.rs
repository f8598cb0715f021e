//! From an empty cluster to a project with a database and a job, all in the browser and with files from the user's disk.

use anyhow::{Context as _, Result, ensure};
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::engine_hosts::TIMEOUT;
use end2end::waiting::until;
use end2end::workshop::{MASTER, Workshop};
use serde_json::json;

const PROJECT: &str = r#"services:
  web:
    image: busybox
    command: [httpd, -f, -h, /site]
    environment: {WORD: "${WORD:?}"}
    volumes: ["./site:/site:ro"]
    stop_signal: SIGKILL
"#;
/// The `.env` is as Windows saves it. The dump is larger than what the browser reads ahead.
const FILES: &str = r#"mkdir -p shop/site/图 dumps; printf '\357\273\277WORD=tiger\r\n' > shop/.env
    head -c 3M /dev/urandom > shop/site/图/logo; printf 'a\r\n\377' > key; echo 'level = 3' > app.conf
    { yes -- '-- padding' | head -n 500000; echo 'create table t as select 6 * 7 as n;'; } > dumps/shop.sql"#;

#[tokio::test]
async fn a_project_a_database_and_a_job_are_added_without_a_terminal() -> Result<()> {
    let image = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
    let shop = Box::pin(Workshop::start(2, async |engine| engine.copy_image(image).await)).await?;
    shop.desk.write("shop/compose.yaml", PROJECT)?;
    shop.run(FILES).await?;
    let _at_the_desk = shop.desk.machine.visit()?;
    Box::pin(Browser::run("adding", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        a_folder_becomes_a_project(&shop, browser).await.context("the folder")?;
        the_editor_takes_files(&shop, browser).await.context("the editor")?;
        a_database_is_handed_over(&shop, browser, image).await.context("the database")?;
        a_dump_is_uploaded_and_loaded(&shop, browser).await.context("the dump")?;
        a_job_reads_the_database(browser, image).await.context("the job")
    }))
    .await?;
    let phone = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("adding-phone", phone, async |browser| {
        axe::install(browser).await?;
        for (name, page) in [
            ("compose", "apps?modal=new-compose"),
            ("job", "apps?modal=new-job"),
            ("database", "apps?modal=new-database"),
            ("run", "apps/shop/db?modal=run"),
        ] {
            go(browser, page).await?;
            look(browser, &format!("{name}-phone")).await?;
        }
        Ok(())
    })
    .await
}

async fn go(browser: &Browser, page: &str) -> Result<()> {
    browser.go(&format!("http://{MASTER}:8080/ui/{page}")).await
}

async fn look(browser: &Browser, name: &str) -> Result<()> {
    // A forecast is dimmed until it has caught up.
    browser.gone("[aria-busy=true]", TIMEOUT).await?;
    browser.keep_screenshot(&format!("adding-{name}")).await?;
    axe::check(browser).await.with_context(|| name.to_owned())
}

async fn shows(browser: &Browser, name: &str, words: &str) -> Result<()> {
    browser.text(&hook(name), |it| it.contains(words)).await.map(drop)
}

async fn confirm(browser: &Browser, button: &str) -> Result<()> {
    browser.click(&hook(button)).await?;
    browser.gone(&hook("dialog"), TIMEOUT).await
}

/// What a line prints in `/shop/web`, once no deployment runs.
pub(crate) async fn in_web(shop: &Workshop, line: &str) -> Result<String> {
    shop.marathon().idle().await?;
    shop.run(&format!("ekiden exec shop/web -- sh -ec '{line}'")).await
}

async fn a_folder_becomes_a_project(shop: &Workshop, browser: &Browser) -> Result<()> {
    go(browser, "apps").await?;
    look(browser, "empty").await?;
    browser.click(&format!("{} [href$=new-compose]", hook("ways"))).await?;
    browser.attach(&hook("project-folder"), &shop.desk.machine.path("dumps")).await?;
    shows(browser, "file-error", "no compose.yaml").await?;
    browser.attach(&hook("project-folder"), &shop.desk.machine.path("shop")).await?;
    shows(browser, "compose-plan", "/shop/web").await?;
    look(browser, "compose").await?;
    confirm(browser, "btn-submit-app").await?;
    browser.text("h1", |it| it == "web").await?;
    let wanted = shop.run("echo tiger; sha256sum < shop/site/图/logo").await?;
    let found = in_web(shop, "echo $WORD; sha256sum < /site/图/logo").await?;
    ensure!(found == wanted, "{found}");

    // The same folder again is a change of the project, although its compose file is as before.
    shop.run("echo WORD=bear > shop/.env; echo v2 > shop/site/new").await?;
    go(browser, "apps?modal=new-compose").await?;
    browser.attach(&hook("project-folder"), &shop.desk.machine.path("shop")).await?;
    shows(browser, "compose-project", "/shop").await?;
    browser.click(&hook("btn-submit-app")).await?;
    shows(browser, "changes", "WORD changed").await?;
    confirm(browser, "dialog-confirm").await?;
    let found = in_web(shop, "echo $WORD $(cat /site/new)").await?;
    ensure!(found.trim() == "bear v2", "{found}");
    Ok(())
}

async fn the_editor_takes_files(shop: &Workshop, browser: &Browser) -> Result<()> {
    go(browser, "secrets?modal=set-secret").await?;
    browser.type_into("#secret-path", "/shop/key").await?;
    browser.attach(&hook("secret-files"), &shop.desk.machine.path("key")).await?;
    shows(browser, "chosen", "key").await?;
    look(browser, "secret").await?;
    confirm(browser, "dialog-confirm").await?;

    go(browser, "apps/shop/web").await?;
    browser.click(&hook("btn-edit-app")).await?;
    ensure!(browser.value("#cmd").await? == "httpd -f -h /site");
    browser.type_into("#cmd", "sh -c 'echo up > /up; exec httpd -f'").await?;
    browser.click(&hook("paste-env")).await?;
    browser.paste(&hook("dotenv"), "WORD=lion\nDB_PASSWORD=a$b").await?;
    browser.click(&hook("take-env")).await?;
    shows(browser, "file-error", "Line 2").await?;
    drop_file(browser, "dotenv-zone", "WORD=lion\nDB_PASSWORD='a$b'").await?;
    browser.find(&hook("field-env.1.value")).await?;
    look(browser, "variables").await?;
    browser.attach(&hook("config-files"), &shop.desk.machine.path("app.conf")).await?;
    browser.type_into(&hook("field-configFiles.0.path"), "/app.conf").await?;
    browser.click(&hook("add-secrets")).await?;
    browser.type_into(&hook("field-secrets.0.source"), "/shop/key").await?;
    browser.choose(&hook("field-secrets.0.kind"), "file").await?;
    browser.type_into(&hook("field-secrets.0.target"), "/key").await?;
    browser.type_into(&hook("strategy-drain"), "1").await?;
    look(browser, "strategy").await?;
    browser.click(&hook("btn-review")).await?;
    confirm(browser, "btn-submit-app").await?;
    let found =
        in_web(shop, "echo $WORD $DB_PASSWORD $(cat /up /app.conf) $(od -An -tx1 /key)").await?;
    ensure!(found.trim() == "lion a$b up level = 3 61 0d 0a ff", "{found}");
    let strategy = shop.marathon().get("/ekiden/v1/strategies/shop/web").await?;
    ensure!(strategy["drain_seconds"] == 1, "{strategy}");
    Ok(())
}

async fn drop_file(browser: &Browser, zone: &str, text: &str) -> Result<()> {
    let (zone, text) = (json!(hook(zone)), json!(text));
    let script = format!(
        "const dataTransfer = new DataTransfer(); dataTransfer.items.add(new File([{text}], '.env'));
        return document.querySelector({zone}).dispatchEvent(new DragEvent('drop', {{dataTransfer, bubbles: true}}))"
    );
    browser.script(&script).await.map(drop)
}

async fn a_database_is_handed_over(shop: &Workshop, browser: &Browser, image: &str) -> Result<()> {
    let service = async || {
        let mut web = shop.marathon().get("/ekiden/v1/definitions/shop/web").await?;
        web["service"]["lifetime"]["dependsOn"].take();
        anyhow::Ok(web["service"].take())
    };
    let before = service().await?;
    go(browser, "apps").await?;
    look(browser, "buttons").await?;
    browser.click(&hook("new-database")).await?;
    browser.type_into("#database-subject", "/shop/web").await?;
    browser.click(&hook("dialog-confirm")).await?;
    browser.text("#database-subject-note", |it| it.contains("/shop/web exists")).await?;
    browser.type_into("#database-subject", "/shop/db").await?;
    browser.type_into("#database-image", image).await?;
    browser.choose("#database-app", "/shop/web").await?;
    look(browser, "database").await?;
    confirm(browser, "dialog-confirm").await?;
    browser.text("h1", |it| it == "db").await?;
    ensure!(service().await? == before, "{before} has become {}", service().await?);
    let url = in_web(shop, "nc db 5432 < /dev/null; echo $DATABASE_URL").await?;
    let password = url
        .trim()
        .strip_prefix("postgres://postgres:")
        .and_then(|it| it.strip_suffix("@db:5432/postgres"));
    is_kept_safe(shop, "db", password.context(url.clone())?).await
}

/// Checks that a database gets its snapshots, and that no page, answer or log has its password.
pub(crate) async fn is_kept_safe(shop: &Workshop, name: &str, password: &str) -> Result<()> {
    ensure!(password.len() == 32, "{password}");
    until("the first snapshot is on the other agent", TIMEOUT, async || {
        let all = shop.marathon().get(&format!("/ekiden/v1/volumes?app=/shop/{name}")).await?;
        let copies = &all["volumes"][0]["copies"];
        ensure!(
            copies["latest"]["is_manual"] == false && copies["latest"]["hosts"][0].is_string(),
            "{all}"
        );
        Ok(())
    })
    .await?;
    let line = format!(
        "ekiden logs /shop; for page in v2/apps ui/secrets ui/apps/shop/{name}/-/configuration 'ui/apps/shop/web?modal=edit' ekiden/v1/changes
        do curl -fsS --noproxy '*' $EKIDEN_URL/$page; done"
    );
    ensure!(!shop.run(&line).await?.contains(password), "the password is shown");
    for host in shop.agents.iter().map(|it| &it.1.host).chain([&shop.master]) {
        ensure!(!host.run("cat *.log").await?.contains(password), "the password is logged");
    }
    Ok(())
}

async fn a_dump_is_uploaded_and_loaded(shop: &Workshop, browser: &Browser) -> Result<()> {
    browser.click(&hook("upload-volume")).await?;
    shows(browser, "upload-place", "/var/lib/postgresql/data in /shop/db").await?;
    browser.attach(&hook("volume-folder"), &shop.desk.machine.path("dumps")).await?;
    shows(browser, "chosen", "1 file").await?;
    look(browser, "volume").await?;
    confirm(browser, "dialog-confirm").await?;

    go(browser, "apps/shop/db").await?;
    browser.click(&hook("btn-gear")).await?;
    browser.click(&hook("btn-run")).await?;
    let load = "sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -h db -f /var/lib/postgresql/data/dumps/shop.sql'";
    for (line, status) in [("sh -c 'exit 3'", "status 3"), (load, "status 0")] {
        browser.paste("#run-command", line).await?;
        browser.click(&hook("dialog-confirm")).await?;
        shows(browser, "run-status", status).await?;
    }
    shows(browser, "terminal", "SELECT 1").await?;
    look(browser, "run").await?;
    let jobs = shop.marathon().get(wire::jobs::PATH).await?;
    ensure!(jobs["jobs"] == json!([]), "{jobs}");
    confirm(browser, "dialog-cancel").await
}

async fn a_job_reads_the_database(browser: &Browser, image: &str) -> Result<()> {
    // A job that is added to a project starts on its network.
    go(browser, "apps?group=/shop").await?;
    browser.click(&hook("btn-add")).await?;
    browser.click(&hook("add-job")).await?;
    browser.paste("#appId", "/shop/report").await?;
    browser
        .paste("#cmd", r#"echo "${#TOKEN} letters, and $(psql -Atc 'select n from t' $URL)""#)
        .await?;
    browser.paste(&hook("field-schedules.0.cron"), "30 2 * * *").await?;
    shows(browser, "job-outlook", "02:30").await?;
    look(browser, "job").await?;
    browser.paste("#dockerImage", image).await?;
    for (row, (path, variable)) in
        [("/shop/token", "TOKEN"), ("/shop/db-url", "URL")].iter().enumerate()
    {
        browser.click(&hook("add-secrets")).await?;
        browser.type_into(&hook(&format!("field-secrets.{row}.source")), path).await?;
        browser.type_into(&hook(&format!("field-secrets.{row}.target")), variable).await?;
    }
    browser.type_into(&hook("new-secret"), "sesame").await?;
    look(browser, "job-secrets").await?;
    confirm(browser, "btn-submit-app").await?;
    browser.click(&hook("run-job")).await?;
    shows(browser, "log-lines", "6 letters, and 42").await?;
    browser.click(&hook("edit-job")).await?;
    browser.paste(&hook("field-schedules.0.cron"), "45 3 * * *").await?;
    confirm(browser, "btn-submit-app").await?;
    shows(browser, "table-jobs", "03:45").await?;
    look(browser, "job-page").await
}
