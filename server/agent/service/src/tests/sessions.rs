//! Sessions in real commands and real containers. Each behaviour is the same for both.

mod client;
mod refusals;

use std::time::Duration;

use axum::http::StatusCode;
use futures_util::FutureExt as _;
use proto::mesos::v1::TaskState;
use serde_json::json;
use tokio_util::sync::CancellationToken;
use web::auth::Revocation;
use web::operator::transport::Media;

use self::client::{Kind, World, resize, stdin};
use super::commands::until;

const KINDS: [Kind; 2] = [Kind::Command, Kind::Docker];
const BUSYBOX: &str = "/bin/busybox";

/// Whether a process has this argument, in a container or not.
fn is_running(argument: &str) -> bool {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let mut lines = processes.filter_map(|it| std::fs::read(it.path().join("cmdline")).ok());
    lines.any(|line| line.split(|byte| *byte == 0).any(|it| it == argument.as_bytes()))
}

/// A long time to sleep, which no other test uses.
fn unique_seconds() -> String {
    format!("{}", rand::random_range(1_000_000..2_000_000_000))
}

#[tokio::test]
async fn a_session_has_input_both_outputs_an_exit_status_and_its_tasks_surroundings() {
    for (kind, media) in KINDS.into_iter().zip([Media::Protobuf, Media::Json]) {
        let world = World::with(kind).await;
        let script = r#"echo "$MESOS_TASK $EXTRA $(cat $MESOS_SANDBOX/note)" >&2; cat; exit 7"#;
        let variables = json!({"variables": [{"name": "EXTRA", "value": "二"}]});
        let client = world.client().speaking(media);
        let mut session =
            client.open(json!({"command": {"value": script, "environment": variables}})).await;
        let all_bytes: Vec<u8> = (0..=255).cycle().take(3 << 20).collect();
        let (first, rest) = all_bytes.split_at(1);
        // The input stays open from one request to the next.
        assert_eq!(client.send(&session.id, [stdin(first)]).await.0, 200);
        let (id, rest) = (session.id.clone(), rest.chunks(100_000).chain([&[][..]]).map(stdin));
        let (sent, ()) = tokio::join!(client.send(&id, rest), session.read_to_end());
        assert_eq!(sent.0, 200, "{sent:?}");
        assert_eq!(String::from_utf8_lossy(&session.stderr), "one 二 three\n");
        assert!(session.stdout == all_bytes, "{kind:?}: {} bytes", session.stdout.len());
        for name in ["WAIT_CONTAINER", "WAIT_NESTED_CONTAINER"] {
            let end = client.wait_with(name, &id).await;
            assert_eq!(
                (&end["exit_status"], &end["state"]),
                (&json!(7 << 8), &json!("TASK_FAILED"))
            );
        }
        // The `mesos` command attaches its input even if a quick program has ended.
        assert_eq!(client.send(&id, [stdin(b"late")]).await.0, 200);
        world.stop().await;
    }
}

#[tokio::test]
async fn a_terminal_has_a_size_that_changes_and_keys_that_send_signals() {
    for kind in KINDS {
        let world = World::with(kind).await;
        let script = format!(
            r"printf '\1\0\0\0'; trap 'echo interrupted; exit 3' INT
              while read line; do echo $line $TERM $({BUSYBOX} stty size </dev/tty) >&2; done"
        );
        let terminal =
            json!({"type": "MESOS", "tty_info": {"window_size": {"rows": 24, "columns": 80}}});
        let client = world.client();
        let mut session =
            client.open(json!({"command": {"value": script}, "container": terminal})).await;
        let id = session.id.clone();
        client.send(&id, [stdin("你好\r".as_bytes())]).await;
        session.read_until("你好 xterm 24 80\r\n").await;
        assert!(session.stdout.windows(4).any(|it| it == b"\x01\0\0\0"), "{:?}", session.stdout);
        // The end of a client's input is not the end of a terminal's.
        client.send(&id, [resize(50, 132), stdin(b""), stdin(b"again\r")]).await;
        session.read_until("again xterm 50 132\r\n").await;
        // Docker would keep this key to itself.
        client.send(&id, [stdin(b"\x10")]).await;
        session.read_until("^P").await;
        client.send(&id, [stdin(b"\x03")]).await;
        session.read_to_end().await;
        assert!(session.stdout.ends_with(b"interrupted\r\n") && session.stderr.is_empty());
        assert_eq!(client.wait(&id).await["exit_status"], 3 << 8);
        world.stop().await;
    }
}

