//! On machines from `init` and `join` with no further setting, nobody gets more than the manual says.
//!
//! The ports come from the kernel and the routes from the API's description, so a later feature is covered by itself.

mod callers;

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{EngineHost, IMAGE, TIMEOUT};
use end2end::hosts::{Host, Switch, join_line};
use end2end::waiting::until;
use serde_json::{Value, json};

use self::callers::{Caller, Request};
use super::encryption::capture;

/// In variables, files and the output of a job.
const VALUE: &str = "the-private-value";
/// What the database answers.
const ROWS: &str = "the-private-rows";
/// What visitors get from a container on Docker's bridge, and from a command.
const PAGE: &str = "the-visitors-page";
const MASTER: &str = "https://192.0.2.11";

#[tokio::test]
async fn strangers_other_users_viewers_other_teams_and_cables_get_only_what_the_manual_says()
-> Result<()> {
    let switch = Switch::start().await?;
    let (mut first, mut second) =
        tokio::try_join!(EngineHost::start(&switch, 11), EngineHost::start(&switch, 12))?;
    for EngineHost { host, engine } in [&first, &second] {
        host.write("etc/mesos-slave/docker_socket", &engine.socket().display().to_string())?;
    }
    first.host.set_steady()?;
    let founding = first.host.set_up("ekiden init --lb").await?;
    eventually(&first.host, "ekiden user list").await?;
    second.host.set_up(join_line(&founding, false)?).await?;
    Box::pin(deploy(&first.host)).await?;
    Box::pin(cables_carry_no_plain_text(&first, &second)).await.context("before the restore")?;

    let (master, desk) = (&first.host, switch.host(9).await?);
    let viewer = Caller::signed_in(&desk, master, "viewer").await?;
    let outsiders = [
        Caller::stranger(&desk),
        Caller::other_user(master),
        Caller::container(&first, "blog_web").await?,
    ];
    let operator = Caller::signed_in(&desk, master, "operator").await?;
    let (routes, ports) = (routes(&operator).await?, ports([master, &second.host]).await?);
    let mut faults = Vec::new();
    for caller in outsiders.iter().chain([&viewer]) {
        for (request, answer) in caller.send(&[&routes[..], &ports].concat()).await? {
            let is_served = answer.status / 100 == 2 && !request.is_for(caller);
            if is_served || [VALUE, ROWS].iter().any(|it| answer.text.contains(it)) {
                faults.push(format!("{caller} gets {request}: {answer}"));
            }
        }
    }
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Box::pin(values_depend_on_the_reader(&operator, &viewer)).await?;
    let tasks = operator.json(&format!("{MASTER}:8080/v2/apps/shop/db/tasks")).await?;
    let db =
        tasks["tasks"][0]["ipAddresses"][0]["ipAddress"].as_str().context("it has no address")?;
    let read = format!("timeout 5 wget -qO- {db} || echo closed");
    first.sees("shop/client", &read, ROWS).await?;
    first.sees("blog/web", &read, "closed").await?;

    Box::pin(a_restore_takes_nothing_back(&switch, &founding, &mut first, &second)).await
}

async fn a_restore_takes_nothing_back(
    switch: &Switch,
    founding: &str,
    first: &mut EngineHost,
    second: &EngineHost,
) -> Result<()> {
    let mut third = switch.host(13).await?;
    third.set_up(join_line(founding, false)?).await?;
    eventually(&first.host, "ekiden agents list | grep -F 192.0.2.13").await?;
    let token = first.host.json("ekiden token create").await?;
    let (id, listed) = (
        token["id"].as_str().context("the token has no id")?,
        "ekiden machine list; ekiden token list",
    );
    ensure!(first.host.run(listed).await?.contains(id));
    first.host.run("ekiden backup full").await?;
    first
        .host
        .run(&format!("ekiden machine remove 192.0.2.13 --force; ekiden token revoke {id}"))
        .await?;
    // An agent that has stored the later revocation has heard of both.
    eventually(&second.host, &format!("grep -rlF {id} var/lib/ekiden/agent")).await?;
    first.host.stop("master").await?;
    first.host.run("find var/lib/ekiden/master -mindepth 1 ! -name cluster_secret -delete; ekiden restore full").await?;
    first.host.start("ekiden master")?;
    until("the machine and the token are removed again", TIMEOUT, async || {
        let all = first.host.run(listed).await?;
        ensure!(!all.contains(id) && !all.contains("192.0.2.13"), "{all}");
        Ok(())
    })
    .await?;
    eventually(&first.host, "ekiden app restart /shop/web").await?;
    Box::pin(cables_carry_no_plain_text(first, second)).await.context("after the restore")
}

async fn eventually(host: &Host, line: &str) -> Result<String> {
    until(line, TIMEOUT, async || host.run(line).await).await
}

