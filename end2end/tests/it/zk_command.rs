//! Tests the `ekiden zk` command as users and scripts run it, including an import from Apache ZooKeeper.

use std::{process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    cluster,
    zookeeper::{Kind, Servers},
};
use futures_util::future::try_join_all;
use tokio::{
    io::{AsyncBufRead, AsyncBufReadExt, AsyncWriteExt, BufReader, Lines},
    net::{TcpListener, TcpSocket},
    process::{Child, Command},
    time::timeout,
};
use zookeeper_client::{Acl, Acls, AuthId, Client, CreateMode, Permission};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs `ekiden zk`. The string in this newtype is passed as the `--server` argument.
struct Zk(String);

impl Zk {
    fn of(servers: &Servers) -> Self {
        Self(servers.address(0).to_string())
    }

    fn spawn(&self, args: &str) -> Result<Child> {
        let mut command = Command::new(cluster::program()?);
        command.args(["zk", "--timeout=60secs", "--server", &self.0]).args(args.split(' '));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        Ok(command.env_remove("EKIDEN_ZK_DIGEST").kill_on_drop(true).spawn()?)
    }

    /// Runs `ekiden zk` with `args` and checks that it exits with `status`. Returns standard output followed by
    /// standard error.
    async fn exits(&self, args: &str, status: i32) -> Result<String> {
        let output = timeout(TIMEOUT, self.spawn(args)?.wait_with_output()).await??;
        let text = String::from_utf8([output.stdout, output.stderr].concat())?;
        ensure!(output.status.code() == Some(status), "`{args}`: {}: {text}", output.status);
        ensure!(!text.contains("secret"), "`{args}` shows the password: {text}");
        Ok(text)
    }

    async fn run(&self, args: &str) -> Result<String> {
        self.exits(args, 0).await
    }

    async fn prints(&self, args: &str, wanted: &str) -> Result<()> {
        contains(&self.run(args).await?, wanted)
    }

    async fn fails(&self, args: &str, wanted: &str) -> Result<()> {
        contains(&self.exits(args, 1).await?, wanted)
    }

    async fn client(&self) -> Result<Client> {
        let connector = Client::connector().with_session_timeout(TIMEOUT);
        Ok(connector.with_auth("digest", b"me:secret").connect(&self.0).await?)
    }
}

fn contains(text: &str, wanted: &str) -> Result<()> {
    ensure!(text.contains(wanted), "`{wanted}` is not in: {text}");
    Ok(())
}

async fn next(lines: &mut Lines<impl AsyncBufRead + Unpin>) -> Result<String> {
    timeout(TIMEOUT, lines.next_line()).await??.context("the output has ended")
}

#[tokio::test]
async fn nodes_are_created_read_changed_and_deleted() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let zk = Zk::of(&servers);
    zk.fails("create /a/b/c", "--parents").await?;
    assert_eq!(zk.run("create -p /a/b/c one").await?, "/a/b/c\n");
    assert_eq!(zk.run("create -s /a/").await?, "/a/0000000001\n");
    zk.run("create --container /a/b-box").await?;
    zk.run("create --ttl 1hrs /a/ttl").await?;
    assert_eq!(zk.run("ls /a/").await?, "0000000001\nb\nb-box\nttl\n");
    assert_eq!(zk.run("ls -r /a").await?, "/a/0000000001\n/a/b\n/a/b/c\n/a/b-box\n/a/ttl\n");

    let bytes: Vec<u8> = (0..=255).cycle().take(300_000).collect();
    let mut set = zk.spawn("set /a/b/c - --if_version 0")?;
    set.stdin.take().context("no pipe")?.write_all(&bytes).await?;
    ensure!(set.wait().await?.success());
    zk.fails("set /a/b/c two --if_version 0", "expected version").await?;
    zk.fails("delete /a/b/c --if_version 0", "expected version").await?;
    ensure!(zk.spawn("get /a/b/c")?.wait_with_output().await?.stdout == bytes);
    zk.prints("stat /a/b/c", "dataVersion = 1\n").await?;

    let mut unread = zk.spawn("get /a/b/c")?;
    drop(unread.stdout.take());
    let output = unread.wait_with_output().await?;
    ensure!(output.status.success() && output.stderr.is_empty(), "{output:?}");

    zk.run("create /a/own mine --acl auth::cdrwa --digest me:secret").await?;
    zk.fails("stat /a/own", "permission denied").await?;
    zk.fails("get /a/own --digest you:secret", "permission denied").await?;
    assert_eq!(Zk(format!("zk://me:secret@{}/mesos", zk.0)).run("get /a/own").await?, "mine");

    Zk(format!("{}/app", zk.0)).fails("delete -r /a", "chroot").await?;
    zk.fails("delete -r /", "cannot be deleted").await?;
    zk.fails("delete /a", "--recursive").await?;
    zk.run("delete -r /a").await?;
    zk.fails("get /a", "does not exist").await
}

