//! Task groups, and what offers say about the agents that could run them.

use model::protocol::LACKS_ATTRIBUTE;
use model::v1::resources_to_v1;
use proto::link::{self, agent_frame};
use proto::mesos::v1 as pb;
use serde_json::{from_value, json};

use super::*;
use crate::Effect;
use crate::executors::tests::end_of;
use crate::fixture::*;

const TOTAL: &str = "cpus:4;mem:1000;ports:[1-9]";

fn pod(tasks: &[TaskInfo]) -> LaunchGroup {
    let own = resources_to_v1(&resources("cpus:1;ports:[1-1]"), None);
    let executor = json!({"type": "DEFAULT", "executor_id": {"value": "e"}, "resources": own});
    from_value(json!({"executor": executor, "task_group": {"tasks": tasks}})).unwrap()
}

fn launch(cluster: &mut TestMaster, group: LaunchGroup) -> Vec<Effect> {
    cluster.wait(6);
    let r#type = Some(pb::offer::operation::Type::LaunchGroup.into());
    let operation =
        pb::offer::Operation { r#type, launch_group: Some(group), ..Default::default() };
    cluster.accept_with(&[cluster.offer_on("m-S0")], vec![operation])
}

fn sent(effects: &[Effect]) -> RunGroup {
    let [master_frame::Body::RunGroup(run)] = frames(effects)[..] else { panic!("{effects:?}") };
    RunGroup::clone(run)
}

fn with_agent(mut cluster: TestMaster, agent: link::AgentDescription) -> (TestMaster, Vec<Effect>) {
    let (link, nonce) = (cluster.open_link(), "n".into());
    let register =
        agent_frame::Body::Register(link::Register { agent, nonce, ..Default::default() });
    let mut effects = cluster.first_frame(link, register);
    effects.extend(cluster.wait(1));
    (cluster, effects)
}

#[test]
fn a_group_goes_out_in_one_frame_and_its_executor_is_booked_once() {
    let mut cluster = cluster().agent(TOTAL).framework("F");
    let first = sent(&launch(&mut cluster, pod(&[task("a", "cpus:1"), task("b", "mem:100")])));
    assert!(
        first.executor_launch_id == first.launch_id
            && first.tasks.iter().all(|it| it.executor.is_none())
    );
    assert_eq!(cluster.get_task("b").executor_id(), Some("e"));
    let second = sent(&launch(&mut cluster, pod(&[task("c", "cpus:1")])));
    assert!(second.executor_launch_id == first.launch_id && second.launch_id != first.launch_id);
    let used = |cluster: &TestMaster| {
        cluster.get_framework().held().map(|(_, it)| it.cpus().thousandths()).sum::<i64>()
    };
    assert_eq!(used(&cluster), 3_000);
    let end = end_of(&link::HeldExecutor { info: first.executor, launch_id: first.launch_id });
    cluster.frame(crate::LinkId(0), agent_frame::Body::ExecutorEnded(end));
    assert_eq!(used(&cluster), 2_000);
}

#[test]
fn one_problem_refuses_every_task_of_the_group() {
    let with = |other| pod(&[task("a", "cpus:1"), other]);
    let edited = |change: fn(&mut ExecutorInfo)| {
        let mut group = with(task("b", "cpus:1"));
        change(&mut group.executor);
        group
    };
    let container = from_value(json!({"type": "DOCKER", "docker": {"image": "a"}})).unwrap();
    for (group, problem) in [
        (with(task("a", "cpus:1")), "duplicate ID"),
        (with(task("e", "cpus:1")), "choose another TaskID"),
        (with(task("b", "cpus:2.5")), "required by task group and its executor"),
        (with(task("b", "ports:[1-1]")), "overlapping"),
        (with(task("b", "gpus:0.5")), "must be an unsigned integer"),
        (with(TaskInfo { container, ..task("b", "cpus:1") }), "Docker ContainerInfo"),
        (edited(|it| it.r#type = None), "'ExecutorInfo.type' must be set"),
        (edited(|it| it.command = Some(Default::default())), "must not be set"),
    ] {
        let mut cluster = cluster().agent(TOTAL).framework("F");
        let effects = launch(&mut cluster, group);
        let is_refusal = |it: &&pb::TaskStatus| {
            it.reason() == Reason::TaskGroupInvalid && it.message().contains(problem)
        };
        assert_eq!(
            updates(&effects).into_iter().filter(is_refusal).count(),
            2,
            "{:?}",
            sent_updates(&effects)
        );
        assert_eq!(cluster.get_framework().held().count(), 0);
    }
}

#[test]
fn an_agent_that_is_more_than_one_release_behind_gets_no_task_and_its_offers_say_so() {
    for (release, runs_services, lacks) in [
        (Some("0.1.0"), Some(true), "docker/upgrade"),
        (None, None, "docker/upgrade"),
        (None, Some(true), "docker"),
        (Some(model::release::VERSION), None, "docker"),
    ] {
        let agent = link::AgentDescription {
            release: release.map(str::to_owned),
            runs_services,
            lacks_docker: Some(true),
            ..description(5051, TOTAL)
        };
        let (mut cluster, effects) = with_agent(cluster().framework("F"), agent);
        let attribute = offers(&effects)[0].attributes.iter().find(|it| it.name == LACKS_ATTRIBUTE);
        assert_eq!(attribute.unwrap().text.as_ref().unwrap().value, lacks);
        let of_group = launch(&mut cluster, pod(&[task("a", "cpus:0.1")]));
        for effects in [of_group, cluster.launch(&[task("b", "cpus:0.1")])] {
            let is_refused = sent_updates(&effects).concat().contains("gets no new tasks");
            assert_eq!(is_refused, lacks != "docker", "{release:?}");
        }
    }
}

#[test]
fn an_agent_in_another_region_is_offered_only_to_frameworks_that_know_regions() {
    let domain = |region: &str| {
        from_value::<Option<pb::DomainInfo>>(
            json!({"fault_domain": {"region": {"name": region}, "zone": {"name": "a"}}}),
        )
        .unwrap()
    };
    for (region, is_aware, is_offered) in
        [("eu", false, true), ("us", false, false), ("us", true, true)]
    {
        let (mut cluster, mut config, mut info) = (cluster(), config("m"), framework_info("F"));
        config.master.domain = domain("eu");
        cluster.restart(config, 0);
        info.capabilities.extend(is_aware.then(|| {
            from_value::<pb::framework_info::Capability>(json!({"type": "REGION_AWARE"})).unwrap()
        }));
        let subscribed = cluster.subscribe(info);
        assert_eq!(
            events(&subscribed)[0]
                .subscribed
                .as_ref()
                .unwrap()
                .master_info
                .as_ref()
                .unwrap()
                .domain,
            domain("eu")
        );
        let mut agent = description(5051, TOTAL);
        agent.info.domain = domain(region);
        let (cluster, effects) = with_agent(cluster, agent);
        let possible = crate::view::possible_offers(
            &cluster.master.snapshot(),
            &cluster.get_framework(),
            &"*".into(),
        );
        let expected = Vec::from_iter(is_offered.then(|| domain(region)));
        assert_eq!(Vec::from_iter(offers(&effects).iter().map(|it| it.domain.clone())), expected);
        assert_eq!(Vec::from_iter(possible.into_iter().map(|it| it.domain)), expected);
    }
}
