//! The control socket of a local cluster. A request is one line, such as `kill agent-1`. The answer is one line too:
//! `ok` or `failed`, followed by a message.
//!
//! The socket is in the data folder, so only users with write access to that folder can send commands.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use host::tasks::Tasks;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{mpsc, oneshot};

const SOCKET: &str = "control.sock";
const MAX_LINE: u64 = 256;
const DONE: &str = "ok";
const FAILED: &str = "failed";

/// What can be done to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Action {
    /// Kill the process and its containers with SIGKILL.
    Kill,
    /// Kill only the process with SIGKILL.
    KillProcess,
    /// Stop the process with SIGTERM.
    Stop,
    /// Start the process again.
    Start,
}

impl Action {
    const ALL: [(Self, &'static str); 4] = [
        (Self::Kill, "kill"),
        (Self::KillProcess, "kill-process"),
        (Self::Stop, "stop"),
        (Self::Start, "start"),
    ];

    fn word(self) -> &'static str {
        Self::ALL.iter().find(|(action, _)| *action == self).map_or("", |(_, word)| word)
    }

    fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, known)| *known == word).map(|(action, _)| *action)
    }
}

/// A command awaiting its response.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) action: Action,
    pub(super) node: String,
    reply: oneshot::Sender<Result<String, String>>,
}

impl Request {
    /// Answers the client, if it is still connected.
    pub(super) fn answer(self, outcome: Result<String, String>) {
        let _ = self.reply.send(outcome);
    }
}

/// Listens in the data folder. Commands are handled one at a time; when the queue is full, clients wait.
pub(super) fn listen(data: &Path, tasks: &Tasks) -> anyhow::Result<mpsc::Receiver<Request>> {
    let path = data.join(SOCKET);
    // We hold the lock on the data folder, so no other cluster is using it. An existing socket must have been left
    // behind by a cluster that crashed.
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("cannot remove {}", path.display()));
        }
        Ok(()) | Err(_) => {}
    }
    let listener = UnixListener::bind(&path)
        .with_context(|| format!("cannot listen on {}", path.display()))?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
    let (sender, requests) = mpsc::channel(8);
    tasks.spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Err(error) = answer(stream, &sender).await {
                tracing::debug!(%error, "could not answer a control command: {error}");
            }
        }
    });
    Ok(requests)
}

async fn answer(stream: UnixStream, requests: &mpsc::Sender<Request>) -> anyhow::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut line = String::new();
    (&mut stream).take(MAX_LINE).read_line(&mut line).await?;
    let outcome =
        match line.trim().split_once(' ').and_then(|(word, node)| {
            Action::from_word(word).map(|action| (action, node.to_owned()))
        }) {
            Some((action, node)) => {
                let (reply, answer) = oneshot::channel();
                requests.send(Request { action, node, reply }).await?;
                answer.await?
            }
            None => Err(format!("`{}` is not a valid command", line.trim())),
        };
    let (word, text) = match &outcome {
        Ok(text) => (DONE, text),
        Err(text) => (FAILED, text),
    };
    stream.get_mut().write_all(format!("{word} {text}\n").as_bytes()).await?;
    Ok(())
}

/// The data of the cluster that `ekiden local` or `cargo xtask up` has started in `folder`, or in a folder above it.
pub(super) fn nearest(folder: &Path) -> anyhow::Result<PathBuf> {
    // The address of a socket is short, so a relative path stays relative.
    let levels = folder.canonicalize()?.ancestors().count();
    (0..levels)
        .map(|level| folder.join("../".repeat(level)))
        .flat_map(|above| ["ekiden-local", "target/ekiden-local"].map(|data| above.join(data)))
        .find(|data| data.join(SOCKET).exists())
        .context("no local cluster runs in this folder or above it; name the folder of its data with `--data`")
}

/// Sends a command to the cluster running in `data`, and returns its response.
pub(super) async fn send(data: &Path, action: Action, node: &str) -> anyhow::Result<String> {
    let path = data.join(SOCKET);
    let mut stream = UnixStream::connect(&path)
        .await
        .with_context(|| format!("no local cluster runs in {}", data.display()))?;
    stream.write_all(format!("{} {node}\n", action.word()).as_bytes()).await?;
    let mut answer = String::new();
    BufReader::new(stream).read_line(&mut answer).await?;
    match answer.trim_end().split_once(' ') {
        Some((DONE, text)) => Ok(text.to_owned()),
        Some((FAILED, text)) => anyhow::bail!("{text}"),
        Some(_) | None => anyhow::bail!("the cluster stopped before it could run the command"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_command_reaches_the_cluster_and_the_client_gets_the_response() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = Tasks::default();
        let mut requests = listen(folder.path(), &tasks).unwrap();
        let client = tokio::spawn({
            let data = folder.path().to_owned();
            async move { send(&data, Action::KillProcess, "agent-1").await }
        });
        let request = requests.recv().await.unwrap();
        assert_eq!((request.action, request.node.as_str()), (Action::KillProcess, "agent-1"));
        request.answer(Ok("all done".to_owned()));
        assert_eq!(client.await.unwrap().unwrap(), "all done");
    }

    #[tokio::test]
    async fn a_failed_command_returns_an_error_to_the_client() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = Tasks::default();
        let mut requests = listen(folder.path(), &tasks).unwrap();
        let client = tokio::spawn({
            let data = folder.path().to_owned();
            async move { send(&data, Action::Kill, "agent-9").await }
        });
        let request = requests.recv().await.unwrap();
        request.answer(Err("this cluster has no node `agent-9`".to_owned()));
        let error = client.await.unwrap().unwrap_err();
        assert_eq!(error.to_string(), "this cluster has no node `agent-9`");
    }

    #[tokio::test]
    async fn sending_a_command_fails_if_no_cluster_is_running() {
        let folder = tempfile::tempdir().unwrap();
        let error = send(folder.path(), Action::Stop, "master-1").await.unwrap_err();
        assert!(error.to_string().contains("no local cluster runs in"), "{error}");
    }

    #[test]
    fn the_cluster_of_a_clone_is_found_from_below_unless_another_is_nearer() {
        let clone = tempfile::tempdir().unwrap();
        let example = clone.path().join("docs/clock");
        std::fs::create_dir_all(&example).unwrap();
        for data in [clone.path().join("target/ekiden-local"), example.join("ekiden-local")] {
            std::fs::create_dir_all(&data).unwrap();
            std::fs::write(data.join(SOCKET), "").unwrap();
            assert_eq!(
                nearest(&example).unwrap().canonicalize().unwrap(),
                data.canonicalize().unwrap()
            );
        }
    }
}
