//! Jobs: from the clients of Metronome and Chronos, as a migration, in the browser, and through the loss of the master.

mod dialects;
mod scripts;

use std::time::Duration;

use anyhow::{Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::Cluster;
use end2end::curl::get;
use end2end::waiting::until;
use end2end::{axe, clients, fixture};

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const TIMEOUT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn jobs_run_on_demand_for_deployments_and_on_schedule() -> Result<()> {
    let cluster = Cluster::start(1).await?;
    let shell = Shell::new(&cluster)?;
    let (python, script) = (clients::python_with("jobs").await?, clients::file("jobs_clients.py")?);
    succeeds(&shell, &format!("'{}' '{}' $HOST:8080", python.display(), script.display())).await?;
    let lines = clients::file("jobs_cron.py")?;
    succeeds(&shell, &format!("'{}' '{}' $HOST:8080", python.display(), lines.display())).await?;
    dialects::files_fare_alike_all_three_ways(&shell).await?;
    migrate(&shell).await?;
    Browser::run("jobs", BrowserProfile::ENGLISH, async |browser| {
        axe::install(browser).await?;
        find_the_failure(&cluster, browser).await?;
        create_and_run(browser).await
    })
    .await?;
    lose_the_master(&cluster, &shell).await?;
    says(&shell, "ekiden job stop slow; ekiden job list slow", "stopped").await?;
    says(&shell, "ekiden job remove --yes slow; ! ekiden job run slow", "there is no job '/slow'")
        .await?;
    until("all is in the audit log", TIMEOUT, async || {
        let log = get(&cluster.master("/ekiden/v1/audit")).await?.body;
        ensure!(
            ["CREATE", "UPDATE", "RUN", "STOP", "DELETE"]
                .iter()
                .all(|it| log.contains(&format!("{it}_JOB"))),
            "{log}"
        );
        Ok(())
    })
    .await
}

async fn says(shell: &Shell, line: &str, words: &str) -> Result<()> {
    let printed = succeeds(shell, line).await?;
    ensure!(printed.contains(words), "{line}\n{printed}");
    Ok(())
}

async fn migrate(shell: &Shell) -> Result<()> {
    succeeds(
        shell,
        &format!(
            "cp '{}' .; printf tiger | ekiden secret set /shop/db",
            fixture("jobs/shop.yaml").display()
        ),
    )
    .await?;
    for (line, words) in [
        (
            "ekiden deploy shop.yaml; ekiden job logs shop/migrate",
            "to one, with a password of 5 letters",
        ),
        ("ekiden job get shop/migrate | ekiden deploy -", "/shop/migrate is unchanged"),
        ("ekiden job run shop/migrate", "run #2 of /shop/migrate succeeded"),
        (
            "! sed s/migrate]/migrat]/ shop.yaml | ekiden deploy --dry-run -",
            "depends on /shop/migrat,",
        ),
        (
            "sed -i s/one/broken/ shop.yaml; ekiden deploy -d shop.yaml; ! ekiden deploy --force shop.yaml",
            "did not succeed in run",
        ),
        ("ekiden app get shop/web", r#""SCHEMA": "one""#),
    ] {
        says(shell, line, words).await?;
    }
    Ok(())
}

async fn find_the_failure(cluster: &Cluster, browser: &Browser) -> Result<()> {
    browser.go(&cluster.marathon("/ui/apps")).await?;
    browser
        .text(&hook("attention"), |text| text.contains("/shop/migrate exits with status 3"))
        .await?;
    browser.click("[data-testid=attention] a[href='/ui/jobs/shop/migrate']").await?;
    browser.text(&hook("log-lines"), |text| text.contains("to broken")).await?;
    browser.text(&hook("table-jobs"), |text| text.contains("With deployments")).await?;
    browser.keep_screenshot("jobs").await?;
    axe::check(browser).await
}

async fn create_and_run(browser: &Browser) -> Result<()> {
    browser.set_time_zone("Asia/Shanghai").await?;
    browser.click(&hook("nav-jobs")).await?;
    browser.click(&hook("btn-new-job")).await?;
    let (cron, timezone) = (hook("field-schedules.0.cron"), hook("field-schedules.0.timezone"));
    for (field, text) in
        [("#appId", "slow"), ("#cmd", "echo '<b>'; exec sleep 600"), (&cron, "0 25 29 2 *")]
    {
        browser.type_into(field, text).await?;
    }
    browser.click(&hook("btn-submit-app")).await?;
    browser.attribute(&cron, "aria-invalid", "true", TIMEOUT).await?;
    axe::check(browser).await?;
    browser.type_into(&cron, "* 9 * * *").await?;
    browser.click(&hook("use-zone")).await?;
    browser.text(&hook("job-outlook"), |text| text.contains("(Asia/Shanghai)")).await?;
    browser.type_into(&timezone, "Etc/GMT+8").await?;
    let has_both = |text: &str| text.contains("60 times") && text.contains("means UTC-8");
    browser.text(&hook("job-outlook"), has_both).await?;
    browser.type_into(&cron, "0 2 29 2 *").await?;
    let is_told = |text: &str| {
        text.contains("at 02:00, in February")
            && text.replace('\u{a0}', " ").matches("29 02:00").count() == 3
    };
    browser.text(&hook("job-outlook"), is_told).await?;
    browser.click(&hook("btn-submit-app")).await?;
    browser.text(&hook("job"), |text| text.contains("Pause")).await?;
    browser.click(&hook("run-job")).await?;
    browser.text(&hook("log-lines"), |text| text.contains("<b>")).await.map(drop)
}

async fn lose_the_master(cluster: &Cluster, shell: &Shell) -> Result<()> {
    let job = "{id: tick, schedules: [{at: $(date -u -d 1second +%FT%TZ), every: 1s, times: 5}], overlap: allow, task: {cpus: 0.1, cmd: printenv EKIDEN_RUN_ID >> $HOME/ticks}}";
    succeeds(
        shell,
        &format!(r#"echo "{job}" | ekiden deploy -; until test -s ticks; do sleep 0.05; done"#),
    )
    .await?;
    cluster.kill_process("master-1").await?;
    cluster.control("start", "master-1").await?;
    until("all runs have ended", TIMEOUT, async || {
        says(shell, "ekiden job list tick | grep -c succeeded", "5").await
    })
    .await?;
    says(shell, "echo $(wc -l < ticks) runs, $(sort -u ticks | wc -l) ids", "5 runs, 5 ids")
        .await?;
    says(shell, "ekiden job list slow", "running").await
}
