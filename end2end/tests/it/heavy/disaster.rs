//! The commands of the manual's page on the loss of the master's machine and of everything, with PostgreSQL and an S3 server.

use anyhow::{Context as _, Result, ensure};
use end2end::clients;
use end2end::engine_hosts::{EngineHost, TIMEOUT};
use end2end::hosts::{Host, Switch, join_line};
use end2end::waiting::until;
use wire::content::Listing;

const PAGE: &str = include_str!("../../../../server/docs/disaster.md");
/// `client` notes each commit that it is told of, on a volume that has no snapshot.
const PROJECT: &str = r#"
name: shop
x-client: &client
  image: ekiden-test-postgres
  environment: {PGHOST: db, PGPASSWORD: "${DB_PASSWORD:?}"}
services:
  db:
    image: ekiden-test-postgres
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD:?}"}
    volumes: ["data:/var/lib/postgresql/data"]
  client:
    <<: *client
    user: root
    volumes: ["notes:/notes"]
    command: sh -c 'while :; do n=$$(psql -qAtc "create table if not exists t (n serial); insert into t default values returning n") && echo $$n >> /notes/n; sleep 0.05; done'
  site: {build: site, volumes: ["./pictures:/pictures:ro"], command: sleep 1000, stop_signal: SIGKILL}
  count: {<<: *client, command: 'psql -Atc "select count(*) from t"', x-ekiden: {schedule: "@yearly"}}
volumes: {data: {}, notes: {}}
x-ekiden: {snapshots: {notes: never}}
"#;

/// Reads a file of the built image, and one of the mounted folder.
const SITE_SUMS: &str = "ekiden exec shop/site -- sha256sum /built /pictures/one";

fn blocks(language: &str) -> Vec<String> {
    let all = PAGE.split("```").filter_map(|it| it.strip_prefix(language)?.strip_prefix('\n'));
    all.map(|it| it.replace("https://s3.example.com", "http://192.0.2.9:9000")).collect()
}

async fn machine(switch: &Switch, last: u8) -> Result<EngineHost> {
    let it = EngineHost::start(switch, last).await?;
    it.engine.copy_image("ekiden-test-postgres").await?;
    it.host.write("etc/mesos-slave/docker_socket", &it.engine.socket().display().to_string())?;
    Ok(it)
}

/// A machine that runs `init` with this recovery key, and a second that joins it.
async fn site(
    switch: &Switch,
    first: u8,
    init: &str,
    key: &str,
) -> Result<([EngineHost; 2], String)> {
    let (mut one, mut two) = tokio::try_join!(machine(switch, first), machine(switch, first + 1))?;
    one.host.set_steady()?;
    one.host.write("s3.env", &blocks("ini").concat())?;
    one.host.write("recovery.key", key)?;
    let printed = one.host.set_up(&format!("{} --ip 192.0.2.{first}", init.trim())).await?;
    eventually(&one.host, "ekiden app list").await?;
    two.host.set_up(join_line(&printed, false)?).await?;
    eventually(&one.host, &format!("ekiden agents list | grep -F 192.0.2.{}", first + 1)).await?;
    Ok(([one, two], printed))
}

async fn eventually(host: &Host, line: &str) -> Result<String> {
    until(line, TIMEOUT, async || host.run(line).await).await
}

/// Deploys the project from this machine, and returns [`SITE_SUMS`].
async fn deploy(EngineHost { host, engine }: &EngineHost) -> Result<String> {
    host.write("compose.yaml", PROJECT)?;
    host.write("site/Dockerfile", "FROM busybox\nCOPY built /\n")?;
    host.run("mkdir pictures; openssl rand 9999 > pictures/one; openssl rand 9999 > site/built")
        .await?;
    let docker = format!("DOCKER_HOST=unix://{}", engine.socket().display());
    host.run(&format!("{docker} DB_PASSWORD=tiger ekiden deploy compose.yaml --timeout 3m"))
        .await?;
    host.run(SITE_SUMS).await
}

/// Reads a URL with the password that `ekiden init` has printed.
async fn get(host: &Host, founded: &str, url: &str) -> Result<String> {
    let mut lines = founded.lines();
    let password =
        lines.find_map(|it| it.trim().strip_prefix("password")?.split_whitespace().next());
    host.run(&format!("curl -fsk -u admin:{} https://{url}", password.context("no password")?))
        .await
}

async fn content_is_off_site(host: &Host, founded: &str) -> Result<()> {
    let url = format!("192.0.2.1:8080{}", wire::content::PATH);
    until("the images and files are off site", TIMEOUT, async || {
        let Listing { items, .. } = serde_json::from_str(&get(host, founded, &url).await?)?;
        ensure!(items.len() >= 2 && items.iter().all(|it| it.is_offsite), "{items:?}");
        Ok(())
    })
    .await
}

/// Waits until the client has been told of more than `least` commits, and returns their number.
async fn acknowledged(host: &Host, least: u64) -> Result<u64> {
    let line = format!(
        "n=$(ekiden exec shop/client -- cat /notes/n | wc -l); [ $n -gt {least} ]; echo $n"
    );
    Ok(eventually(host, &line).await?.trim().parse()?)
}

