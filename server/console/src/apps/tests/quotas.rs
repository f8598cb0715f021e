//! Roles of groups, their quotas, and agents that are the wrong kind of machine.

use marathon_core::command::{ChangeGroup, GroupChange, GroupUpdate};
use master_core::{Master, StreamId, Switch};
use model::{AttributeValue, Attributes};
use serde_json::{Value, json};

use super::attention::{create, only};
use super::placement::{Consoles, app, marathon, mesos};
use super::*;
use crate::cluster::tests::apply;

/// A core whose group `/shop` enforces its role.
fn shop() -> Arc<Core> {
    let core = marathon(1, &[]);
    core.apply(Command::ChangeGroup(ChangeGroup {
        request: RequestId(1),
        id: AppId::parse("/shop").unwrap(),
        change: GroupChange::Create(GroupUpdate {
            enforces_role: Some(true),
            ..GroupUpdate::default()
        }),
        force: false,
        caller: None,
    }));
    core
}

/// A master with 900 MiB free, of which `shop` is guaranteed 500 and may have 600. Marathon is subscribed to `roles`.
fn master(core: &Core, roles: &[&str]) -> Master {
    let mut master = mesos(1, core);
    let info = json!({"id": {"value": "F-0000"}, "name": "marathon", "user": "root", "roles": roles, "capabilities": [{"type": "MULTI_ROLE"}]});
    let subscribe = serde_json::from_value(json!({"framework_info": info})).unwrap();
    apply(
        &mut master,
        master_core::Command::Subscribe { stream: StreamId::new("s"), subscribe, pid: None },
    );
    let quota = json!({"role": "shop", "guarantees": {"mem": {"value": 500}}, "limits": {"mem": {"value": 600}}});
    let switch =
        Switch::UpdateQuota(serde_json::from_value(json!({"quota_configs": [quota]})).unwrap());
    apply(&mut master, master_core::Command::Operate { request: RequestId(0), switch });
    master
}

/// Both consoles, once the master's answer about roles is known, for which pages hardly wait.
async fn consoles(core: &Arc<Core>, roles: &[&str]) -> Consoles {
    let consoles = Consoles::serving(core, &master(core, roles), |router| router).await;
    consoles.fit("", &app("/a", 1, 1)).await;
    consoles
}

#[tokio::test]
async fn a_top_level_group_shows_its_role_and_quota() {
    let core = shop();
    create(&core, "/shop/eu/web", 0, json!({"role": "shop"}));
    let apps = consoles(&core, &["*", "shop"]).await;
    let page = async |path: &str| get(apps.apps.clone(), path, &[]).await;
    assert_has(
        &page("/ui/apps?group=/shop").await,
        &[
            "Role shop is enforced",
            "Applications with this role: 1.",
            "guarantee 500 MiB of memory, limit 600 MiB",
        ],
    );
    assert!(!page("/ui/apps?group=/shop/eu").await.body.contains("group-role"));
    assert_has(&page("/ui/changes").await, &["group created, enforceRole false → true"]);
}

#[tokio::test]
async fn an_app_says_that_it_waits_for_its_quota_or_for_its_role() {
    let core = shop();
    create(&core, "/shop/web", 1, json!({"role": "shop", "mem": 700}));
    core.advance(5);
    for (roles, words) in [
        (
            &["*", "shop"][..],
            &["The quota of the role shop allows 600 MiB of memory", "/roles?q=shop"][..],
        ),
        (&["*"], &["The master does not let Marathon use the role shop"]),
    ] {
        let consoles = consoles(&core, roles).await;
        for path in ["/ui/apps", "/ui/apps/shop/web", "/ui/apps/shop/web/-/debug"] {
            assert_has(&get(consoles.apps.clone(), path, &[]).await, words);
        }
    }
}

#[tokio::test]
async fn an_app_that_scales_itself_into_its_quota_says_so_and_asks_for_no_more() {
    let (core, rule) = (shop(), json!({"max": 50, "requestsInFlight": 10}));
    create(&core, "/shop/web", 1, json!({"role": "shop", "mem": 700, "autoscale": rule}));
    core.run_with("S0", Role::new("shop"), 1_000);
    let mut web = scaling::Loaded::of(&core);
    assert_eq!([30, 400].map(|it| web.bear(30, &[Some(it)], None)), [3, 3]);
    let page = get(consoles(&core, &["*", "shop"]).await.apps.clone(), "/ui/apps", &[]).await;
    assert_has(
        &page,
        &["has no place for 2 instances", "The quota of the role shop allows 600 MiB"],
    );
}

#[tokio::test]
async fn a_forecast_has_the_guarantee_and_the_limit_of_the_role() {
    let consoles = consoles(&shop(), &["*", "shop"]).await;
    for (id, placed, kind) in [("/shop/new", 6, "quota_limit"), ("/other", 4, "too_little")] {
        let fit = consoles.fit("", &app(id, 9, 100)).await;
        assert_eq!(
            (fit.placed, &json!(fit.apps[0].outlook.why)["kind"]),
            (placed, &json!(kind)),
            "{id}"
        );
    }
}

/// A core that has been offered one agent for an app with `more` in its definition.
fn offered(more: Value, gpus: u32, attributes: &[(&str, &str)]) -> Arc<Core> {
    let (core, mut all) = (Core::new(), Attributes::default());
    attributes
        .iter()
        .for_each(|(name, text)| all.push(*name, AttributeValue::Text((*text).into())));
    create(&core, "/a", 1, more);
    core.apply(Command::Offers(vec![Offer {
        id: OfferId::from("O"),
        agent: AgentId::named("S0").unwrap(),
        host: "host".into(),
        resources: Resources::parse(&format!("cpus:4;mem:4096;gpus:{gpus};ports:[31000-32000]"))
            .unwrap(),
        attributes: Arc::new(all),
        role: Role::any(),
        unavailability: None,
    }]));
    core.advance(5);
    core
}

#[tokio::test]
async fn the_wrong_kind_of_agent_is_not_called_a_constraint() {
    let lacks = model::protocol::LACKS_ATTRIBUTE;
    for (more, attribute, kind) in [
        (json!({"container": {"docker": {"image": "a"}}}), (lacks, "docker"), "no_docker_engine"),
        (json!({}), (lacks, "commands"), "no_mesos_containerizer"),
        (json!({}), (lacks, "upgrade"), "agent_too_old"),
        (json!({}), ("@remote", "true"), "remote_region"),
        (json!({"gpus": 2}), ("rack", "a"), "gpus"),
        (
            json!({"labels": {"GPU_SCHEDULING_BEHAVIOR": "restricted"}}),
            ("rack", "a"),
            "spares_gpus",
        ),
        (json!({"constraints": [["rack", "IS", "b"]]}), ("rack", "a"), "constraints"),
    ] {
        assert_eq!(only(&offered(more, 1, &[attribute])).await["cause"]["why"]["kind"], kind);
    }
}

#[tokio::test]
async fn a_task_shows_its_region_and_zone() {
    let core = offered(json!({}), 0, &[("@region", "east"), ("@zone", "east-1b")]);
    let detail: AppDetail = json(&get(core.router(), "/ui/api/v1/app?id=/a", &[]).await.body);
    let page =
        get(core.router(), &format!("/ui/apps/a/-/tasks/{}", detail.instances[0].task), &[]).await;
    assert_has(&page, &["\"region\">east<", "\"zone\">east-1b<"]);
}
