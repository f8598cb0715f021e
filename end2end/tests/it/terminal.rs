//! Works in the terminals of a container and of a command, in Chromium and as a script, while the leader dies.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use base64::prelude::*;
use end2end::axe;
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::Cluster;
use end2end::curl::{curl, delete, get, send};
use end2end::terminal::Terminal;
use end2end::waiting::until;
use serde_json::{Value, json};
use thirtyfour::Key;
use wire::members::Members;
use wire::terminal::{MAX_MESSAGE, Reason};

const TIMEOUT: Duration = Duration::from_secs(60);
const ROWS: &str = "document.querySelector('.term .rows')";
const ANN: &str = "ann:long enough";

#[tokio::test]
async fn a_terminal_runs_vi_and_top_takes_chinese_obeys_roles_and_outlasts_the_leader() -> Result<()>
{
    let journey = Journey::begin().await?;
    Box::pin(journey.run_scripts()).await?;
    Browser::run("terminal", BrowserProfile::ENGLISH, async |browser| {
        Box::pin(journey.open_from_the_list(browser)).await?;
        Box::pin(use_colours_vi_and_top(browser)).await?;
        Box::pin(resize_copy_and_paste(browser)).await?;
        Box::pin(end_and_begin_again(browser)).await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Box::pin(journey.outlast_the_leader_but_not_the_tab(browser)).await
    })
    .await?;
    let phone = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    Browser::run("terminal-phone", phone, async |browser| {
        Box::pin(journey.write_chinese(browser)).await
    })
    .await?;
    Box::pin(journey.obey_roles()).await
}

struct Journey {
    cluster: Cluster,
    leader: u8,
    /// Marathon's port on a master that does not lead.
    origin: String,
    container: Value,
    command: Value,
}

impl Journey {
    async fn begin() -> Result<Self> {
        let mut cluster = Cluster::prepare(1, &[])?;
        cluster.set_steady_masters();
        cluster.run().await?;
        let start = async |id, container| {
            let app = json!({"id": id, "cmd": "sleep 100000", "cpus": 0.5, "mem": 64, "container": container});
            send("POST", &cluster.marathon("/v2/apps"), &app).await?.expect(201)?;
            anyhow::Ok(cluster.settled(id, 1).await?["tasks"][0].take())
        };
        let container = start(
            "/shop/web",
            json!({"type": "DOCKER", "docker": {"image": "busybox", "network": "BRIDGE"}}),
        )
        .await?;
        let command = start("/shop/command", Value::Null).await?;
        let Members { members } =
            serde_json::from_value(get(&cluster.master("/ekiden/v1/members")).await?.expect(200)?)?;
        let leader: u8 =
            members.iter().find(|it| it.leads_marathon).context("no leader")?.id.try_into()?;
        let origin = format!("http://{}:8080", cluster.network().address(leader % 3 + 1));
        Ok(Self { cluster, leader, origin, container, command })
    }

    async fn run_scripts(&self) -> Result<()> {
        let open = async |task: &Value, command: &str| {
            Terminal::open(&self.origin, &[], task, command).await
        };
        let numbers: String = (1..=50_000).map(|it| format!("{it}\r\n")).collect();
        for task in [&self.container, &self.command] {
            let (output, end) = open(task, "sh -c 'seq 50000; exit 7'").await?.finish().await?;
            ensure!(
                output == numbers.as_bytes() && end.status == Some(7),
                "{} bytes, {end:?}",
                output.len()
            );
        }
        let (agent, id) = (&self.command["slaveId"], self.command["id"].as_str().context("no id")?);
        for (task, command, reason) in [
            (&self.command, "/no/such", Reason::Invalid),
            (&self.container, "/no/such", Reason::Invalid),
            (&json!({"slaveId": agent, "id": "of-spark"}), "", Reason::Invalid),
            (&json!({"slaveId": agent, "id": format!("{id}0")}), "", Reason::NotRunning),
            (&json!({"slaveId": "S9", "id": id}), "", Reason::NotRunning),
        ] {
            let (_, end) = open(task, command).await?.finish().await?;
            ensure!(end.reason == reason, "{task}: {end:?}");
        }
        let mut counter =
            open(&self.command, "sh -c 'stty raw -echo; echo ready; head -c 1048576 | wc -c'")
                .await?;
        counter.shows("ready").await?;
        for _ in 0..16 {
            counter.write(&"x".repeat(MAX_MESSAGE)).await?;
        }
        counter.shows("1048576").await?;
        self.refuses(&[("origin", "http://other.example")], "403").await
    }

