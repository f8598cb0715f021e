//! What a script gets from the commands that wait, or that print a task's output.

use anyhow::{Result, ensure};
use end2end::cluster::Cluster;
use futures_util::future::try_join_all;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const FILE: &str = r"id: t
apps: [{id: web, cpus: 0.1, cmd: cat $PWD/data; exec sleep 600}]
jobs:
  - {id: dump, task: {cpus: 0.1, cmd: head -c 9 $PWD/data; tail -c +10 $PWD/data > /dev/stdout}}
  - id: rotated
    task: &boxed
      cpus: 0.1
      cmd: cat /data
      container: {docker: {image: docker.io/busybox}, volumes: [{hostPath: $PWD/data, containerPath: /data, mode: RO}]}
  - {id: lost, task: {<<: *boxed, cmd: head -c 3000000 /dev/zero}}
  - {id: fails, overlap: allow, task: {cpus: 0.1, cmd: seq 50000; exit 7}}
  - {id: twice, retries: 1, task: {cpus: 0.1, cmd: mkdir $PWD/tried && echo first && exit 1; echo second}}
  - {id: long, task: {cpus: 0.1, cmd: exec sleep 600}}
  - {id: huge, task: {cpus: 9999, cmd: date}}
  - {id: bar, task: {cpus: 0.1, cmd: printf working >&2; sleep 0.2; echo line; exec sleep 600}}";

/// Each line with its exit status. `closed` runs a command whose reader has gone already.
const CASES: &[(&str, u8)] = &[
    ("ekiden job run t/dump | cmp - data && ekiden job logs t/dump | cmp - data", 0),
    ("ekiden job run t/rotated | cmp - data", 0),
    ("ekiden exec t/web -- cat $PWD/data | cmp - data", 0),
    ("ekiden job run t/lost > /dev/null; ekiden job logs t/lost > /dev/null", 1),
    ("ekiden job run t/fails > /dev/null", 1),
    (
        "ekiden job run t/twice > last && ekiden job logs t/twice | cmp - last && echo second | cmp - last",
        0,
    ),
    (
        "mkdir broken; cd broken; echo 'services: [' > compose.yaml; ekiden app status /t/web && ekiden app status t",
        2,
    ),
    ("ekiden job run t/fails | head -n 1", 141),
    ("ekiden job run --timeout 1s t/huge", 1),
    ("ekiden exec t/web -- sh -c 'exit 7'", 7),
    ("closed ekiden exec t/web -- date", 141),
    ("closed ekiden logs t/web", 0),
    ("ekiden logs --raw t/web | cmp - data", 0),
    ("ekiden logs t/web > /dev/full", 1),
    ("ekiden agents list > /dev/full", 1),
    ("ekiden job run -d t/long && closed ekiden job stop t/long", 0),
    (
        "closed ekiden volume create /v --size 1M && mkdir in && cp data in && closed ekiden volume import /v in && ekiden volume export /v out && cmp data out/data",
        0,
    ),
    // There is no snapshot yet, and no other agent.
    (
        "ekiden volume create /w --size 1M && ! closed ekiden volume move /w && ! closed ekiden volume restore /w --yes && closed ekiden volume snapshot /w",
        0,
    ),
    ("echo '{id: big, cpus: 9999, cmd: date}' | closed ekiden deploy --timeout 1s -", 1),
    (
        "echo '{id: none, instances: 0, cpus: 9999, cmd: date}' | ekiden deploy - && closed ekiden app scale --timeout 1s none 1",
        1,
    ),
    (
        "echo '{id: stuck, cpus: 9999, cmd: date}' | ekiden deploy --detach - && closed ekiden app restart --force --timeout 1s stuck",
        1,
    ),
    (
        "echo '{id: small, cpus: 0.1, cmd: exec sleep 600}' | closed ekiden deploy - && closed ekiden app destroy --yes small && closed ekiden app rollback small",
        0,
    ),
];

#[tokio::test]
async fn a_script_gets_the_outcome_as_the_status_and_the_tasks_own_bytes() -> Result<()> {
    let mut cluster = Cluster::prepare(1, &[])?;
    cluster.set("MESOS_CONTAINER_LOGGER_MAX_STDOUT_SIZE", "64KB");
    cluster.run().await?;
    let shell = Shell::new(&cluster)?;
    succeeds(&shell, &format!("seq 100000 | gzip -n > data; ekiden deploy - <<END\n{FILE}\nEND"))
        .await?;
    let check = async |&(line, status): &(&str, u8)| {
        let closed = r#"closed() { exec 3> >(:); wait $!; "$@" >&3; }"#;
        let printed =
            succeeds(&shell, &format!("set +e; {closed}; {line}; echo status $?")).await?;
        ensure!(printed.ends_with(&format!("status {status}\n")), "{line}\n{printed}");
        Ok(())
    };
    try_join_all(CASES.iter().map(&check)).await?;
    shell.open("bar", "EKIDEN_URL=http://$HOST:8080 ekiden job run t/bar").await?;
    shell.shows("bar", "(?m)^line").await?;
    succeeds(&shell, "ekiden job stop t/bar; ekiden app destroy --yes --force t/web; ekiden app destroy --yes small").await?;
    check(&(
        "closed ekiden agents drain --wait $(ekiden agents list | awk 'NR == 2 {print $1}')",
        0,
    ))
    .await
}
