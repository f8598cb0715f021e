//! Every kind of node logs in to a master that requires authentication.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use end2end::curl::{curl, get};
use end2end::nodes::Nodes;
use end2end::waiting::until;
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Waits until the JSON at `url` has `wanted` at `pointer`.
async fn shows(url: &str, pointer: &str, wanted: &str) -> Result<()> {
    until(pointer, TIMEOUT, async || {
        let body = curl(&["--user", "reader:r", url]).await?.expect(200)?;
        ensure!(body.pointer(pointer).is_some_and(|found| found == wanted), "{body}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn agent_marathon_balancer_and_name_server_send_their_credentials() -> Result<()> {
    let (nodes, folder) = (Nodes::prepare()?, tempfile::tempdir()?);
    let flag = |name: &str, content: &str| {
        let path = folder.path().join(name);
        fs::write(&path, content).map(|()| format!("--{name}={}", path.display()))
    };
    let _master = nodes.master(&[
        &flag("credentials", "agent a\nmarathon m\nreader r\n")?,
        "--authenticate_agents",
        "--authenticate_http_frameworks",
        "--authenticate_http_readonly",
        "--http_credentials=reader:r",
        "--mesos_authentication",
        "--mesos_authentication_principal=marathon",
        &flag("mesos_authentication_secret_file", "m")?,
    ])?;
    shows(&nodes.mesos("/state"), "/frameworks/0/principal", "marathon")
        .await
        .with_context(|| nodes.log("master"))?;
    for url in [nodes.mesos(wire::directory::PATH), nodes.marathon(wire::routes::ROUTES_PATH)] {
        get(&url).await?.expect(401)?;
    }

    let master = format!("--master={}:5050", nodes.address(1));
    let agent = |credential: &str| {
        nodes.start(
            "agent",
            11,
            &[&master, "--containerizers=mesos", &flag("credential", credential)?],
        )
    };
    let mut refused = agent("agent wrong")?;
    until("the agent is refused", TIMEOUT, async || {
        let log = nodes.log("agent");
        ensure!(log.contains("the credentials are wrong"), "{log}");
        Ok(())
    })
    .await?;
    refused.kill().await?;
    let _agent = agent("agent a")?;

    let login = flag("credentials_file", "reader:r\n")?;
    let marathon = format!("--marathon={}", nodes.marathon(""));
    let _dns = nodes.start("dns", 31, &[&master, &login, "--port=8053"])?;
    let _balancer =
        nodes.start("lb", 21, &[&marathon, &login, "--http_port=8880", "--https_port=8443"])?;
    let agents = format!("http://{}:8123/v1/hosts/slave.mesos", nodes.address(31));
    shows(&agents, "/0/ip", &nodes.address(11))
        .await
        .with_context(|| nodes.log("agent") + nodes.log("dns").as_str())?;
    let health = format!("http://{}:9090/_haproxy_health_check", nodes.address(21));
    until("the balancer has its routes", TIMEOUT, async || {
        ensure!(get(&health).await?.status == 200, "{}", nodes.log("lb"));
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_balancer_and_a_name_server_that_are_locked_out_say_so_and_are_missed() -> Result<()> {
    let (nodes, folder) = (Nodes::prepare()?, tempfile::tempdir()?);
    let (_master, file) = (nodes.master(&[])?, folder.path().join("token"));
    let (master, marathon) = (
        format!("--master={}:5050", nodes.address(1)),
        format!("--marathon={}", nodes.marathon("")),
    );
    let login = format!("--credentials_file={}", file.display());
    let _dns = nodes.start("dns", 31, &[&master, &login, "--port=8053"])?;
    let _balancer =
        nodes.start("lb", 21, &[&marathon, &login, "--http_port=8880", "--https_port=8443"])?;
    let (balancer, dns) = (
        format!("http://{}:9090", nodes.address(21)),
        format!("http://{}:8123", nodes.address(31)),
    );
    let operator = async |args: &[&str]| {
        curl(&[&["--user", "ann:password1", "-H", "Content-Type: application/json"], args].concat())
            .await
    };
    let both_are = async |status: u16| {
        until("both are as expected", TIMEOUT, async || {
            let health = [
                get(&format!("{balancer}/_haproxy_health_check")).await?,
                get(&format!("{dns}/health")).await?,
            ];
            let list = operator(&[&nodes.marathon(wire::consumers::PATH)]).await?.expect(200)?;
            let listed = [0, 1].map(|at| list["consumers"][at].get("problem").map(Value::is_null));
            ensure!(
                health.iter().all(|it| it.status == status) && listed == [Some(status == 200); 2],
                "{health:?} {list}"
            );
            Ok(())
        })
        .await
        .with_context(|| nodes.log("lb") + nodes.log("dns").as_str())
    };
    both_are(200).await?;

    let users = nodes.mesos("/ekiden/v1/users");
    let ekiden = async |line: &str| {
        let line =
            format!("echo password1 | {} {line} {master}", end2end::cluster::program()?.display());
        let output = tokio::process::Command::new("sh").args(["-c", &line]).output().await?;
        anyhow::Ok(String::from_utf8([output.stdout, output.stderr].concat())?)
    };
    let names = [
        format!("balancer {}:9090", nodes.address(21)),
        format!("name_server {}:8053", nodes.address(31)),
    ];
    let listed = ekiden("consumers list").await?;
    ensure!(listed.matches(" ok ").count() == 2, "{listed}");
    let added = ekiden("user add ann --role operator").await?;
    ensure!(names.iter().all(|name| added.contains(name)), "{added}");
    both_are(503).await?;
    for (node, cure) in [
        ("lb", "--credentials_file"),
        ("dns", "--credentials_file"),
        ("master", "no longer hear from it"),
    ] {
        ensure!(nodes.log(node).contains(cure), "{}", nodes.log(node));
    }
    let scraped = [
        operator(&[&nodes.marathon("/metrics/prometheus")]).await?,
        operator(&[&nodes.mesos("/metrics")]).await?,
        get(&format!("{balancer}/metrics")).await?,
        get(&format!("{dns}/metrics")).await?,
    ];
    let scraped = scraped.map(|reply| reply.body).concat();
    for sample in [
        "marathon_balancers_failing_gauge 1",
        "mesos_master_name_servers_failing 1",
        "ekiden_lb_healthy 0",
        "ekiden_lb_masters_reachable 0",
        "ekiden_dns_healthy 0",
        "ekiden_dns_masters_reachable 0",
        "haproxy_process_nbproc 1",
    ] {
        ensure!(scraped.contains(sample), "no {sample} in {scraped}");
    }

    let user = json!({"name": "lb", "password": "password2", "role": "balancer"}).to_string();
    ensure!(operator(&["-d", &user, &users]).await?.status == 201);
    let token = operator(&["-X", "POST", &format!("{users}/lb/tokens/a")]).await?.expect(201)?;
    let token = token["token"].as_str().context("no token")?;
    fs::write(&file, token)?;
    both_are(200).await?;
    for url in [nodes.marathon("/v2/apps"), nodes.mesos("/state"), users.clone()] {
        curl(&["-H", &format!("Authorization: Bearer {token}"), &url]).await?.expect(403)?;
    }

    let user = json!({"name": "vera", "password": "password3", "role": "viewer"}).to_string();
    ensure!(operator(&["-d", &user, &users]).await?.status == 201);
    let made = operator(&["-X", "POST", &format!("{users}/vera/tokens/a")]).await?.expect(201)?;
    let of_viewer = made["token"].as_str().context("no token")?;
    for (url, method, token, wanted) in [
        (format!("{balancer}/_haproxy_health_check"), "GET", "none", "OK\n200"),
        (format!("{dns}/health"), "GET", "none", "OK\n200"),
        (format!("{balancer}/_haproxy_getconfig"), "GET", "none", "401"),
        (format!("{dns}/v1/enumerate"), "GET", "none", "401"),
        (format!("{balancer}/metrics"), "GET", token, "403"),
        (format!("{balancer}/metrics"), "GET", of_viewer, "200"),
        (format!("{dns}/v1/enumerate"), "GET", of_viewer, "200"),
        (format!("{balancer}/_mlb_signal/hup"), "POST", of_viewer, "403"),
    ] {
        let answer = as_another_user(method, &url, token).await?;
        ensure!(answer.ends_with(wanted), "{method} {url}: {answer}");
    }
    Ok(())
}

/// Returns the body with the status after it. This machine's root would pass without a token.
async fn as_another_user(method: &str, url: &str, token: &str) -> Result<String> {
    let mut curl = tokio::process::Command::new("curl");
    curl.uid(65_534).gid(65_534).env_clear();
    curl.args(["-s", "-w", "%{http_code}", "-X", method, "--oauth2-bearer", token, url]);
    Ok(String::from_utf8(curl.output().await?.stdout)?)
}

#[tokio::test]
async fn a_master_closes_its_folder_to_other_users_and_names_its_own_zookeeper() -> Result<()> {
    let nodes = Nodes::prepare()?;
    let (folder, url) = (nodes.work_dir("master"), format!("zk://{}:2181/mesos", nodes.address(1)));
    for _ in ["a new folder", "that of an earlier version"] {
        let mut master = nodes.master(&[])?;
        shows(&nodes.marathon("/v2/info"), "/marathon_config/master", &url).await?;
        let open = std::process::Command::new("find")
            .arg(&folder)
            .args(["-maxdepth", "1", "-perm", "/077"])
            .output()?;
        ensure!(
            open.status.success() && open.stdout.is_empty(),
            "{}",
            String::from_utf8_lossy(&open.stdout)
        );
        master.kill().await?;
        ensure!(
            std::process::Command::new("chmod")
                .args(["-R", "go+rX"])
                .arg(folder.join("log"))
                .arg(folder.join("identity"))
                .status()?
                .success()
        );
        fs::set_permissions(&folder, std::os::unix::fs::PermissionsExt::from_mode(0o755))?;
    }
    Ok(())
}