    async fn open_from_the_list(&self, browser: &Browser) -> Result<()> {
        browser.go(&format!("{}/ui/apps/shop/web", self.origin)).await?;
        browser.mark().await?;
        let loads = "return performance.getEntries().filter(it => it.name.includes('assets/terminal')).length";
        ensure!(
            browser.script(loads).await? == 0,
            "the terminal was loaded before anybody asked for it"
        );
        browser.click(&hook("open-terminal")).await?;
        prompt(browser).await?;
        ensure!(browser.script(loads).await? == 2, "the terminal is not a program of its own");
        Ok(())
    }

    async fn outlast_the_leader_but_not_the_tab(&self, browser: &Browser) -> Result<()> {
        browser.causes(503, "/v1/").await?;
        self.cluster.control("kill", &format!("master-{}", self.leader)).await?;
        let processes = async || {
            let (output, end) =
                Terminal::open(&self.origin, &[], &self.container, "ps").await?.finish().await?;
            ensure!(end.status == Some(0), "{end:?}");
            Ok(String::from_utf8(output)?)
        };
        until("the agent has a new leader", TIMEOUT, &processes).await?;
        browser.keys("sleep 4321\n").await?;
        for runs in [true, false] {
            until("`sleep` lasts as long as the tab", TIMEOUT, async || {
                ensure!(processes().await?.contains("sleep 4321") == runs, "it runs: {}", !runs);
                Ok(())
            })
            .await?;
            browser.click(&hook("task-details")).await?;
        }
        browser.find(&hook("task-facts")).await?;
        browser.ensure_not_reloaded().await
    }

    async fn write_chinese(&self, browser: &Browser) -> Result<()> {
        let path =
            format!("shop/command/-/tasks/{}", self.command["id"].as_str().context("no id")?);
        axe::install(browser).await?;
        browser.go(&format!("{}/ui/apps/{path}/terminal", self.origin)).await?;
        prompt(browser).await?;
        browser.keys("echo [").await?;
        browser.compose("nihaoma", "你好吗").await?;
        browser.keys(&format!("{}]; cat\n", Key::Backspace.value())).await?;
        shows(browser, "\n[你好]\n").await?;
        browser.click("[data-key='^D']").await?;
        prompt(browser).await?;
        browser.keep_screenshot("terminal-phone").await?;
        axe::check(browser).await?;

        browser.causes(404, "command").await?;
        delete(&format!("{}/v2/apps/shop/command", self.origin)).await?.expect(200)?;
        browser.text(&hook("terminal-ending"), |text| text == "该实例已结束。").await?;
        shows(browser, "[你好]").await
    }

    async fn obey_roles(&self) -> Result<()> {
        let api = format!("{}/ekiden/v1", self.origin.replace(":8080", ":5050"));
        let add = async |mut user: Value| {
            user["password"] = json!("long enough");
            let reply =
                curl(&["--user", ANN, &format!("{api}/users"), "--json", &user.to_string()])
                    .await?;
            ensure!(reply.status == 201, "{}", reply.body);
            Ok(())
        };
        add(json!({"name": "ann", "role": "operator"})).await?;
        add(json!({"name": "dan", "role": "deployer", "groups": ["/shop"]})).await?;
        add(json!({"name": "eve", "role": "deployer", "groups": ["/blog"]})).await?;
        add(json!({"name": "vic", "role": "viewer"})).await?;
        self.refuses(&[], "401").await?;
        let open = async |name: &str| {
            let login = format!("Basic {}", BASE64_STANDARD.encode(format!("{name}:long enough")));
            Terminal::open(&self.origin, &[("authorization", &login)], &self.container, "").await
        };
        for name in ["eve", "vic"] {
            let (output, end) = open(name).await?.finish().await?;
            ensure!(output.is_empty() && end.reason == Reason::Forbidden, "{name}: {end:?}");
        }
        let (mut ann, mut dan) = (open("ann").await?, open("dan").await?);
        tokio::try_join!(ann.shows("# "), dan.shows("# "))?;
        for query in
            ["user=dan&outcome=done&q=/shop/web", "user=vic&outcome=refused", "q=v1/terminal"]
        {
            until(query, TIMEOUT, async || {
                let rows =
                    curl(&["--user", ANN, &format!("{api}/audit?{query}")]).await?.expect(200)?;
                ensure!(rows["rows"][0].is_object(), "{rows}");
                Ok(())
            })
            .await?;
        }
        curl(&["--user", ANN, "-X", "DELETE", &format!("{api}/users/dan")]).await?;
        let (_, end) = dan.finish().await?;
        ensure!(end.reason == Reason::Revoked, "{end:?}");
        self.cluster.kill_process("agent-1").await?;
        let (_, end) = ann.finish().await?;
        ensure!(end.reason == Reason::AgentLost, "{end:?}");
        Ok(())
    }