#[tokio::test]
async fn a_session_takes_signals_is_listed_and_leaves_nothing_behind() {
    for kind in KINDS {
        let (world, seconds) = (World::with(kind).await, unique_seconds());
        let client = world.client();
        let mut session =
            client.shell(&format!("trap 'exit 0' USR1; sleep {seconds} & echo up; wait")).await;
        session.read_until("up").await;
        let listed = async |show_nested: bool| {
            let call =
                json!({"type": "GET_CONTAINERS", "get_containers": {"show_nested": show_nested}});
            let found = world.agent.call(Media::Json, &call).await;
            found["get_containers"]["containers"][1]["container_id"].clone()
        };
        assert_eq!([listed(true).await, listed(false).await], [session.id.clone(), json!(null)]);
        assert_eq!(client.kill(&session.id, Some(10)).await.0, 200);
        session.read_to_end().await;
        assert_eq!(client.wait(&session.id).await["state"], "TASK_FINISHED");
        until("the end of the child", || !is_running(&seconds)).await;
        assert_eq!(listed(true).await, json!(null));

        let killed = client.shell("sleep 1000").await;
        assert_eq!(client.kill(&killed.id, None).await.0, 200);
        let expected = if kind == Kind::Docker { 137 << 8 } else { 9 };
        assert_eq!(client.wait(&killed.id).await["exit_status"], expected);
        world.stop().await;
    }
}

#[tokio::test]
async fn a_session_ends_with_its_client_its_credentials_its_task_and_its_agent() {
    for kind in KINDS {
        let mut world = World::with(kind).await;
        let open = async |client: &client::Client| {
            let seconds = unique_seconds();
            let script = format!("trap '' HUP TERM; {BUSYBOX} setsid sleep {seconds} & wait");
            let session = client.shell(&script).await;
            until("the child", || is_running(&seconds)).await;
            (session, seconds)
        };
        let client = world.client();
        let (session, seconds) = open(&client).await;
        let id = session.id.clone();
        drop(session);
        until("the end without a client", || !is_running(&seconds)).await;
        let message = client.wait(&id).await["message"].clone();
        assert_eq!(message, "The session was killed, because its connection was closed");

        let revoked = CancellationToken::new();
        let revocation = Revocation::new(revoked.clone().cancelled_owned().boxed());
        let (mut session, seconds) = open(&world.client().until(revocation)).await;
        revoked.cancel();
        until("the end without credentials", || !is_running(&seconds)).await;
        assert!(session.read_to_failure().await.contains("credentials are no longer valid"));

        let (mut session, seconds) = open(&client).await;
        world = world.restart().await;
        assert!(session.read_to_failure().await.contains("the agent is stopping"));
        until("the end without an agent", || !is_running(&seconds)).await;

        let client = world.client();
        let (mut session, seconds) = open(&client).await;
        world.connection.kill(world.task).await;
        world.connection.update_to(TaskState::TaskKilled).await;
        session.read_to_end().await;
        assert!(!is_running(&seconds));
        assert_eq!(client.wait(&session.id).await["state"], "TASK_FAILED");
        let (status, text) = client.refusal(json!({"command": {"value": "true"}})).await;
        assert!(status == StatusCode::CONFLICT && text.contains("is not running"), "{text}");
        world.stop().await;
    }
}

