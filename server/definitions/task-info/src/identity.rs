//! The options of `docker run` that say who an instance of a service is.

use model::standing::Standing;
use proto::mesos::v1::Parameter;
use run_spec::{Docker, Networking};

use crate::Launch;

/// Compose takes a container for its own only if that has `….config-hash` too, which is therefore left out.
const COMPOSE: &str = "com.docker.compose";

/// What the agent is told. Only one container can have a name, so the first instance of an app gets it.
pub(super) fn standing(launch: &Launch) -> Standing {
    let identity = launch.spec().identity().filter(|_| launch.standing.number == Some(1));
    let container_name = identity.and_then(|it| it.container_name.clone());
    let namespaces = launch.spec().service().map(|it| it.machine.namespaces()).unwrap_or_default();
    Standing { namespaces, container_name, ..launch.standing.clone() }
}

/// They go before the definition's own, which win.
pub(super) fn parameters(launch: &Launch, docker: &Docker) -> Vec<Parameter> {
    let Some(identity) = launch.spec().identity() else { return Vec::new() };
    // A job's run is what Compose would call the first container of its service.
    let number = launch.standing.number.unwrap_or(1);
    let has = |keys: &[&str], value: &str| {
        docker.parameters.iter().any(|it| keys.contains(&&*it.key) && it.value == value)
    };
    let is_on_host = matches!(launch.spec().networking(), Networking::Host { .. })
        && !has(&["net", "network"], "none");
    // As under Docker, a container has the name of the machine or the container whose namespaces it uses.
    let is_guest = is_on_host || has(&["uts"], "host") || launch.spec().network_of().is_some();
    let host = if is_guest { identity.hostname.clone() } else { identity.host(number) };
    let labels = identity.project.iter().zip(&identity.service).flat_map(|(project, service)| {
        [
            format!("{COMPOSE}.project={project}"),
            format!("{COMPOSE}.service={service}"),
            format!("{COMPOSE}.container-number={number}"),
        ]
    });
    let all = host.map(|it| ("hostname", it)).into_iter().chain(labels.map(|it| ("label", it)));
    all.map(|(key, value)| Parameter { key: key.to_owned(), value }).collect()
}

#[cfg(test)]
mod tests {
    use model::protocol::OwnLabel;
    use model::standing::Standing;
    use proto::mesos::v1::TaskInfo;
    use serde_json::{Value, json};

    use crate::task_info;
    use crate::tests::launch;

    fn task(mode: &str, hostname: Option<&str>, number: Option<u32>) -> TaskInfo {
        let identity = json!({"name": "shop-web", "project": "shop", "service": "web", "hostname": hostname, "containerName": "site"});
        let app: Value = json!({"id": "/web/nginx", "networks": [{"mode": mode}],
            "container": {"type": "DOCKER", "docker": {"image": "x"}},
            "labels": {OwnLabel::Standing.key(): r#"{"guestOf":"theirs"}"#},
            "service": {"identity": identity}});
        let mut launch = launch(app, &[1]);
        launch.standing.number = number;
        task_info(&launch).unwrap()
    }

    fn values(task: &TaskInfo, key: &str) -> Vec<String> {
        let all = task.container.clone().unwrap().docker.unwrap().parameters.into_iter();
        all.filter(|it| it.key == key && !it.value.starts_with("MESOS"))
            .map(|it| it.value)
            .collect()
    }

    #[test]
    fn a_container_has_its_lasting_name_unless_it_has_another() {
        let host = |mode, own, number| values(&task(mode, own, number), "hostname");
        assert_eq!(host("container/bridge", None, Some(2)), ["shop-web-2"]);
        assert_eq!(host("container/bridge", None, None), ["shop-web-1"]);
        assert_eq!(host("container/bridge", Some("mq"), Some(2)), ["mq"]);
        assert_eq!(host("host", Some("mq"), Some(2)), ["mq"]);
        assert!(host("host", None, Some(2)).is_empty());
    }

    #[test]
    fn a_container_has_composes_labels_but_not_those_by_which_compose_claims_it() {
        let labels = ["project=shop", "service=web", "container-number=2"];
        assert_eq!(
            values(&task("container/bridge", None, Some(2)), "label"),
            labels.map(|it| format!("com.docker.compose.{it}"))
        );
    }

    #[test]
    fn the_first_instance_gets_the_containers_name() {
        let standing = Standing::of(&task("container/bridge", None, Some(1))).unwrap();
        assert_eq!(standing.container_name.unwrap(), "site");
    }

    #[test]
    fn a_label_of_the_definition_cannot_forge_a_standing() {
        for number in [None, Some(2)] {
            let standing = Standing::of(&task("container/bridge", None, number));
            assert_eq!(standing, Some(Standing { number, ..Standing::default() }));
        }
    }
}
