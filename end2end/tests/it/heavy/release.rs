//! From source to running on three hosts without a registry: a project is deployed, edited, and rolled back after a loss.

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::{IMAGE, TIMEOUT};
use end2end::private_engine::PrivateEngine;
use end2end::waiting::until;
use end2end::workshop::Workshop;

/// `web` writes. `pages` has only forgotten `:ro`, and can start only if its replicas are free to spread.
const PROJECT: &str = r#"
name: shop
x-all: &all {command: sleep 1000, stop_signal: SIGKILL}
services:
  web:
    <<: *all
    build: {context: app, args: {WORD: tiger}}
    volumes: ["./site:/site:ro", "./key.pem:/key.pem:ro", "./data:/data"]
    secrets: [{source: key, uid: "70", gid: "70", mode: 0600}]
  pages:
    <<: *all
    build: {context: app, target: plain}
    volumes: ["./site:/site:ro", "./drafts:/drafts"]
    deploy: {replicas: 2, labels: {EKIDEN_MAY_START_EMPTY: "true"}}
    x-ekiden: {constraints: ["hostname:UNIQUE"]}
secrets: {key: {file: key.pem}}
"#;
const DOCKERFILE: &str = "FROM busybox AS plain
COPY library /
COPY version /
FROM plain
ARG WORD
ENV WORD=$WORD
VOLUME /cache
";
const FILES: &str = "mkdir site data drafts; echo one | tee app/version site/page data/settings data/notes drafts/first
    head -c 2M /dev/urandom > app/library; head -c 1M /dev/urandom > site/图.png; ln -s 图.png site/logo
    echo private > key.pem; chown 70:70 key.pem; chmod 600 key.pem";
/// It runs in a pushed image.
const JOB: &str = r#"{"id": "/tools/sum", "task": {"cpus": 0.1, "cmd": "cat /tool; sha256sum < $MESOS_SANDBOX/library",
    "container": {"docker": {"image": "ekiden.invalid/tools/tool:1.0"}}, "fetch": [{"file": "app/library"}]}}"#;
const DEPLOY: &str = "ekiden deploy compose.yaml --timeout 90s";
/// Far less than the library or the picture, and enough for all other requests.
const FEW_BYTES: u64 = 400_000;

#[tokio::test]
async fn a_project_is_built_edited_and_rolled_back_without_a_registry() -> Result<()> {
    Box::pin(journey(async |_: &mut PrivateEngine| Ok(()))).await
}

/// `prepare` may replace each engine with another version.
pub(crate) async fn journey(prepare: impl AsyncFn(&mut PrivateEngine) -> Result<()>) -> Result<()> {
    let mut shop = Box::pin(Workshop::start(3, prepare)).await?;
    for (_, agent) in &shop.agents[1..] {
        agent.engine.docker(&["rmi", IMAGE]).await?;
    }
    files_arrive_as_they_are(&shop).await.context("the first deploy")?;
    let first = image(&shop, "pages").await?;
    a_digest_opens_no_agent(&shop, &first).await?;
    nothing_restarts_without_a_new_image(&shop).await?;
    an_edit_keeps_what_the_program_wrote(&shop).await.context("the second deploy")?;
    let spare = pushed_images_serve_other_definitions(&shop).await?;
    lose_a_holder(&mut shop, &first, &spare).await?;
    the_first_version_returns(&shop, &first).await.context("the rollback")
}

/// Checks the output of a line in an instance of a service.
async fn prints(shop: &Workshop, service: &str, line: &str, wanted: &str) -> Result<()> {
    let printed = shop.run(&format!("ekiden exec shop/{service} -- sh -ec '{line}'")).await?;
    ensure!(printed.trim() == wanted.trim(), "`{line}` prints `{printed}`, not `{wanted}`");
    Ok(())
}

async fn image(shop: &Workshop, service: &str) -> Result<String> {
    let app = shop.marathon().get(&format!("/v2/apps/shop/{service}")).await?;
    let image = app["app"]["container"]["docker"]["image"].as_str();
    image.map(str::to_owned).with_context(|| app.to_string())
}

/// The ids of all tasks and the versions of all apps.
async fn outline(shop: &Workshop) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for (list, member) in [("tasks", "id"), ("apps", "version")] {
        let found = shop.marathon().get(&format!("/v2/{list}")).await?;
        all.extend(found[list].as_array().into_iter().flatten().map(|it| it[member].to_string()));
    }
    all.sort();
    Ok(all)
}

