//! Pauses and leases, on a real command that has mounted a volume.

use std::fs;
use std::time::Duration;

use agent_core::container::{Exit, ProcessExit, VolumeMount};
use containerizer::{Containerizer, Warden};
use executor::Status;
use executor::users::{signal_all, users_of};
use rustix::process::Signal;
use rustix::time::{ClockId, clock_gettime};

use crate::commands::{NAME, World};

const LONG: Duration = Duration::from_secs(300);

struct Writer {
    world: World,
    volume: Vec<String>,
    warden: Warden,
}

impl Writer {
    async fn start() -> Self {
        let world = World::new();
        let name =
            format!("db{}", world.folder.path().file_name().expect("it has a name").display());
        let source = world.folder.path().join(&name);
        fs::create_dir(&source).expect("the folder must be created");
        let mut spec = world.spec("sleep 300 & while :; do echo x >> data/log; sleep 0.01; done");
        spec.volumes = vec![VolumeMount {
            source: source.display().to_string(),
            target: "data".into(),
            is_writable: true,
        }];
        world.process.create_process(&spec).await.expect("the command must be created");
        world.process.start(NAME).await.expect("the command must start");
        let this = Self {
            warden: Warden::open(world.folder.path().join("warden"), &[]),
            world,
            volume: vec![name],
        };
        this.writes().await;
        this
    }

    fn written(&self) -> u64 {
        self.world
            .folder
            .path()
            .join(&self.volume[0])
            .join("log")
            .metadata()
            .map_or(0, |it| it.len())
    }

    fn stopped(&self) -> Vec<bool> {
        let states =
            users_of(&self.volume).into_iter().filter_map(|(_, pid)| Status::of(pid).ok()?);
        states.map(|it| it.state == 'T').collect()
    }

    /// Waits until it is at work, with all its processes.
    async fn writes(&self) {
        let before = self.written();
        let progress = async {
            while self.written() < before + 4 || self.stopped().contains(&true) {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), progress)
            .await
            .expect("the command must go on");
    }
}

fn from_now(time: Duration) -> Duration {
    Duration::try_from(clock_gettime(ClockId::Boottime)).expect("the clock is positive") + time
}

#[tokio::test]
async fn a_pause_stops_every_process_and_ends_whatever_becomes_of_the_agent() {
    let it = Writer::start().await;
    let pause = async |limit| it.warden.pause(it.volume.clone(), limit).await.unwrap();
    let held = pause(LONG).await.unwrap();
    assert!(held.has_users && it.stopped().len() >= 2 && !it.stopped().contains(&false));
    assert!(held.end().await.unwrap());
    it.writes().await;

    // A dead agent closes the pipe, as this does.
    drop(pause(LONG).await.unwrap());
    it.writes().await;

    let hung = pause(Duration::from_millis(500)).await;
    it.writes().await;
    if let Some(hung) = hung {
        assert!(!hung.end().await.unwrap(), "the pause has not lasted");
    }

    // What is left if the pausing process is killed together with the agent.
    fs::write(it.world.folder.path().join("warden/paused/note"), &it.volume[0]).unwrap();
    signal_all(&users_of(&it.volume), Signal::STOP);
    Warden::open(it.world.folder.path().join("warden"), &[]);
    it.writes().await;
    it.world.process.remove(NAME).await.unwrap();
}

#[tokio::test]
async fn the_guard_kills_only_the_users_of_a_lease_that_has_ended() {
    let (it, other) = (Writer::start().await, Writer::start().await);
    it.warden.guard(&other.volume[0], from_now(LONG)).await.unwrap();
    it.warden.guard(&it.volume[0], from_now(LONG)).await.unwrap();
    let until = from_now(Duration::from_millis(600));
    it.warden.guard(&it.volume[0], until).await.unwrap();
    assert_eq!(it.world.process.wait(NAME).await, Exit::Process(ProcessExit::Signaled(9)));
    assert!(from_now(Duration::ZERO) >= until);
    other.writes().await;
    for writer in [&it, &other] {
        it.warden.release(&writer.volume[0]).await.unwrap();
        writer.world.process.remove(NAME).await.unwrap();
    }
    // The lock is free once the guard has left.
    let leases = fs::File::open(it.world.folder.path().join("warden/leases")).unwrap();
    tokio::task::spawn_blocking(move || leases.lock()).await.unwrap().unwrap();
}
