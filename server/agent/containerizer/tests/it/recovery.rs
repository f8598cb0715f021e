//! A restarted agent finds its containers again.

use std::time::Duration;

use agent_core::container::{Exit, FoundState};
use containerizer::{Containerizer, Docker, DockerConfig};

use crate::engine::{Fixture, LABEL};

#[tokio::test]
async fn an_agent_finds_its_own_containers_again_and_no_others() {
    let (fixture, other) = (Fixture::new(), Fixture::new());
    let running = fixture.shell("runs", "sleep 60");
    let ended = fixture.shell("ended", "exit 7");
    let created = fixture.shell("made", "sleep 60");
    let foreign = other.shell("foreign", "sleep 60");
    for spec in [&running, &ended, &created, &foreign] {
        fixture.docker.create(spec).await.unwrap();
    }
    fixture.docker.start(&running.name).await.unwrap();
    fixture.docker.start(&ended.name).await.unwrap();
    fixture.docker.wait(&ended.name).await;

    let restarted = Docker::new(DockerConfig::default());
    let mut found = restarted.containers(LABEL, &fixture.id).await.unwrap();
    found.sort_by(|a, b| a.name.cmp(&b.name));
    let states: Vec<_> =
        found.iter().map(|container| (container.name.as_str(), container.state)).collect();
    assert_eq!(
        states,
        [
            (ended.name.as_str(), FoundState::Exited),
            (created.name.as_str(), FoundState::Created),
            (running.name.as_str(), FoundState::Running),
        ]
    );
    assert_eq!(found[0].labels["ekiden.task"], "ended");
    assert_eq!(restarted.wait(&ended.name).await, Exit::Exited { status: 7, out_of_memory: false });
}

#[tokio::test]
async fn a_container_with_a_known_name_is_found_again_and_leaves_that_to_its_successor() {
    let fixture = Fixture::new();
    let known = format!("known-{}", fixture.id);
    let named = |task: &str| {
        let mut spec = fixture.shell(task, "sleep 60");
        spec.labels.insert(agent_core::container::NAME_LABEL.to_owned(), spec.name.clone());
        spec.options.known_name = Some(known.clone());
        spec
    };
    let holder = || {
        crate::engine::docker(&[
            "inspect",
            "-f",
            "{{index .Config.Labels \"ekiden.name\"}}",
            &known,
        ])
    };
    let [old, new, other] =
        ["db.instance-1._app.1", "db.instance-2._app.1", "web.instance-3._app.1"].map(named);
    fixture.docker.create(&old).await.unwrap();

    let restarted = Docker::new(DockerConfig::default());
    assert_eq!(restarted.containers(LABEL, &fixture.id).await.unwrap()[0].name, old.name);
    for (spec, expected) in [(&old, &old), (&other, &old), (&new, &new)] {
        restarted.create(spec).await.unwrap();
        restarted.start(&spec.name).await.unwrap();
        assert_eq!(holder(), expected.name);
    }
    assert_eq!(restarted.containers(LABEL, &fixture.id).await.unwrap().len(), 3);
    restarted.stop(&new.name, Duration::ZERO).await.unwrap();
    assert!(matches!(restarted.wait(&new.name).await, Exit::Exited { .. }));
    assert_eq!(holder(), "");
}

#[tokio::test]
async fn a_container_that_has_run_is_not_started_again() {
    let fixture = Fixture::new();
    let spec = fixture.shell("once", "echo run >> /mnt/mesos/sandbox/runs");
    fixture.docker.create(&spec).await.unwrap();
    for _ in 0..3 {
        fixture.docker.start(&spec.name).await.unwrap();
        fixture.docker.wait(&spec.name).await;
    }
    assert_eq!(fixture.file("runs"), "run\n");
}

#[tokio::test]
async fn a_container_removed_by_hand_has_vanished() {
    let fixture = Fixture::new();
    let spec = fixture.shell("removed", "sleep 60");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.remove(&spec.name).await.unwrap();
    fixture.docker.remove(&spec.name).await.expect("removing a container twice must succeed");
    let exit = tokio::time::timeout(Duration::from_secs(20), fixture.docker.wait(&spec.name))
        .await
        .unwrap();
    assert_eq!(exit, Exit::Vanished);
    fixture
        .docker
        .stop(&spec.name, Duration::ZERO)
        .await
        .expect("stopping a removed container must succeed");
}

#[tokio::test]
async fn kill_skips_the_containers_sigterm_handler() {
    let fixture = Fixture::new();
    let spec = fixture.shell("killed", "trap 'exit 0' TERM; while true; do sleep 1; done");
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    fixture.docker.kill(&spec.name).await.unwrap();
    let exit = fixture.docker.wait(&spec.name).await;
    assert_eq!(exit, Exit::Exited { status: 137, out_of_memory: false });
    fixture.docker.kill(&spec.name).await.expect("killing a container twice must succeed");
    fixture.docker.kill("mesos-no-such").await.expect("killing an unknown container must succeed");
}

#[tokio::test]
async fn the_containers_of_an_agent_have_a_cgroup_of_their_own() {
    let fixture = Fixture::new();
    let cgroup = format!("agent-{}", fixture.id);
    let docker =
        Docker::new(DockerConfig { cgroup: Some(cgroup.clone()), ..DockerConfig::default() });
    let spec = fixture.shell("in-a-cgroup", "cat /proc/self/cgroup > /mnt/mesos/sandbox/cgroup");
    docker.create(&spec).await.unwrap();
    docker.start(&spec.name).await.unwrap();
    assert_eq!(docker.wait(&spec.name).await, Exit::Exited { status: 0, out_of_memory: false });
    let described = docker.inspect(&spec.name).await.unwrap().json;
    assert!(
        described.contains(&format!("/ekiden/{cgroup}")) || described.contains("ekiden-agent"),
        "{described}"
    );
}