#[tokio::test]
async fn a_client_that_does_not_read_blocks_its_program_and_loses_nothing() {
    const BLOCK: u64 = 16 << 10;
    for kind in KINDS {
        let world = World::with(kind).await;
        let client = world.client();
        let script = format!("while printf %{BLOCK}s ''; do echo >> $MESOS_SANDBOX/blocks; done");
        let mut session = client.shell(&script).await;
        let written =
            || std::fs::metadata(world.sandbox().join("blocks")).map_or(0, |it| it.len() * BLOCK);
        let mut before = 0;
        while before == 0 || written() > before {
            before = written();
            assert!(before < 4 << 20, "{kind:?} takes output that nobody reads");
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
        let other = client.shell("true").await;
        assert_eq!(client.wait(&other.id).await["exit_status"], 0, "others are not held up");
        // The end is known before the output is read. Docker drops what it still holds by then.
        client.kill(&session.id, None).await;
        client.wait(&session.id).await;
        session.read_to_end().await;
        assert!(
            session.stdout.len() as u64 >= written(),
            "{} of {}",
            session.stdout.len(),
            written()
        );
        world.stop().await;
    }
}

#[tokio::test]
async fn a_session_runs_as_another_user_who_can_reopen_its_streams() {
    for (kind, user) in KINDS.into_iter().zip(["nobody", "65534"]) {
        let world = World::with(kind).await;
        world.open_sandbox();
        let command = json!({"value": format!("{BUSYBOX} id -u > /dev/stdout"), "user": user});
        let mut session = world.client().open(json!({"command": command})).await;
        session.read_to_end().await;
        assert_eq!(session.stdout, b"65534\n", "{}", String::from_utf8_lossy(&session.stderr));
        world.stop().await;
    }
}

#[tokio::test]
async fn a_program_or_user_that_does_not_exist_is_named_in_the_refusal() {
    for kind in KINDS {
        let world = World::with(kind).await;
        for (command, terminal) in [
            (json!({"value": "no-such-thing", "shell": false}), json!(null)),
            (json!({"value": "no-such-thing", "shell": false}), json!({})),
            (json!({"value": "true", "user": "no-such-thing"}), json!(null)),
        ] {
            let container = json!({"type": "MESOS", "tty_info": terminal});
            let (status, text) =
                world.client().refusal(json!({"command": command, "container": container})).await;
            assert!(status == 400 && text.contains("no-such-thing"), "{kind:?}: {status} {text}");
            assert_eq!(
                world.reports().pop().unwrap().1,
                400,
                "the audit trail must tell that it failed"
            );
        }
        world.stop().await;
    }
}

#[tokio::test]
async fn a_nested_container_is_launched_awaited_killed_and_removed() {
    for (kind, word) in KINDS.into_iter().zip(["CONTAINER", "NESTED_CONTAINER"]) {
        let world = World::with(kind).await;
        let (client, id) = (world.client(), json!({"value": "job", "parent": world.container}));
        let status = async |verb: &str, arguments| {
            client.call(&format!("{verb}_{word}"), arguments).await.status()
        };
        let launch = || json!({"container_id": id, "command": {"value": "cat; echo $MESOS_TASK; exec sleep 999"}});
        assert_eq!(
            [status("LAUNCH", launch()).await, status("LAUNCH", launch()).await],
            [200, 202]
        );
        let stdout = world.sandbox().join("containers/job/stdout");
        until("its output", || std::fs::read_to_string(&stdout).unwrap() == "one\n").await;
        let remove = || status("REMOVE", json!({"container_id": id}));
        assert_eq!(remove().await, 500);
        assert_eq!(client.kill(&id, None).await.0, 200);
        assert_eq!(client.wait(&id).await["state"], "TASK_FAILED");
        assert_eq!([remove().await, remove().await], [200, 404]);
        assert!(!stdout.exists());
        assert_eq!(world.reports()[0], (json!(format!("LAUNCH_{word}")), json!(null)));
        assert_eq!(world.reports()[3], (json!(format!("REMOVE_{word}")), json!(200)));
        world.stop().await;
    }
}
