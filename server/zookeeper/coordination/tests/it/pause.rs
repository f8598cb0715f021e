//! Tests a process that is paused for two seconds, as can happen under a debugger or on a machine that is swapping.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use bytes::Bytes;
use coordination::Election;
use model::RecordWrite;
use rustix::process::{Pid, Signal, kill_process};

use crate::node;

/// The test starts itself again as the child process, with the folder to write to in this variable.
const FOLDER: &str = "EKIDEN_TEST_PAUSED_WRITER";

/// The body of the child process: becomes the leader, writes while it holds its lease, and prints what happens.
#[expect(clippy::print_stdout, reason = "the test reads it")]
async fn write_until_killed(folder: &Path) {
    let node = node(folder).await;
    let session = node.session();
    let mut next = session.load("/paused").iter().count();
    loop {
        let leadership = session.campaign(Election::Mesos, Bytes::new()).await.unwrap();
        let lease = leadership.lease();
        println!("leads {}", leadership.epoch.0);
        loop {
            if !lease.is_held() {
                println!("suspended");
                tokio::select! {
                    () = lease.held() => println!("resumed"),
                    () = leadership.lost() => break,
                }
            }
            let write = vec![RecordWrite::put(format!("/paused/{next:06}"), next.to_string())];
            match session.write(&leadership.fence, write).await {
                Ok(_) => println!("acknowledged {next}"),
                Err(error) => {
                    println!("refused {error}");
                    break;
                }
            }
            next += 1;
            std::io::stdout().flush().unwrap();
        }
    }
}

struct Paused {
    child: Child,
    lines: Receiver<String>,
    seen: Vec<String>,
}

impl Paused {
    fn start(folder: &Path) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "pause::a_process_paused_for_two_seconds_resumes_and_loses_nothing",
                "--nocapture",
            ])
            .env(FOLDER, folder)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap()).lines();
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            output.map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Self { child, lines, seen: Vec::new() }
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Reads the output until this many writes are acknowledged.
    fn until_acknowledged(&mut self, count: usize) {
        while self.acknowledged().count() < count {
            self.seen.push(self.lines.recv().expect("the child must continue"));
        }
    }

    fn acknowledged(&self) -> impl Iterator<Item = usize> {
        self.seen.iter().filter_map(|line| line.strip_prefix("acknowledged ")?.parse().ok())
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_process_paused_for_two_seconds_resumes_and_loses_nothing() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        return write_until_killed(folder.as_ref()).await;
    }
    let folder = tempfile::tempdir().unwrap();
    let mut paused = Paused::start(folder.path());
    paused.until_acknowledged(50);
    paused.signal(Signal::STOP);
    tokio::time::sleep(Duration::from_secs(2)).await;
    // Drain the lines that the process printed before it was paused. Any lines read later must then have been printed
    // after it resumed.
    let before: Vec<_> = paused.lines.try_iter().collect();
    paused.seen.extend(before);
    let before = paused.acknowledged().count();
    paused.signal(Signal::CONT);
    paused.until_acknowledged(before + 50);
    let last = paused.acknowledged().last().unwrap();
    assert!(
        paused.acknowledged().eq(0..=last),
        "each write must be acknowledged once and in order"
    );
    assert!(paused.seen.iter().all(|line| !line.starts_with("refused")), "{:?}", paused.seen);
    // The child process may notice that its lease expired during the pause, or the lease may be renewed before the
    // child checks it. In both cases, the child must have been elected only once.
    assert_eq!(paused.seen.iter().filter(|line| line.starts_with("leads")).count(), 1);
    drop(paused);
    let node = node(folder.path()).await;
    assert!(node.session().load("/paused").iter().count() > last);
}
