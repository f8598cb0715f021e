//! The names of instances, and what keeps a service on a machine.

use super::*;

#[test]
fn a_service_is_named_as_by_compose_and_keeps_the_spelling_of_its_first_deploy() {
    let text = "name: My_Shop\nservices: {web_1: {image: i}, mq: {image: i, hostname: rabbit}}";
    let first = of(text);
    let web = json!({"name": "my_shop-web_1", "project": "my_shop", "service": "web_1"});
    assert_eq!(first.json("web-1")["service"]["identity"], web);
    assert_eq!(first.json("mq")["service"]["identity"]["hostname"], "rabbit");
    assert!(first.parameters("mq", "hostname").is_empty());
    let second = with(text, &[], |input| {
        input.group = PathId::parse("/my-shop").ok();
        input.deployed.insert("mq".to_owned(), first.json("mq").clone());
    });
    assert_eq!(second.json("web-1")["service"]["identity"], web);
}

#[test]
fn only_a_path_that_keeps_nobody_on_a_machine_is_warned_of() {
    let text = "services:
  db: {image: i, volumes: ['/srv/db:/d']}
  backup: {image: i, volumes: ['/srv:/s:ro', '/opt/tools:/t:ro']}
  each: {image: i, volumes: ['/srv/db/logs:/l'], deploy: {mode: global}}";
    let project = of(text);
    assert_eq!(project.json("backup")["service"]["machine"], json!({"stays": true}));
    let on_agent = |it: &str| Problem::OnAgent(it.to_owned());
    assert_eq!(project.problems(), ["/opt/tools", "/srv/db/logs"].map(on_agent));
}

#[test]
fn a_service_can_use_the_network_of_another_but_then_has_none_of_its_own() {
    let file = |members: &str| {
        format!(
            "services: {{My_Vpn: {{image: i, container_name: tunnel, restart: always}}, a: {{image: i, {members}}}}}"
        )
    };
    for mode in ["service:My_Vpn", "container:tunnel"] {
        let project = of(&file(&format!("network_mode: '{mode}'")));
        let guest = project.json("a");
        assert_eq!(guest["service"]["machine"]["networkOf"], "my-vpn");
        assert_eq!(guest["dependencies"], json!(["/shop/my-vpn"]));
        assert_eq!(project.json("my-vpn")["service"]["identity"]["containerName"], "tunnel");
        assert!(guest.get("networks").is_none());
    }
    for (members, words) in [
        ("network_mode: 'service:My_Vpn', ports: ['1:1']", "a.ports: does not go with the network"),
        ("network_mode: 'service:My_Vpn', deploy: {mode: global}", "be global"),
        ("network_mode: 'service:vpn'", "vpn"),
        ("network_mode: 'container:foreign'", "is not supported"),
    ] {
        let error = of(&file(members)).error();
        assert!(error.contains(words), "{error}");
    }
}

#[test]
fn pid_and_ipc_can_be_those_of_one_other_service() {
    let file = |ipc: &str| {
        format!(
            "services: {{a: {{image: i}}, b: {{image: i}}, c: {{image: i, pid: 'service:a', ipc: 'service:{ipc}'}}}}"
        )
    };
    let machine = json!({"stays": true, "pidOf": "a", "ipcOf": "a"});
    assert_eq!(of(&file("a")).json("c")["service"]["machine"], machine);
    assert!(of(&file("b")).error().contains("is not supported"));
}
