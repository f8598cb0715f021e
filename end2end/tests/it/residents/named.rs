//! A project brings its data, changes its mounts, is destroyed and deployed again, and takes its data away.

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::Cluster;

use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const STEPS: [(&str, &str); 12] = [
    ("ekiden deploy --dry-run compose.yaml", "New, empty volumes: /shop/"),
    ("tar -c compose.yaml | head -c 600 | ekiden volume import /shop/more - || ekiden volume list /shop/more", "kept"),
    (
        "mkdir -p in/目录; echo old > in/目录/f; chown 70:71 in/目录/f; chmod 4640 in/目录/f; ln -s /etc in/link
         ekiden volume import /shop/data in --size 10",
        "/shop/data",
    ),
    ("ekiden deploy compose.yaml; ekiden exec shop/db -- stat -c '%u:%g %a' /data/目录/f", "70:71 640"),
    (
        "ekiden exec shop/db -- sh -c 'echo new >> /data/目录/f'; sed -i 's/:ro/:ro, more:\\/more/' compose.yaml
         ekiden deploy compose.yaml; ekiden exec shop/web -- cat /data/目录/f",
        "old\nnew",
    ),
    ("tar -C in -c . | head -c 1100 | ekiden volume import /shop/data - || echo refused", "refused"),
    (
        "ekiden app destroy --yes shop; ekiden deploy compose.yaml; ekiden exec shop/web -- cat /data/目录/f",
        "old\nnew",
    ),
    (
        "trap 'docker volume rm -f ekiden-test-$HOST' EXIT
         ekiden volume export /shop/data --docker ekiden-test-$HOST; ekiden volume import /shop/more --docker ekiden-test-$HOST
         ekiden volume export /shop/more out; cd out; cat 目录/f; stat -c '%u:%g %a' 目录/f; readlink link",
        "old\nnew\n70:71 640\n/etc",
    ),
    (
        "ekiden volume snapshot /shop/more; before=$(date +%s%3N); ekiden volume import /shop/more in
         latest() { ekiden volume list --json /shop/more | grep -oP '\"id\": \\K\\d+' | sort -n | tail -1; }
         until [ \"0$(latest)\" -gt $before ]; do sleep 0.2; done
         ekiden volume restore /shop/more",
        "/shop/data is mounted beside this volume",
    ),
    ("ekiden volume export /shop/more again; echo [$(cat again/目录/f)]", "[old]"),
    (
        "sed 's/SIGKILL/&, mem_limit: 900g, mem_reservation: 900g/' compose.yaml > big.yaml; ekiden deploy --dry-run big.yaml",
        "/shop/db would not fit beside its volumes",
    ),
    ("echo '{id: shop/plain, cmd: sleep 1000, container: {type: MESOS, volumes: [{containerPath: v, hostPath: \"volume:data\", mode: RO}]}}' | ekiden deploy -
         ekiden exec shop/plain -- cat v/目录/f", "old\nnew"),
];
const FILE: &str = "
name: shop
x-all: &all {image: busybox, network_mode: none, command: sleep 1000, stop_signal: SIGKILL}
services:
  db: {<<: *all, volumes: [data:/data]}
  web: {<<: *all, volumes: [data:/data:ro]}
volumes: {data: {}, more: {}}
";

#[tokio::test]
async fn a_project_keeps_its_named_volumes_from_their_import_to_their_export() -> Result<()> {
    let cluster = Cluster::start(2).await?;
    let shell = Shell::new(&cluster)?;
    succeeds(&shell, &format!("echo '{FILE}' > compose.yaml")).await?;
    for (line, words) in STEPS {
        let printed = succeeds(&shell, line).await.with_context(|| cluster.logs())?;
        ensure!(printed.contains(words), "{line}\n{printed}");
    }
    shows_progress(&shell).await
}

/// The stream halts half way, until a key is pressed.
async fn shows_progress(shell: &Shell) -> Result<()> {
    let line = "head -c 3M /dev/urandom > big; tar -cf big.tar big
        { head -c 1600K; read < /dev/tty; cat; } < big.tar | EKIDEN_URL=http://$HOST:8080 ekiden volume import /shop/big - --size 10";
    shell.open("import", line).await?;
    shell.shows("import", r"\d s  1\.\d MiB").await?;
    shell.tmux("send-keys -t import: Enter").await?;
    shell.shows("import", r"(?s)Imported 3\.0 MiB.*status 0").await.map(drop)
}