    async fn refuses(&self, headers: &[(&str, &str)], status: &str) -> Result<()> {
        let opened = Terminal::open(&self.origin, headers, &self.container, "").await;
        ensure!(opened.as_ref().is_err_and(|it| it.to_string().contains(status)), "{opened:?}");
        Ok(())
    }
}

async fn use_colours_vi_and_top(browser: &Browser) -> Result<()> {
    run(browser, r"printf '\033[31m<b>%s\033[m\n' red", "\n<b>red\n").await?;
    let colour = browser
        .script(&format!("return getComputedStyle({ROWS}.querySelector('span')).color"))
        .await?;
    ensure!(colour == "rgb(242, 100, 90)", "{colour}");

    browser.keys("vi /note; cat /note\n").await?;
    shows(browser, "~\n~\n").await?;
    browser.keys("ione\ntwo").await?;
    // BusyBox's `vi` goes up from the column that it last drew, and does not draw while a key is waiting.
    shows(browser, "one\ntwo\n").await?;
    browser.keys(&format!("{}!{}", Key::Up.value(), Key::Escape.value())).await?;
    shows(browser, "- /note [Modified] 1/2").await?;
    run(browser, ":wq", "cat /note\none!\ntwo\n").await?;

    browser.keys("top\n").await?;
    shows(browser, "sleep 100000").await?;
    browser.keep_screenshot("terminal-top").await?;
    browser.keys("q").await?;
    prompt(browser).await?;

    browser.keys("yes\n").await?;
    shows(browser, &"y\n".repeat(5_000)).await?;
    browser.with_control('c').await?;
    prompt(browser).await
}

async fn resize_copy_and_paste(browser: &Browser) -> Result<()> {
    browser.keys(r#"printf '\033c'; s=$(stty size); echo $((1+1))nd; while [ "$s" = "$(stty size)" ]; do sleep 0.1; done; "#).await?;
    browser.keys("printf \"%0$(stty size | cut -d' ' -f2)dX\\n\" 0\n").await?;
    shows(browser, "2nd").await?;
    browser.click(&hook("terminal-expand")).await?;
    shows(browser, "0X\n").await?;
    prompt(browser).await?;
    // The zeros fill the second row exactly if the program and the screen agree on the width.
    let select = format!(
        "const [, zeros, rest] = {ROWS}.firstChild.children; getSelection().setBaseAndExtent(zeros, 0, rest.firstChild, 1);
        return [zeros.textContent.length, rest.textContent]"
    );
    let (width, rest): (usize, String) = serde_json::from_value(browser.script(&select).await?)?;
    ensure!(rest == "X\n", "{width} columns, and then {rest:?}");
    browser.with_control('c').await?;
    browser.keys("printf ").await?;
    browser.with_control('v').await?;
    run(browser, " | wc -c", &format!("\n{}\n", width + 1)).await?;
    browser.click(&hook("terminal-expand")).await
}

async fn end_and_begin_again(browser: &Browser) -> Result<()> {
    browser.keys("exit 3\n").await?;
    browser
        .text(&hook("terminal-ending"), |text| text == "The program ended with status 3.")
        .await?;
    browser.click(&hook("terminal-toggle")).await?;
    prompt(browser).await?;
    shows(browser, "exit 3").await?;
    browser.with_control(']').await?;
    browser.keys("\t").await?;
    ensure!(browser.focused().await? == "A", "Tab does not get past the terminal");
    browser.click(&hook("terminal-change")).await?;
    browser.type_into("#terminal-command", "env 'PS1=mine # ' sh").await?;
    browser.keys("\n").await?;
    shows(browser, "\nmine #").await
}

/// Types a line, and waits for its output and the next prompt.
pub(crate) async fn run(browser: &Browser, line: &str, output: &str) -> Result<()> {
    browser.keys(&format!("{line}\n")).await?;
    shows(browser, output).await?;
    prompt(browser).await
}

pub(crate) async fn prompt(browser: &Browser) -> Result<()> {
    screen(browser, "a prompt", |text| text.trim_end().ends_with(['#', '$'])).await
}

async fn shows(browser: &Browser, wanted: &str) -> Result<()> {
    screen(browser, wanted, |text| text.contains(wanted)).await
}

async fn screen(browser: &Browser, what: &str, is_wanted: impl Fn(&str) -> bool) -> Result<()> {
    until(&format!("the terminal shows {what:.60}"), TIMEOUT, async || {
        let text = browser.script(&format!("return {ROWS}?.textContent.slice(-12000)")).await?;
        ensure!(text.as_str().is_some_and(&is_wanted), "it shows {text}");
        Ok(())
    })
    .await
}