async fn deploy(master: &Host) -> Result<()> {
    let app = |id: &str, last: u8, page: &str, more: Value| {
        let mut app = json!({
            "id": id, "cpus": 0.1, "mem": 32, "taskKillGracePeriodSeconds": 1,
            "cmd": "echo started; echo $ANY > upload; mkdir w; cd w; echo $TEXT > index.html; exec busybox httpd -f -p ${PORT0:-80}",
            "env": {"ANY": VALUE, "TEXT": page}, "constraints": [["hostname", "LIKE", format!(".*{last}")]],
        });
        more.as_object().into_iter().flatten().for_each(|(name, it)| app[name] = it.clone());
        app
    };
    let docker =
        json!({"image": IMAGE, "parameters": [{"key": "env", "value": format!("OPTION={VALUE}")}]});
    let attached = json!({"container": {"docker": docker, "portMappings": []}, "networks": [{"mode": "container", "name": "ekiden"}]});
    let served = |host: &str| json!({"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": host});
    let bridged = json!({
        "container": {"docker": docker, "portMappings": [{"containerPort": 0, "hostPort": 0}]},
        "networks": [{"mode": "container/bridge"}], "configFiles": {"/etc/app.conf": VALUE}, "labels": served("bridge.test"),
    });
    let mut site = attached.clone();
    site["domains"] = json!([{"name": "domain.test", "port": 80, "https": "none"}]);
    let apps = [
        app("site", 12, PAGE, site),
        app("db", 12, ROWS, attached.clone()),
        app("client", 11, "", attached.clone()),
        app("web", 12, PAGE, bridged),
        app("command", 12, PAGE, json!({"labels": served("host.test")})),
    ];
    let job = json!({"id": "dump", "task": {"cmd": "echo $ANY", "cpus": 0.1, "mem": 32, "env": {"ANY": VALUE}}});
    master.write("shop.json", &json!({"id": "/shop", "apps": apps, "jobs": [job]}).to_string())?;
    master.write("blog.json", &app("/blog/web", 11, "", attached).to_string())?;
    let printed = master
        .run("ekiden deploy shop.json --timeout 3m 2>&1; ekiden deploy blog.json --timeout 3m 2>&1")
        .await?;
    ensure!(printed.contains("ANY") && !printed.contains(VALUE), "{printed}");
    ensure!(master.run("ekiden job run /shop/dump").await?.contains(VALUE));
    Ok(())
}

async fn cables_carry_no_plain_text(first: &EngineHost, second: &EngineHost) -> Result<()> {
    let traffic = async || {
        for host in ["bridge.test", "host.test", "domain.test"] {
            eventually(
                &first.host,
                &format!("curl -fsS -m 5 --noproxy '*' -H 'Host: {host}' 192.0.2.11 | grep {PAGE}"),
            )
            .await?;
        }
        first.sees("shop/client", "timeout 5 wget -qO- db", ROWS).await?;
        first.host.run("ekiden exec /shop/db -- env | grep ANY").await.map(drop)
    };
    let seen = capture([&first.host, &second.host], traffic).await?;
    let plain = Vec::from_iter([VALUE, ROWS, PAGE].into_iter().filter(|it| seen.contains(it)));
    ensure!(plain.is_empty(), "the cable has carried {plain:?}");
    Ok(())
}

/// Every described operation, with the names of this cluster's things in its path.
async fn routes(operator: &Caller<'_>) -> Result<Vec<Request>> {
    let mut all = Vec::new();
    for port in [5_050, 8_080] {
        let description = operator.json(&format!("{MASTER}:{port}/ekiden/v1/openapi.json")).await?;
        for (path, operations) in description["paths"].as_object().context("no paths")? {
            let parts = || path.split('/').map(|part| Some(part).filter(|it| !it.contains('{')));
            let paths = ["shop/web", "shop/dump", "shop.dump", "shop"]
                .map(|name| Vec::from_iter(parts().map(|it| it.unwrap_or(name))).join("/"));
            // Without a level, this only reads.
            let query = if path.ends_with("/toggle") { "?level=1&duration=1secs" } else { "" };
            for (method, operation) in operations.as_object().into_iter().flatten() {
                let Some(role) = operation["x-role"].as_str() else { continue };
                all.extend(BTreeSet::from_iter(&paths).into_iter().map(|path| {
                    Request::new(method, format!("{MASTER}:{port}{path}{query}"), role)
                }));
            }
        }
    }
    ensure!(all.len() > 300, "only {} requests are described", all.len());
    Ok(all)
}

