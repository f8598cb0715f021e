//! The Java programs in `end2end/clients/java` use every native of `libmesos.so`, on a cluster with TLS and accounts.

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use end2end::clients;
use end2end::cluster::program;
use end2end::spark::Spark;
use end2end::stage::Stage;
use tokio::process::Command;

#[tokio::test]
async fn every_native_and_callback_works_with_tls_and_accounts_through_restarts() -> Result<()> {
    let jar = Spark::install().await?.mesos_jar();
    let mut stage = Stage::start(&["--tls"], &[]).await?;
    let outcome = async {
        stage.add_account().await?;
        let standby = stage.cluster.network().address(stage.leader().await? % 3 + 1);
        let (standby, zk) = (format!("{standby}:5050"), stage.zk());
        let later = ["later/Roles", "later/MesosSchedulerDriver"];
        run(&mut stage, &jar, "Roles", &later, &standby).await?;
        run(&mut stage, &jar, "Journey", &["Journey", "Reporter"], &zk).await
    };
    Box::pin(outcome).await.with_context(|| stage.cluster.logs())
}

/// Compiles and runs a program.
async fn run(
    stage: &mut Stage,
    jar: &Path,
    name: &str,
    sources: &[&str],
    master: &str,
) -> Result<()> {
    let classes = stage.cluster.data().join(name);
    let mut javac = Command::new("javac");
    javac.args([
        "-J-XX:TieredStopAtLevel=1",
        "-encoding",
        "UTF-8",
        "-Xlint:all,-deprecation",
        "-Werror",
    ]);
    javac.arg("-cp").arg(jar).arg("-d").arg(&classes);
    for source in sources.iter().chain(&["Callbacks"]) {
        javac.arg(clients::file(&format!("java/{source}.java"))?);
    }
    let compiled = javac.output().await?;
    ensure!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));

    // The JVM finds the library by its name here, and by the agent's variable in the executor.
    let written = Command::new(program()?).arg("libmesos").arg(&classes).output().await?;
    ensure!(
        written.stdout == format!("{}/libmesos.so\n", classes.display()).as_bytes(),
        "{written:?}"
    );
    let mut java = Command::new("java");
    java.args([
        "-XX:TieredStopAtLevel=1",
        "-Xcheck:jni",
        &format!("-Djava.library.path={}", classes.display()),
    ]);
    java.arg("-cp").arg(format!("{}:{}", classes.display(), jar.display())).args([name, master]);
    java.env("EKIDEN_SSL_DIR", stage.cluster.data().join("tls/client-admin"));
    stage.play(&mut java).await.context(name.to_owned())
}