#[tokio::test]
async fn a_watch_continues_after_a_restart_of_the_server() -> Result<()> {
    let mut servers = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let zk = Zk::of(&servers);
    let mut watch = zk.spawn("watch -r /w")?;
    let mut notes = BufReader::new(watch.stderr.take().context("no pipe")?).lines();
    let mut lines = BufReader::new(watch.stdout.take().context("no pipe")?).lines();
    assert_eq!(next(&mut notes).await?, "watching /w");
    zk.run("create -p /w/x").await?;
    assert_eq!(next(&mut lines).await?, "created /w");
    assert_eq!(next(&mut lines).await?, "created /w/x");

    servers.kill(0).await?;
    servers.restart(0).await?;
    assert_eq!(next(&mut lines).await?, "reconnected /w");
    zk.run("set /w/x new").await?;
    assert_eq!(next(&mut lines).await?, "changed /w/x");

    drop(lines);
    zk.run("delete /w/x").await?;
    ensure!(timeout(TIMEOUT, watch.wait()).await??.success());
    Ok(())
}

#[tokio::test]
async fn the_error_lists_each_unreachable_server_with_its_reason() -> Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let socket = TcpSocket::new_v4()?;
    socket.bind("127.0.0.1:0".parse()?)?;
    let (silent, closed) = (listener.local_addr()?, socket.local_addr()?);
    let zk = Zk(format!("zk://me:secret@{silent},{closed}"));
    let text = zk.exits("ls / --timeout=1secs", 1).await?;
    contains(&text, &format!("{silent}: no answer within 1secs"))?;
    contains(&text, &format!("{closed}: Connection refused"))
}

/// Several scenarios run in one test and share their servers, because Apache ZooKeeper's JVM is slow to start.
#[tokio::test]
async fn a_tree_is_imported_from_apache_zookeeper() -> Result<()> {
    let apache = Servers::start(Kind::Apache, 1, &[]).await?;
    let ekiden = Servers::start(Kind::Ekiden, 1, &[]).await?;
    let (old, new) = (Zk::of(&apache), Zk::of(&ekiden));
    only_the_nodes_of_applications_are_copied(&old, &new).await?;
    differences_are_overwritten_only_on_request(&old, &new).await?;
    protected_nodes_keep_their_acls(&old, &new).await?;
    kafkas_broker_numbers_continue(&old, &new).await?;
    sequence_numbers_continue(&old, &new).await
}

async fn kafkas_broker_numbers_continue(old: &Zk, new: &Zk) -> Result<()> {
    old.run("create -p /brokers/seqid").await?;
    let client = old.client().await?;
    try_join_all((0..3).map(|_| client.set_data("/brokers/seqid", b"", None))).await?;
    client.set_acl("/brokers/seqid", &Acls::anyone_read(), None).await?;
    for _ in 0..2 {
        new.run(&format!("import zk://{}/brokers", old.0)).await?;
        new.prints("stat /brokers/seqid", "dataVersion = 3\n").await?;
    }
    new.prints("stat /brokers/seqid", "acl = world:anyone:r\n").await
}