/// Some requests to every port that listens. Each is in the manual, or is an app's.
async fn ports(hosts: [&Host; 2]) -> Result<Vec<Request>> {
    let manual = include_str!("../../../../server/docs/security.md");
    let rows = manual.lines().filter_map(|it| it.strip_prefix("| ")?.split('|').next());
    let named = BTreeSet::from_iter(
        rows.flat_map(|it| it.split([' ', ','])).filter_map(|it| it.parse::<u16>().ok()),
    );
    let mut all = Vec::new();
    for (host, own) in hosts.into_iter().zip(["192.0.2.11", "192.0.2.12"]) {
        for socket in host.run("ss -Hltn | awk '{print $4}'").await?.lines() {
            let (address, port) = socket.rsplit_once(':').context("no port")?;
            let (port, is_loopback): (u16, _) = (port.parse()?, address.starts_with("127."));
            let is_of_app = (10_000..=20_000).contains(&port) || (31_000..=32_000).contains(&port);
            ensure!(
                named.contains(&port) || is_of_app || is_loopback,
                "the manual does not name {socket}"
            );
            let address = if matches!(address, "*" | "0.0.0.0" | "[::]") { own } else { address };
            let role =
                if [5_050, 5_051, 8_080, 9_090].contains(&port) { "viewer" } else { "anyone" };
            for scheme in ["http", "https"] {
                let paths = [
                    "/state",
                    "/containers",
                    "/v2/apps",
                    "/v2/_catalog",
                    "/files/debug",
                    "/_haproxy_getconfig",
                ];
                all.extend(paths.map(|it| {
                    Request::new("get", format!("{scheme}://{address}:{port}{it}"), role)
                }));
            }
        }
    }
    Ok(all)
}

/// An operator reads a value in each of these places, so a viewer's answer shows that it has been hidden.
async fn values_depend_on_the_reader(operator: &Caller<'_>, viewer: &Caller<'_>) -> Result<()> {
    let state = operator.json("https://192.0.2.12:5051/state").await?;
    let frameworks = ["frameworks", "completed_frameworks"].map(|it| state[it].as_array());
    let executors = frameworks
        .into_iter()
        .flatten()
        .flatten()
        .flat_map(|it| it["executors"].as_array())
        .flatten();
    let command = executors
        .into_iter()
        .find(|it| it["id"].as_str().is_some_and(|id| id.starts_with("shop_command")));
    let sandbox =
        command.and_then(|it| it["directory"].as_str()).context("the command has no sandbox")?;
    let file = |name: &str| format!("https://192.0.2.12:5051/files/download?path={sandbox}/{name}");
    let changes =
        operator.json(&format!("{MASTER}:8080/ekiden/v1/changes?scope=/shop/web")).await?;
    let version = changes["changes"][0]["version"].as_str().context("there is no change")?;
    let pages = [
        "8080/v2/apps",
        "8080/v2/groups",
        &format!("8080/v2/apps/shop/web/versions/{version}"),
        "8080/ekiden/v1/definitions",
        "8080/ekiden/v1/jobs/shop/dump",
        "8080/v1/jobs",
        "8080/v1/scheduler/jobs",
        "8080/ekiden/v1/logs?app=/shop",
        "8080/ui/apps/shop/web/-/configuration",
        &format!("8080/ui/changes/{version}"),
        &format!("8080/ekiden/v1/changes/{version}"),
        "8080/ui/api/v1/project?group=/shop",
        "5050/state",
        "5050/tasks",
    ];
    let urls = pages
        .iter()
        .map(|it| format!("{MASTER}:{it}"))
        .chain([file("upload"), "https://192.0.2.12:5051/state".to_owned()]);
    let mut all = Vec::from_iter(urls.map(|it| Request::new("get", it, "viewer")));
    for port in ["11:5050", "12:5051"] {
        all.push(
            Request::new("post", format!("https://192.0.2.{port}/api/v1"), "viewer")
                .with(r#"{"type":"GET_STATE"}"#),
        );
    }
    all.push(
        Request::new("post", format!("{MASTER}:5050/api/v1"), "viewer")
            .with(r#"{"type":"SUBSCRIBE"}"#),
    );
    all.push(Request::new(
        "post",
        format!("{MASTER}:8080/ekiden/v1/review?id=/shop/web"),
        "viewer",
    ));
    let mut faults = Vec::new();
    for (caller, has_values) in [(operator, true), (viewer, false)] {
        let wrong = caller
            .send(&all)
            .await?
            .into_iter()
            .filter(|(_, it)| it.text.contains(VALUE) != has_values);
        faults.extend(wrong.map(|(request, answer)| format!("{caller} gets {request}: {answer}")));
    }
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    let output = viewer.send(&[Request::new("get", file("stdout"), "viewer")]).await?.remove(0).1;
    ensure!(output.text.contains("started"), "{output}");
    let agent = state["id"].as_str().context("the agent has no id")?;
    for (port, (caller, has_files)) in [5_050, 8_080]
        .into_iter()
        .flat_map(|port| [(port, (operator, true)), (port, (viewer, false))])
    {
        let url = format!("{MASTER}:{port}/ui/api/v1/agents/{agent}/files/folder?path={sandbox}");
        let names = caller.json(&url).await?.to_string();
        ensure!(
            names.contains("/stdout") && names.contains("/upload") == has_files,
            "{caller}: {names}"
        );
    }
    Ok(())
}