async fn files_arrive_as_they_are(shop: &Workshop) -> Result<()> {
    shop.desk.write("compose.yaml", PROJECT)?;
    shop.desk.write("app/Dockerfile", DOCKERFILE)?;
    shop.run(FILES).await?;
    shop.run(DEPLOY).await?;
    let sent = shop.sent().await?;
    ensure!(sent > 3 << 20, "only {sent} bytes were counted");
    let items = shop.store().await?.items;
    ensure!(items.len() >= 5 && items.iter().all(|it| it.hosts.len() >= 2), "{items:?}");

    let sum = shop.run("cat app/library site/图.png | sha256sum").await?;
    for service in ["web", "pages"] {
        prints(shop, service, "cat /library /site/logo | sha256sum", &sum).await?;
    }
    let line = r#"echo $WORD; readlink /site/logo; touch /site/new 2> /dev/null || echo read-only
        stat -Lc "%a %u:%g" /key.pem /run/secrets/key; cat /key.pem /run/secrets/key"#;
    let wanted = "tiger\n图.png\nread-only\n600 70:70\n600 70:70\nprivate\nprivate";
    prints(shop, "web", line, wanted).await?;
    prints(shop, "pages", "cat /drafts/first", "one").await
}

/// A task on the host's network reaches both the agent and its registry.
async fn a_digest_opens_no_agent(shop: &Workshop, image: &str) -> Result<()> {
    let tasks = shop.marathon().get("/v2/apps/shop/pages/tasks").await?;
    let running = shop.agents.iter().find(|(host, _)| tasks["tasks"][0]["host"] == **host);
    let ((address, agent), digest) = (running.context("no task")?, shop.item(image).await?.digest);
    let line = format!(
        r"ask() {{ curl -s --noproxy '*' -o /dev/null -w '%{{http_code}} ' $@; }}
        ask 127.0.0.1:$(cat var/lib/ekiden/agent-1/content/registry-port)/v2/shop/manifests/{digest}
        ask {address}:5051/ekiden/v1/store/download -d []"
    );
    let statuses = agent.host.run(&line).await?;
    ensure!(statuses.trim() == "401 403", "{statuses}");
    Ok(())
}

async fn nothing_restarts_without_a_new_image(shop: &Workshop) -> Result<()> {
    let before = outline(shop).await?;
    ensure!(before.len() == 5, "{before:?}");
    shop.run(DEPLOY).await?;
    ensure!(outline(shop).await? == before, "an unchanged project has changed");

    // The step's own text does not have the words that it prints.
    shop.desk
        .write("app/Dockerfile", &format!("{DOCKERFILE}RUN echo $((6 * 7)) errors; false\n"))?;
    let (is_done, printed) = shop.attempt(&format!("echo two > site/page; {DEPLOY}")).await?;
    ensure!(!is_done && printed.contains("42 errors"), "{printed}");
    ensure!(outline(shop).await? == before, "a failed build has changed the project");
    shop.desk.write("app/Dockerfile", DOCKERFILE).map(drop)
}

async fn an_edit_keeps_what_the_program_wrote(shop: &Workshop) -> Result<()> {
    prints(shop, "web", "echo mine | tee /data/notes /data/row > /cache/entry", "").await?;
    let before = shop.sent().await?;
    shop.run("echo two | tee app/version site/page data/settings data/notes").await?;
    let running = outline(shop).await?;
    let (is_done, printed) = shop.attempt(&format!("{DEPLOY} --overwrite")).await?;
    ensure!(
        !is_done && printed.contains("--keep data") && printed.contains("settings"),
        "{printed}"
    );
    ensure!(outline(shop).await? == running, "a refused deploy has changed the project");
    shop.run(&format!("{DEPLOY} --keep data")).await?;
    prints(
        shop,
        "web",
        "echo $(cat /version /data/notes); ! grep -q two /data/settings",
        "two mine",
    )
    .await?;
    let printed = shop.run(&format!("{DEPLOY} --sync ./data")).await?;
    let sent = shop.sent().await? - before;
    ensure!(sent < FEW_BYTES, "{sent} bytes were sent for a few lines");
    for words in ["notes", "--overwrite", "/shop/web is tied to 192.0.2.1"] {
        ensure!(printed.contains(words), "`{words}` is not in {printed}");
    }
    let line = "echo $(cat /version /site/page /data/settings /data/notes /data/row /cache/entry)";
    prints(shop, "web", line, "two two two mine mine mine").await?;
    prints(shop, "pages", "cat /version", "two").await?;
    ensure!(!printed.contains("/shop/pages is tied"), "{printed}");

    shop.run(&format!("{DEPLOY} --overwrite")).await?;
    prints(shop, "web", line, "two two two two mine mine").await?;

    // The agent's next report may be minutes away, and a checkout may lack the folder.
    let line = "ekiden exec shop/pages -- sh -c 'echo x > /drafts/x'; mkdir other; cp -a app site key.pem other
        sed 's/replicas: 2/replicas: 1/' compose.yaml > other/compose.yaml
        ekiden deploy other/compose.yaml --dry-run";
    let printed = shop.run(line).await?;
    ensure!(printed.contains("instances") && !printed.contains("folder.d"), "{printed}");
    Ok(())
}

