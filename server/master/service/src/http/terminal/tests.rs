//! The client's side of a terminal, over channels and with a paused clock.

use std::pin::Pin;
use std::task::{Context, Poll};

use axum::extract::ws::Message;
use bytes::Bytes;
use futures_util::{Sink, SinkExt as _, Stream, StreamExt as _, stream};
use proto::mesos::v1::agent::response::WaitContainer;
use tokio::time::{Instant, sleep};
use tokio_util::sync::{PollSendError, PollSender};

use super::calls::Input;
use super::*;

/// One end of a connection that holds one message in each direction.
struct Pipe(PollSender<Message>, mpsc::Receiver<Message>);

fn connection() -> (Pipe, Pipe) {
    let (up, down) = (mpsc::channel(1), mpsc::channel(1));
    (Pipe(PollSender::new(up.0), down.1), Pipe(PollSender::new(down.0), up.1))
}

impl Stream for Pipe {
    type Item = Result<Message, axum::Error>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.1.poll_recv(context).map(|message| message.map(Ok))
    }
}

type Sent = Result<(), PollSendError<Message>>;

impl Sink<Message> for Pipe {
    type Error = PollSendError<Message>;

    fn poll_ready(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Sent> {
        self.0.poll_reserve(context)
    }

    fn start_send(mut self: Pin<&mut Self>, message: Message) -> Sent {
        self.0.send_item(message)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Sent> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Sent> {
        Poll::Ready(Ok(()))
    }
}

#[tokio::test(start_paused = true)]
async fn a_client_that_reads_nothing_can_still_interrupt_and_is_dropped_without_a_backlog() {
    let ((mut client, mut socket), (input, mut inputs)) = (connection(), mpsc::channel(1));
    let (mut taken, start) = (0, Instant::now());
    let flood = stream::repeat(Ok(Bytes::from("y\n"))).inspect(|_| taken += 1);
    let (end, ()) = tokio::join!(socket::carry(&mut socket, input, flood), async {
        sleep(Duration::from_secs(5)).await;
        client.send(Message::binary("\x03")).await.unwrap();
        assert_eq!(inputs.recv().await, Some(Input::Keys("\x03".into())));
    });
    assert_eq!((end.unwrap_err().reason, start.elapsed().as_secs()), (Reason::Disconnected, 95));
    assert!(taken <= 2, "{taken}");
}

#[tokio::test(start_paused = true)]
async fn input_and_output_keep_a_terminal_open_and_pongs_do_not() {
    let ((client, mut socket), (input, _inputs)) = (connection(), mpsc::channel(1));
    let (start, minutes) = (Instant::now(), |count| sleep(Duration::from_mins(count)));
    let output = stream::once(minutes(10)).map(|()| Ok("done".into())).chain(stream::pending());
    let keys = stream::once(minutes(20)).map(|()| Message::binary("q"));
    let (to_master, from_master) = client.split();
    let pongs = from_master.map(|_| Message::Pong(Bytes::new()));
    tokio::spawn(stream::select(pongs, keys).map(Ok).forward(to_master));
    let end = socket::carry(&mut socket, input, output).await.unwrap_err();
    assert_eq!((end.reason, start.elapsed().as_secs()), (Reason::Idle, 35 * 60));
}

#[tokio::test(start_paused = true)]
async fn a_wrong_first_message_is_explained() {
    for (message, expected) in [
        (Message::Pong(Bytes::new()), "within 10s"),
        (Message::binary("ls"), "the first message must be `open`"),
        (Message::text("ls"), "input must be binary"),
        (Message::text(r#"{"open":{"agent":"a"}}"#), "missing field `task`"),
        (Message::text(r#"{"open":{"user":"root"}}"#), "unknown field `user`"),
        (Message::text(r#"{"open":{"size":{"rows":-1}}}"#), "integer `-1`"),
    ] {
        let (mut client, mut socket) = connection();
        client.send(message).await.unwrap();
        let end = socket::opening(&mut socket).await.unwrap_err();
        assert!(end.reason == Reason::Invalid && end.message.contains(expected), "{end:?}");
    }
}

#[test]
fn a_command_is_split_like_a_shell_would_and_nothing_is_expanded() {
    let arguments = |line| calls::command(line).map(|it| it.arguments).map_err(|it| it.reason);
    assert_eq!(
        arguments(" psql -c 'select 1' $HOME").unwrap(),
        ["psql", "-c", "select 1", "$HOME"]
    );
    assert_eq!(arguments("  ").unwrap()[0], "/bin/sh");
    assert_eq!(arguments("echo 'a"), Err(Reason::Invalid));
}

#[test]
fn statuses_are_those_of_a_shell() {
    let status =
        |exit_status| calls::exit(&WaitContainer { exit_status, ..Default::default() }).status;
    assert_eq!(
        [Some(0), Some(3 << 8), Some(9), None].map(status),
        [Some(0), Some(3), Some(137), None]
    );
}

#[test]
fn a_refusal_is_a_sentence_in_whichever_form_it_came() {
    for text in ["try again", r#"{"message":"try again"}"#] {
        let rejection = Rejection::new(http::StatusCode::SERVICE_UNAVAILABLE, text);
        assert_eq!(calls::refusal(rejection), End::new(Reason::Failed, "try again"));
    }
}

#[test]
fn only_a_program_takes_a_command_and_an_archive_gets_no_terminal() {
    use wire::terminal::{Open, Purpose};
    let launch = |purpose, command: &str| {
        let open = Open { purpose, command: command.to_owned(), ..Open::default() };
        let call = calls::launch(&open).map_err(|it| it.reason)?(Default::default());
        let container = call.launch_nested_container_session.unwrap().container.unwrap();
        let parameters = container.docker.into_iter().flat_map(|it| it.parameters);
        Ok((String::from_iter(parameters.map(|it| it.key)), container.tty_info.is_some()))
    };
    assert_eq!(launch(Purpose::OneOff, ""), Ok(("attach".to_owned(), true)));
    assert_eq!(launch(Purpose::Unpack("/a".into()), ""), Ok(("write-as-user".to_owned(), false)));
    assert_eq!(launch(Purpose::OneOff, "top"), Err(Reason::Invalid));
}