#[tokio::test]
async fn postgresql_comes_back_on_new_machines_with_every_commit_of_its_last_snapshot() -> Result<()>
{
    tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
    let [prepare, init, restore, confirm] = &blocks("sh")[..] else {
        anyhow::bail!("the page has other commands")
    };
    let switch = Switch::start().await?;
    let storage = switch.host(9).await?;
    storage.run("mkdir -p s3/backups").await?;
    let mut rclone =
        storage.machine.command(clients::python_with("rclone").await?.with_file_name("rclone"));
    rclone.args(["serve", "s3", "--addr=192.0.2.9:9000", "--auth-key=backups,change-me"]);
    let _s3 = rclone.arg(storage.machine.path("s3")).kill_on_drop(true).spawn()?;

    let (old, founded) = site(&switch, 1, "ekiden init", "").await?;
    let desk = &old[0].host;
    let site_sums = deploy(&old[0]).await?;
    desk.run(prepare).await?;
    // Only the second backup, which the first snapshot causes, knows the volume's repository.
    eventually(&storage, "[ $(ls s3/backups/masters-*/snapshots | wc -l) = 2 ]").await?;
    // The masters' backup does not know the last snapshot.
    let saved = acknowledged(desk, acknowledged(desk, 0).await? + 20).await?;
    desk.run("ekiden volume snapshot /shop/data").await?;
    content_is_off_site(desk, &founded).await?;
    let key = desk.run("cat recovery.key").await?;
    drop(old);

    let objects = async || storage.run("find s3 -type f -printf '%p %T@\\n' | sort").await;
    let before = objects().await?;
    let (new, _) = site(&switch, 21, init, &key).await?;
    let desk = &new[0].host;
    let (is_whole, _, said) = desk.attempt(restore).await?;
    ensure!(
        !is_whole && said.contains("1 of 2") && said.contains("/shop/notes: it has no snapshot"),
        "{said}"
    );
    let count = "ekiden exec shop/db -- psql -h localhost -Atc 'select count(*) from t'";
    let restored: u64 = eventually(desk, count).await?.trim().parse()?;
    ensure!(restored >= saved, "{restored} of {saved} commits are left");
    ensure!(eventually(desk, SITE_SUMS).await? == site_sums, "the site has other bytes");
    get(desk, &founded, "192.0.2.21:8080/v2/apps").await?;
    desk.refuses("ekiden volume snapshot /shop/data", "only reads").await?;
    ensure!(objects().await? == before, "the rehearsal has written to the repository");

    desk.run(confirm).await?;
    ensure!(eventually(desk, "ekiden job run /shop/count").await?.trim() == restored.to_string());
    desk.run(
        "ekiden volume wipe /shop/notes; ekiden offsite set s3:http://192.0.2.9:9000/backups/new --environment s3.env",
    )
    .await?;
    let repository =
        desk.run("ekiden volume key /shop/data | awk '/^repository/ { printf $2 }'").await?;
    storage.run(&format!("ls s3/backups/new/{repository}/snapshots/*")).await?;
    acknowledged(desk, 0).await.map(drop)
}

#[tokio::test]
async fn without_any_setting_postgresql_outlives_its_machine_and_the_only_master() -> Result<()> {
    const DATABASE: &str = "{name: shop, services: {db: {image: ekiden-test-postgres, environment: {POSTGRES_PASSWORD: tiger}, \
        volumes: ['data:/var/lib/postgresql/data'], x-ekiden: {constraints: ['hostname:UNLIKE:192.0.2.3']}}}, volumes: {data: {}}}";
    tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
    let switch = Switch::start().await?;
    let (mut first, mut second, mut third) =
        tokio::try_join!(machine(&switch, 1), machine(&switch, 2), switch.host(3))?;
    first.host.set_steady()?;
    let founded = first.host.set_up("ekiden init --ip 192.0.2.1").await?;
    let key =
        founded.lines().find_map(|it| it.trim().strip_prefix("recovery key")).context("no key")?;
    let sql = |it| format!("ekiden exec shop/db -- psql -h localhost -Atc '{it}'");
    eventually(&first.host, "ekiden agents list | grep -F 192.0.2.1").await?;
    first.host.write("compose.yaml", DATABASE)?;
    first.host.run("ekiden deploy compose.yaml --timeout 3m").await?;
    eventually(&first.host, &sql("create table t as select generate_series(1, 500)")).await?;

    // The lone agent has the first snapshot, and the machines that join get the next and the masters' backup.
    eventually(&first.host, "ekiden volume list | grep own-agent").await?;
    second.host.set_up(join_line(&founded, false)?).await?;
    eventually(&first.host, "ekiden volume list | grep -F 192.0.2.2").await?;
    third.set_up(join_line(&founded, false)?).await?;
    eventually(&first.host, "ekiden offsite key 2>&1 | grep -F '192.0.2.2 and 192.0.2.3'").await?;
    first.host.run("ekiden status --check").await?;
    drop(first);

    let line = blocks("console").into_iter().find_map(|it| {
        let line = it.lines().find_map(|it| it.strip_prefix("other# "))?;
        Some(line.replace("/var/lib/", "var/lib/"))
    });
    let (line, desk) = (line.context("the page has no such command")?, &mut second.host);
    desk.set_steady()?;
    desk.write("recovery.key", &"0".repeat(40))?;
    desk.refuses(&line, "another recovery key").await?;
    desk.write("recovery.key", key)?;
    desk.stop("agent").await?;
    let restored = desk.set_up(&line).await?;
    third.stop("agent").await?;
    third.set_up(join_line(&restored, false)?).await?;
    eventually(desk, "ekiden agents list | grep -F 192.0.2.3").await?;
    eventually(desk, "ekiden machine remove 192.0.2.1 --force").await?;
    eventually(desk, "ekiden volume restore --all --yes | grep -F /shop/data").await?;
    ensure!(eventually(desk, &sql("select count(*) from t")).await?.trim() == "500");
    // The account is that of the first machine.
    get(desk, &founded, "192.0.2.2:8080/v2/apps/shop/db").await.map(drop)
}