async fn only_the_nodes_of_applications_are_copied(old: &Zk, new: &Zk) -> Result<()> {
    for path in ["/mesos/old", "/marathon/leader-curator/old", "/marathon/state", "/app/a"] {
        old.run(&format!("create -p {path} one")).await?;
    }
    let holder = old.client().await?;
    holder.create("/app/lock", b"", &CreateMode::Ephemeral.with_acls(Acls::creator_all())).await?;
    let import = format!("import zk://{}/", old.0);
    let report = new.run(&import).await?;
    contains(&report, "3 created, 0 overwritten, 0 unchanged, 5 skipped")?;
    contains(&report, "skipped /app/lock: it is ephemeral")?;
    assert_eq!(new.run("ls /app").await?, "a\n");
    assert_eq!(new.run("get /marathon/state").await?, "one");
    new.prints(&import, "0 created, 0 overwritten, 3 unchanged").await?;
    new.fails(&format!("{import}typo"), "does not exist").await
}

async fn differences_are_overwritten_only_on_request(old: &Zk, new: &Zk) -> Result<()> {
    let import = format!("import zk://{}/app", old.0);
    old.run("create /app/b").await?;
    new.run("set /app/a two").await?;
    new.fails(&import, "/app/a exists with different data").await?;
    assert_eq!(new.run("ls /app").await?, "a\n");
    assert_eq!(new.run("get /app/a").await?, "two");
    old.client().await?.set_acl("/app", &Acls::anyone_read(), None).await?;
    new.prints(&format!("{import} --overwrite"), "1 created, 2 overwritten").await?;
    assert_eq!(new.run("get /app/a").await?, "one");
    new.prints("stat /app", "acl = world:anyone:r\n").await
}

async fn protected_nodes_keep_their_acls(old: &Zk, new: &Zk) -> Result<()> {
    let (from, to) = (old.client().await?, new.client().await?);
    old.run("create -p /safe/in/own x --acl auth::ra,auth:me:ra --digest me:secret").await?;
    from.set_acl("/safe/in", &Acls::anyone_read(), None).await?;
    let anonymous = format!("import zk://{}/safe", old.0);
    new.fails(&anonymous, "/safe/in/own is not readable").await?;
    let shared =
        [Acl::new(Permission::ALL, AuthId::authed()), Acl::new(Permission::READ, AuthId::anyone())];
    from.set_acl("/safe", &shared, None).await?;
    new.fails(&anonymous, "masked as `digest:me:x").await?;

    // Simulate an interrupted import. Such an import leaves a marker in a znode's ACL, so create a znode with that
    // marker.
    new.run("create /safe --acl world:anyone:cdrwa,digest:ekiden-import:unfinished:r").await?;
    let import = format!("import zk://me:secret@{}/safe", old.0);
    new.prints(&import, "3 created").await?;
    for path in ["/safe", "/safe/in", "/safe/in/own"] {
        let (mut original, _) = from.get_acl(path).await?;
        original.dedup();
        assert_eq!(to.get_acl(path).await?.0, original, "{path}");
    }
    new.prints(&import, "3 unchanged").await
}

async fn sequence_numbers_continue(old: &Zk, new: &Zk) -> Result<()> {
    old.run("create -p /jobs/queue/since-1700000000").await?;
    let client = old.client().await?;
    let options = CreateMode::PersistentSequential.with_acls(Acls::anyone_all());
    try_join_all((1..=1500).map(|_| client.create("/jobs/queue/n-", b"", &options))).await?;
    let done: Vec<_> = (1..=1300).map(|number| format!("/jobs/queue/n-{number:010}")).collect();
    try_join_all(done.iter().map(|path| client.delete(path, None))).await?;
    new.prints(&format!("import zk://{}/jobs/queue", old.0), "202 created").await?;
    assert_eq!(new.run("ls /jobs/queue").await?, old.run("ls /jobs/queue").await?);
    assert_eq!(new.run("create -s /jobs/queue/n-").await?, "/jobs/queue/n-0000001501\n");
    Ok(())
}
