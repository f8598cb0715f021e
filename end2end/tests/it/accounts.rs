//! Accounts on a running cluster of three masters.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::cluster::{Cluster, program};
use end2end::curl::{self, Reply, curl};
use end2end::waiting::until;
use serde_json::{Value, json};
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "long enough";

/// Runs `ekiden user` as the user `ann`. The test password is supplied twice on stdin, as the old and the new password.
async fn user(cluster: &Cluster, args: &str) -> Result<()> {
    let input = cluster.data().join("password");
    fs::write(&input, format!("{PASSWORD}\n{PASSWORD}\n"))?;
    let mut command = Command::new(program()?);
    command
        .arg("user")
        .args(args.split(' '))
        .arg(format!("--master={}:5050", cluster.network().address(2)));
    command.envs([("EKIDEN_USER", "ann"), ("EKIDEN_PASSWORD", PASSWORD)]);
    let output = command.stdin(fs::File::open(input)?).output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

async fn curl_as(name: &str, args: &[&str]) -> Result<Reply> {
    let login = format!("{name}:{PASSWORD}");
    let options = ["--user", login.as_str(), "-H", "Content-Type: application/json"];
    curl(&[options.as_slice(), args].concat()).await
}

/// Deploys an app, and reads its output in three ways: through Marathon's console, through the master, and through the
/// agent.
async fn deploy(marathon: &str, id: &str) -> Result<()> {
    let url = format!("{marathon}/v2/apps/{id}?force=true");
    let app = json!({"cmd": "echo hello; sleep 1000", "cpus": 0.01, "mem": 16}).to_string();
    until("the app is accepted", TIMEOUT, async || {
        let reply = curl_as("ann", &["-X", "PUT", &url, "-d", &app]).await?;
        ensure!(reply.status < 300, "{}", reply.body);
        Ok(())
    })
    .await?;
    until("its output can be read", TIMEOUT, async || {
        let app = curl_as("ann", &[&url]).await?.expect(200)?;
        let task = app["app"]["tasks"][0]["id"].as_str().context("no task yet")?;
        let link =
            curl_as("ann", &[&format!("{marathon}/ui/tasks/{task}/download/stdout")]).await?;
        let file = link.headers.get("location").with_context(|| link.body.clone())?;
        let output = curl_as("ann", &[&format!("{marathon}{file}")]).await?;
        ensure!(output.status == 200 && output.body.contains("hello"), "{}", output.body);
        Ok(())
    })
    .await
}

/// Waits until exactly `count` audit entries match `query`, and returns the newest.
async fn audited(master: &str, query: &str, count: usize) -> Result<Value> {
    until(query, TIMEOUT, async || {
        let reply = curl_as("ann", &[&format!("{master}/ekiden/v1/audit?{query}")]).await?;
        let page = reply.expect(200)?;
        ensure!(page["rows"].as_array().map(Vec::len) == Some(count), "{page}");
        ensure!(!reply.body.contains(PASSWORD) && !reply.body.contains("echo hello"), "{page}");
        Ok(page["rows"][0].clone())
    })
    .await
}

/// Creates a group through each of the three masters, so that two of the requests are forwarded to the leader.
async fn audits_the_real_client(cluster: &Cluster) -> Result<()> {
    let client = cluster.network().address(99).to_string();
    for host in 1..=3 {
        let url = format!("http://{}:8080/v2/groups", cluster.network().address(host));
        let group = json!({"id": format!("/through-{host}")}).to_string();
        curl_as("ann", &["--interface", &client, &url, "-d", &group]).await?.expect(201)?;
    }
    audited(&cluster.master(""), &format!("user=ann&client_ip={client}"), 3).await.map(drop)
}

async fn check_audit_trail(master: &str, cookie: &str, proof: &str) -> Result<()> {
    for (query, count) in [("q=/v2/groups", 3), ("q=ADD_USER", 2), ("q=REMOVE_USER&user=ann", 1)] {
        audited(master, query, count).await?;
    }
    for app in ["/before", "/after"] {
        let entry = audited(master, &format!("q={app}&user=ann&outcome=done"), 1).await?;
        ensure!(entry["subjects"] == json!([app]), "{entry}");
    }
    let phone = BrowserProfile { window: (390, 844), ..BrowserProfile::CHINESE_DARK };
    for (name, reader) in [("audit", BrowserProfile::ENGLISH), ("audit-phone", phone)] {
        Browser::run(name, reader, async |browser| {
            browser.go(&format!("{master}/version")).await?;
            browser.script(&format!("document.cookie = '{cookie}; path=/'")).await?;
            browser.go(&format!("{master}/ui/audit?{proof}")).await?;
            browser.text(&hook("table-audit"), |text| text.contains("/before")).await?;
            browser.find("table a[href*='/ui/changes/']").await?;
            browser.keep_screenshot(name).await.map(drop)
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_first_account_enables_authentication_on_a_running_cluster() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
    cluster.set_steady_masters();
    cluster.run().await?;
    let at = |host: u8, rest: &str| format!("http://{}:{rest}", cluster.network().address(host));
    user(&cluster, "add ann --role operator").await?;
    for args in ["add bob --role viewer", "role bob operator", "password ann"] {
        user(&cluster, args).await?;
    }
    let check_all_nodes = async |name: &str, status: u16| {
        let masters = (1..=3).flat_map(|host| [at(host, "5050/flags"), at(host, "8080/v2/apps")]);
        for url in masters.chain([at(11, "5051/state")]) {
            until(&url, TIMEOUT, async || {
                curl::get(&url).await?.expect(401)?;
                curl_as(name, &[&url]).await?.expect(status)
            })
            .await?;
        }
        anyhow::Ok(())
    };
    check_all_nodes("bob", 200).await?;
    deploy(&at(1, "8080"), "before").await?;
    user(&cluster, "remove bob").await?;
    check_all_nodes("bob", 401).await?;
    audits_the_real_client(&cluster).await?;

    let members = curl_as("ann", &[&at(1, "5050/ekiden/v1/members")]).await?.expect(200)?;
    let wire::members::Members { members } = serde_json::from_value(members)?;
    let leader = u8::try_from(members.iter().find(|it| it.leads_mesos).context("no leader")?.id)?;
    let info = json!({"user": "root", "name": "other", "principal": "bob"});
    let subscribe = json!({"type": "SUBSCRIBE", "subscribe": {"framework_info": info}});
    let scheduler = at(leader, "5050/api/v1/scheduler");
    curl::send("POST", &scheduler, &subscribe).await?.expect(401)?;
    let refused = curl_as("ann", &[&scheduler, "-d", &subscribe.to_string()]).await?;
    ensure!(refused.body.contains("does not match principal 'bob'"), "{}", refused.body);

    let survivor = leader % 3 + 1;
    let signed_in =
        curl(&[&at(leader, "8080/ui/do/sign-in"), "-d", "name=ann&password=long+enough"]).await?;
    let (cookie, _) = signed_in.headers["set-cookie"].split_once(';').context("no attributes")?;
    let (_, proof) = signed_in.headers["location"].split_once('?').context("no proof")?;
    audited(&at(leader, "5050"), "q=scheduler&user=ann&outcome=failed", 1).await?;
    for host in 1..=3 {
        audited(&at(host, "5050"), "q=SIGN_IN", 1).await?;
        audited(&at(host, "5050"), "q=REMOVE_USER", 1).await?;
    }
    cluster.control("kill", &format!("master-{leader}")).await?;
    deploy(&at(survivor, "8080"), "after").await?;
    let whoami = at(survivor, "5050/ekiden/v1/whoami");
    curl(&["--cookie", cookie, &whoami]).await?.expect(401)?;
    ensure!(
        curl(&["--cookie", cookie, &format!("{whoami}?{proof}")]).await?.expect(200)?["name"]
            == "ann"
    );
    let token = fs::read_to_string(cluster.data().join("master-1/operator_token"))?;
    ensure!(curl(&["--oauth2-bearer", &token, &whoami]).await?.expect(200)?["kind"] == "cluster");
    Box::pin(check_audit_trail(&at(survivor, "5050"), cookie, proof)).await
}
