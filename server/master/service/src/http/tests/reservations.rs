//! Reservations, volumes and quota through both generations of the operator API, and their ACLs.

use model::v1::operations::{self as op, as_volume};
use proto::mesos::v1::agent_info::{Capability, capability};
use proto::mesos::v1::master::call::Type;
use web::auth::Caller;
use web::auth::policy::Action;
use web::auth::policy::samples::{bare_call, denied, matrix};

use super::permissions::{request_as, scheduler_call};
use super::*;

/// A master with an agent that confirms every operation.
async fn ready() -> TestService {
    let cluster = cluster().await;
    let able = Capability { r#type: Some(capability::Type::AgentOperationFeedback.into()) };
    let mut agent = cluster.agent_with("cpus:4;disk:100", vec![able]).await;
    cluster.shared.tracker.spawn(async move {
        loop {
            if let Some(master_frame::Body::ApplyOperation(apply)) = agent.next().await.body {
                let status = pb::OperationStatus {
                    uuid: Some(apply.operation.uuid),
                    state: pb::OperationState::OperationFinished.into(),
                    ..Default::default()
                };
                agent
                    .send(agent_frame::Body::UpdateOperation(link::UpdateOperation { status }))
                    .await;
            }
        }
    });
    cluster
}

fn disk(size: u32) -> pb::Resource {
    op::reserved(&model::Resources::parse(&format!("disk:{size}")).unwrap(), "db", Some("ada"))
        .remove(0)
}

fn volume(size: u32) -> pb::Resource {
    as_volume(disk(size), "one", "data")
}

fn call(name: &str, arguments: &Value) -> String {
    json!({"type": name.to_uppercase(), name: arguments}).to_string()
}

#[tokio::test]
async fn every_call_works_for_those_whom_its_acl_allows() {
    let cluster = ready().await;
    for (name, mut arguments, action, object) in [
        ("reserve_resources", json!({"resources": [disk(30)]}), Action::Reserve, "db"),
        ("create_volumes", json!({"volumes": [volume(10)]}), Action::CreateVolume, "db"),
        (
            "grow_volume",
            json!({"volume": volume(10), "addition": disk(5)}),
            Action::ResizeVolume,
            "db",
        ),
        (
            "shrink_volume",
            json!({"volume": volume(15), "subtract": {"value": 1}}),
            Action::ResizeVolume,
            "db",
        ),
        ("destroy_volumes", json!({"volumes": [volume(14)]}), Action::DestroyVolume, "ada"),
        ("unreserve_resources", json!({"resources": [disk(30)]}), Action::Unreserve, "ada"),
        (
            "update_quota",
            json!({"quota_configs": [{"role": "db", "limits": {"cpus": {"value": 1}}}]}),
            Action::UpdateQuota,
            "db",
        ),
        ("remove_quota", json!({"role": "db"}), Action::UpdateQuota, "db"),
        (
            "set_quota",
            json!({"quota_request": {"role": "db", "guarantee": [cpus(1)]}}),
            Action::UpdateQuota,
            "db",
        ),
    ] {
        arguments["agent_id"] = json!({"value": "m-S0"});
        let call = call(name, &arguments);
        let refused = matrix(true, &[action])
            .into_iter()
            .filter_map(|(caller, is_refused)| is_refused.then_some(caller));
        for caller in refused.chain([denied(action, Some(object))]) {
            assert_eq!(
                request_as(&cluster, &caller, &call).await.status(),
                403,
                "{name}: {caller:?}"
            );
        }
        let answer =
            status_and_text(request_as(&cluster, &denied(action, Some("other")), &call).await)
                .await;
        assert_eq!(
            answer,
            (if action == Action::UpdateQuota { 200 } else { 202 }, String::new()),
            "{name}"
        );
    }
    for (hidden, target) in
        [("db", "/quota"), ("db", &*bare_call("GET_QUOTA")), ("web", &*bare_call("GET_QUOTA"))]
    {
        let (_, text) = status_and_text(
            request_as(&cluster, &denied(Action::GetQuota, Some(hidden)), target).await,
        )
        .await;
        assert_eq!(text.contains("limits"), hidden != "db", "{text}");
    }
}

fn cpus(count: u32) -> Value {
    json!({"name": "cpus", "type": "SCALAR", "scalar": {"value": count}})
}

#[tokio::test]
async fn the_classic_endpoints_answer_with_the_statuses_of_mesos() {
    let cluster = ready().await;
    let form = |field: &str, resource| format!("slaveId=m-S0&{field}={}", json!([resource]));
    let quota = |count| json!({"role": "db", "guarantee": [cpus(count)]}).to_string();
    for (target, body, status, part) in [
        ("POST /reserve", String::new(), 400, "Missing 'slaveId'"),
        ("POST /reserve", form("resources", disk(1)).replace("S0", "S9"), 400, "No agent found"),
        (
            "POST /reserve",
            form("resources", disk(1)).replace("principal", "principle"),
            400,
            "`principle` is unknown",
        ),
        ("POST /reserve", form("resources", disk(101)), 409, "finds `disk:100`"),
        ("GET /reserve", String::new(), 405, "POST"),
        ("POST /master/reserve", form("resources", disk(10)), 202, ""),
        ("POST /create-volumes", form("volumes", volume(10)), 202, ""),
        ("GET /slaves", String::new(), 200, r#""id":"one""#),
        ("POST /unreserve", form("resources", disk(10)), 409, "[volume one]"),
        ("POST /destroy-volumes", form("volumes", volume(10)), 202, ""),
        ("POST /unreserve", form("resources", disk(10)), 202, ""),
        ("POST /quota", quota(5), 409, "the cluster has 4"),
        ("POST /quota", quota(2), 200, ""),
        ("POST /quota", quota(1), 400, "has a quota already"),
        ("GET /quota", String::new(), 200, r#""limits":{"cpus":{"value":2.0}}"#),
        (
            "GET /metrics",
            String::new(),
            200,
            r#"mesos_allocator_quota{role="db",resource="cpus",type="limit"} 2"#,
        ),
        ("DELETE /master/quota/db", String::new(), 200, ""),
        ("DELETE /quota/db", String::new(), 400, "has no quota"),
    ] {
        let (method, path) = target.split_once(' ').unwrap();
        let answer =
            status_and_text(cluster.send(Request::builder().method(method).uri(path), body).await)
                .await;
        assert!(answer.0 == status && answer.1.contains(part), "{target}: {answer:?}");
    }
}

#[tokio::test]
async fn a_frameworks_operation_is_checked_against_the_acls() {
    let cluster = ready().await;
    let (stream, mut events) = cluster.subscribe(JSON).await;
    let status = loop {
        let event = events.next().await;
        if let Some(update) = event.update_operation_status {
            break update.status;
        }
        for offer in event.offers.into_iter().flat_map(|it| it.offers) {
            let reserve = json!({"type": "RESERVE", "id": {"value": "o"}, "reserve": {"resources": [disk(1)]}});
            let accept = json!({"type": "ACCEPT", "framework_id": offer.framework_id, "accept": {"offer_ids": [offer.id], "operations": [reserve]}});
            let caller =
                Caller { acls: denied(Action::Reserve, Some("db")).acls, ..Caller::default() };
            scheduler_call(&cluster, &caller, Some(&stream), &accept).await;
        }
    };
    assert!(status.message().contains("see `reserve_resources` in --acls"), "{status:?}");
}

#[tokio::test]
async fn no_call_answers_501() {
    let cluster = cluster().await;
    for kind in (0..100).filter_map(|number| Type::try_from(number).ok()) {
        let name = kind.as_str_name();
        let response = request_as(&cluster, &Caller::default(), &bare_call(name)).await;
        if response.status() != 200 {
            let (status, text) = status_and_text(response).await;
            assert!(
                status == 400 && (kind == Type::Unknown || text.contains(&name.to_lowercase())),
                "{name}: {status} {text}"
            );
        }
    }
}
