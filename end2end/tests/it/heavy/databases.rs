//! "Create Database" with Debian's MariaDB and Redis, in stand-ins that take the variables of the official images.

use anyhow::{Context as _, Result, ensure};
use end2end::containers::docker;
use end2end::fixture;
use end2end::workshop::Workshop;

use super::adding::{in_web, is_kept_safe};

const WEB: &str = r#"{"id": "/shop/web", "cmd": "exec httpd -f", "cpus": 0.1, "taskKillGracePeriodSeconds": 1,
    "networks": [{"mode": "container/bridge"}], "container": {"docker": {"image": "busybox"}, "portMappings": [{"containerPort": 80, "hostPort": 0}]}}"#;
/// Posts the form as a browser without JavaScript would.
const POST: &str = r#"token=$(curl -sS --noproxy '*' "$EKIDEN_URL/ui/apps?modal=new-database" | grep -oP 'name="token" value="\K[^"]+' | tail -n 1)
    curl -sS --fail-with-body --noproxy '*' -H Origin:$EKIDEN_URL -d token=$token $EKIDEN_URL/ui/do/add-database"#;

#[tokio::test]
async fn mysql_and_redis_take_their_passwords_and_keep_their_data() -> Result<()> {
    tokio::task::spawn_blocking(xtask::images::make_debian).await??;
    let context = fixture("compose/images").display().to_string();
    for stage in ["mariadb", "redis"] {
        let (target, tag) = (format!("--target={stage}"), format!("--tag=ekiden-test/{stage}"));
        docker(&["build", "--quiet", "--network=host", &target, &tag, &context]).await?;
    }
    let shop = Box::pin(Workshop::start(2, async |engine| {
        engine.copy_image("ekiden-test/mariadb").await?;
        engine.copy_image("ekiden-test/redis").await
    }))
    .await?;
    shop.desk.write("web.json", WEB)?;
    shop.run("ekiden deploy web.json").await?;
    for (engine, image, variable, client, write, read) in [
        (
            "mysql",
            "mariadb",
            "DATABASE_URL",
            "mysql -N -h mysql -u app -pPASSWORD app -e",
            "'create table t select 6 * 7 as n'",
            "'select n from t'",
        ),
        (
            "redis",
            "redis",
            "REDIS_URL",
            "redis-cli -e -u redis://default:PASSWORD@redis:6379/0",
            "set n 42",
            "get n",
        ),
    ] {
        let fields = format!(
            "engine={engine}&subject=/shop/{engine}&app=/shop/web&image=ekiden-test/{image}"
        );
        shop.run(&format!("{POST} -d '{fields}'")).await?;
        let url = in_web(&shop, &format!("echo ${variable}")).await?;
        let password = url.split([':', '@']).nth(2).context(url.clone())?;
        let ask = |password, line| {
            format!(
                "ekiden run /shop/{engine} -- {} {line} < /dev/null",
                client.replace("PASSWORD", password)
            )
        };
        shop.run(&ask(password, write)).await?;
        ensure!(!shop.attempt(&ask("wrong", read)).await?.0, "{engine} takes any password");
        shop.run(&format!("ekiden app restart /shop/{engine}")).await?;
        let found = shop.run(&ask(password, read)).await?;
        ensure!(found.lines().any(|it| it == "42"), "{found}");
        is_kept_safe(&shop, engine, password).await?;
    }
    Ok(())
}
