//! Launches on the cluster's network.

use model::protocol::Addressee;
use model::{AppId, copying};
use overlay::feed::Feed;
use overlay::messages::{Condition, Notice};
use overlay::{Endpoint, Entry, Machine, Member, Seat, Service};
use proto::link::{ExecutorMessage, RunTask, master_frame};
use proto::mesos::v1;

use super::harness::*;
use crate::container::{ContainerName, ContainerSpec};
use crate::fixtures::{marathon, nginx_task};
use crate::{Command, Effect, Spec, Step};

impl Harness {
    fn run_attached(&mut self, number: u8, role: &str) -> ContainerName {
        let mut task = nginx_task(&format!("shop_web.instance-{number}._app.1"), 31_000);
        let docker = task.container.as_mut().unwrap().docker.as_mut().unwrap();
        docker.parameters.push(v1::Parameter { key: "net".into(), value: overlay::NAME.into() });
        let framework = v1::FrameworkInfo { roles: vec![role.into()], ..marathon() };
        let run =
            RunTask { framework, task, launch_id: number.to_string(), executor_launch_id: None };
        launch(&self.answer(master_frame::Body::RunTask(Box::new(run)))).container
    }

    /// Delivers a map with these instances, and ends the set-up for it.
    fn publish(&mut self, numbers: &[u8], condition: Condition) -> Vec<Effect> {
        self.publish_in(Feed::default(), numbers, condition)
    }

    fn publish_in(&mut self, mut feed: Feed, numbers: &[u8], condition: Condition) -> Vec<Effect> {
        let app = AppId::parse("/shop/web").unwrap();
        let machine = Machine {
            is_mute: false,
            address: [127, 0, 0, 11].into(),
            subnet: "10.64.5.0/24".parse().ok(),
        };
        feed.set(Entry::Machine("S5".into(), Some(machine)));
        feed.set(Entry::Service(Service::App(app.clone()), Some([10, 80, 0, 9].into())));
        for number in numbers {
            let endpoint = Endpoint {
                agent: "S5".into(),
                is_attached: true,
                address: None,
                weight: 0,
                forwards: Vec::new(),
            };
            feed.set(Entry::Endpoint(
                app.clone(),
                format!("shop_web.instance-{number}").parse().unwrap(),
                Some(endpoint),
            ));
        }
        let early = self.answer(master_frame::Body::ExecutorMessage(ExecutorMessage {
            framework_id: framework(),
            executor_id: v1::ExecutorId { value: Addressee::Network.id().to_owned() },
            data: copying::encode(&Notice::Update(feed.after(None).unwrap())),
        }));
        assert!(
            matches!(early[..], [Effect::Journal(_), Effect::SetUpNetwork { .. }]),
            "{early:?}"
        );
        self.apply(Command::NetworkSetUp(condition, Default::default()))
    }
}

fn waiting() -> (Harness, ContainerName) {
    let mut harness = Harness::admitted();
    let name = harness.run_attached(1, copying::ROLE);
    assert_eq!(created(&harness.prepared(&name)), None);
    harness.apply(Command::NetworkSetUp(Condition::Working, Default::default()));
    (harness, name)
}

fn created(effects: &[Effect]) -> Option<ContainerSpec> {
    effects.iter().find_map(|effect| {
        let Effect::Launch(Step::Create, launch) = effect else { return None };
        if let Spec::Docker(spec) = &launch.spec { Some((**spec).clone()) } else { None }
    })
}

#[test]
fn a_container_waits_for_its_map_and_its_address_is_not_reused_even_after_a_restart() {
    let (mut harness, first) = waiting();
    assert_eq!(created(&harness.publish(&[], Condition::Working)), None);
    let options = created(&harness.publish(&[1, 2], Condition::Working)).unwrap().options;
    assert_eq!(
        [&options.ip.unwrap(), &options.dns[0], &options.extra_hosts[0]],
        ["10.64.5.2", "10.80.0.1", "web:10.80.0.9"]
    );
    let before = harness.agent.snapshot().network;
    assert_eq!(before.asker_at([10, 64, 5, 2].into()).unwrap().app.as_str(), "/shop/web");

    harness.ended(&first, 0);
    harness.journal = harness.agent.checkpoint();
    harness.restart();
    assert_eq!(harness.agent.snapshot().network.map, before.map);
    harness.reconnect();
    harness.apply(Command::NetworkSetUp(Condition::Working, Default::default()));
    let second = harness.run_attached(2, copying::ROLE);
    assert!(matches!(
        harness.prepared(&second).pop(),
        Some(Effect::SetUpNetwork { is_review: true, .. })
    ));
    let reviewed = harness.apply(Command::NetworkSetUp(Condition::Working, Default::default()));
    assert_eq!(created(&reviewed).unwrap().options.ip.unwrap(), "10.64.5.3");
}

#[test]
fn a_member_asks_only_the_agents_for_names_and_the_rules_learn_its_address_at_once() {
    let (mut feed, app) = (Feed::default(), AppId::parse("/shop/web").unwrap());
    let zones = [("shop_default".to_owned(), Seat::default())].into();
    feed.set(Entry::Member(app.clone(), Some(Member { zones, ..Member::default() })));
    let effects = waiting().0.publish_in(feed, &[1], Condition::Working);
    let spec = created(&effects).unwrap();
    assert!(spec.options.extra_hosts.is_empty());
    assert!(spec.volumes.iter().any(|it| it.target == "/etc/resolv.conf"));
    let Some(Effect::SetUpNetwork { plan: Some(plan), .. }) = effects.last() else {
        panic!("{effects:?}")
    };
    assert_eq!(plan.tenants, [([10, 64, 5, 2].into(), app)].into());
}

#[test]
fn a_task_that_cannot_be_attached_fails_with_the_reason() {
    let broken = waiting().0.publish(&[1], Condition::Broken("no nft".into()));
    let (mut unanswered, name) = waiting();
    let overdue = unanswered.apply(Command::TimerFired(crate::Timer::AwaitNetwork(name)));
    let mut harness = Harness::admitted();
    let foreign = harness.run_attached(1, "spark");
    for (effects, words) in [
        (broken, "no nft"),
        (overdue, "within 90 s"),
        (harness.prepared(&foreign), "only for Marathon"),
    ] {
        assert!(update(&effects).status.message().contains(words), "{effects:?}");
    }
}