/// Returns the digest of an image that never runs, so that only its two holders have it.
async fn pushed_images_serve_other_definitions(shop: &Workshop) -> Result<String> {
    let push = r"for name in tool spare; do
        printf 'FROM busybox\nRUN echo %s > /tool\n' $name | docker build --quiet --tag $name -
        ekiden image push $name tools/$name:1.0; done";
    shop.run(push).await?;
    let listed = shop.run("ekiden image list /tools").await?;
    ensure!(listed.contains("tools/tool:1.0") && !listed.contains("shop/web"), "{listed}");
    shop.desk.write("job.json", JOB)?;
    let sum = shop.run("sha256sum < app/library").await?;
    let printed = shop.run("ekiden deploy job.json; ekiden job run /tools/sum").await?;
    ensure!(printed.contains(&format!("tool\n{sum}")), "{printed}");

    let mut items = shop.store().await?.items.into_iter();
    let spare = items.find(|it| it.names.iter().any(|it| it.name.ends_with("/spare:1.0")));
    spare.map(|it| it.digest).context("the store lacks the spare image")
}

/// Removes what the engines have of the first version, and destroys a machine that holds both images.
async fn lose_a_holder(shop: &mut Workshop, first: &str, spare: &str) -> Result<()> {
    let (first, spare) = (shop.item(first).await?, shop.item(spare).await?);
    for (_, agent) in &shop.agents {
        agent.engine.docker(&["container", "prune", "--force"]).await?;
        agent.engine.docker(&["image", "prune", "--all", "--force"]).await?;
        let left = agent.engine.docker(&["images", "--all", "--digests"]).await?;
        ensure!(!left.contains(&first.digest), "{left}");
    }
    ensure!(spare.hosts.len() == 2, "{spare:?}");
    let holds = |host: &String| first.hosts.contains(host) && spare.hosts.contains(host);
    let at = shop.agents.iter().position(|(host, _)| holds(host));
    let (host, machine) = shop.agents.remove(at.with_context(|| format!("{first:?} {spare:?}"))?);
    drop(machine);
    shop.run(&format!("ekiden agents gone {host} --force")).await.map(drop)
}

/// `web` may have lost its data with the machine, so only `pages` goes back.
async fn the_first_version_returns(shop: &Workshop, first: &str) -> Result<()> {
    shop.run("ekiden app rollback /shop/pages --timeout 90s").await?;
    ensure!(image(shop, "pages").await? == first, "the rollback has led to another image");
    for (_, agent) in &shop.agents {
        agent.sees("shop/pages", "echo $(cat /version /site/page)", "one one").await?;
    }
    let hosts = Vec::from_iter(shop.agents.iter().map(|(host, _)| host));
    until("everything has two copies again", TIMEOUT, async || {
        for item in shop.store().await?.items {
            ensure!(hosts.iter().all(|host| item.hosts.contains(host)), "{item:?}");
        }
        Ok(())
    })
    .await?;

    shop.run("ekiden image remove tools/spare:1.0").await?;
    let listed = shop.run("ekiden image list /tools").await?;
    ensure!(listed.contains("tool:1.0") && !listed.contains("spare:1.0"), "{listed}");
    let line = "sed -i s/tool:1.0/spare:1.0/ job.json; ekiden deploy job.json --dry-run";
    let (is_done, printed) = shop.attempt(line).await?;
    ensure!(!is_done && printed.contains("ekiden image push"), "{printed}");
    Ok(())
}
