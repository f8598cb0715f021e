//! Changes the limits of running Docker containers, and reads them back from the kernel and the engine.
#![expect(clippy::unwrap_used, reason = "a test cannot continue if the engine does not answer")]

use std::time::Duration;

use agent_core::container::ContainerSpec;
use containerizer::{Containerizer, Error};

use crate::engine::{Fixture, docker};
use crate::resized_commands::{assert_enforced, limits, steps};

async fn start(fixture: &Fixture, name: &str, change: impl FnOnce(&mut ContainerSpec)) -> String {
    let mut spec = fixture.shell(name, "exec sleep 1000");
    change(&mut spec);
    fixture.docker.create(&spec).await.unwrap();
    fixture.docker.start(&spec.name).await.unwrap();
    spec.name
}

fn field(name: &str, path: &str) -> String {
    docker(&["inspect", "--format", &format!("{{{{json .{path}}}}}"), name])
}

#[tokio::test]
async fn a_containers_limits_follow_each_resize_but_its_hard_memory_limit_never_goes_down() {
    let fixture = Fixture::new();
    let name = start(&fixture, "steps", |_| {}).await;
    let pid = field(&name, "State.Pid");
    for (asked, expected) in steps() {
        fixture.docker.resize(&name, asked).await.unwrap();
        assert_enforced(&pid, expected);
        let reservation = field(&name, "HostConfig.MemoryReservation").parse().ok();
        assert_eq!(reservation, expected.memory_reservation_bytes);
    }
}

#[tokio::test]
async fn a_resized_container_keeps_its_swap_and_its_cpu_parameters() {
    let fixture = Fixture::new();
    let asked = limits(512, Some(50_000), Some(128));
    let name = start(&fixture, "period", |spec| {
        spec.options.memory_swap_bytes = Some(40 << 20);
        spec.options.cpu_period = Some(50_000);
    })
    .await;
    fixture.docker.resize(&name, asked).await.unwrap();
    assert_eq!(field(&name, "HostConfig.MemorySwap"), (136 << 20).to_string());
    assert_eq!(field(&name, "HostConfig.CpuQuota"), "25000");

    let name = start(&fixture, "cpus", |spec| {
        spec.options.memory_swap_bytes = Some(-1);
        spec.options.nano_cpus = Some(250_000_000);
    })
    .await;
    fixture.docker.resize(&name, asked).await.unwrap();
    assert_eq!(field(&name, "HostConfig.Memory"), (128 << 20).to_string());
    assert_eq!(field(&name, "HostConfig.MemorySwap"), "-1");
    assert_eq!(field(&name, "HostConfig.NanoCpus"), "250000000");
}

#[tokio::test]
async fn a_refused_resize_is_an_error_only_while_the_container_runs() {
    let fixture = Fixture::new();
    let name = start(&fixture, "ended", |_| {}).await;
    let too_small = limits(512, None, Some(1));
    let refused = fixture.docker.resize(&name, too_small).await;
    assert!(matches!(refused, Err(Error::Refused { .. })), "{refused:?}");
    fixture.docker.stop(&name, Duration::ZERO).await.unwrap();
    fixture.docker.resize(&name, too_small).await.unwrap();
    fixture.docker.remove(&name).await.unwrap();
    fixture.docker.resize(&name, too_small).await.unwrap();
}
