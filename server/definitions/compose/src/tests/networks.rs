//! Networks and names, as under Docker.

use super::*;

impl Translation {
    fn network(&self, name: &str) -> &Value {
        &self.json(name)["service"]["network"]
    }
}

#[test]
fn networks_have_the_names_that_docker_gives_them() {
    let all = of("name: my_shop
services:
  a: {image: i}
  b: {image: i, networks: {back: {aliases: [sql]}, named: , proxy: , old: }}
  c: {image: i, network_mode: bridge}
networks:
  back: {internal: true, driver: bridge}
  named: {name: ours}
  proxy: {external: true}
  old: {external: {name: blog_default}}");
    let back = json!({"aliases": ["sql"], "internal": true});
    assert_eq!(all.network("a"), &json!({"zones": {"my_shop_default": {}}}));
    assert_eq!(
        all.network("b")["zones"],
        json!({"my_shop_back": back, "ours": {}, "proxy": {}, "blog_default": {}})
    );
    assert_eq!(all.network("c")["zones"], json!({"my_shop_bridge": {}}));
    assert!(all.problems().is_empty(), "{:?}", all.warnings);
}

#[test]
fn projects_of_one_name_in_two_groups_share_no_network() {
    let all = with(&file("init: true"), &[], |input| {
        input.group = PathId::parse("/team/shop").ok();
    });
    assert_eq!(all.network("a")["zones"], json!({"team/shop_default": {}}));
}

#[test]
fn a_name_changes_only_the_service_that_has_it() {
    let text = "services:
  tasks: {image: i}
  web: {image: i, links: ['tasks:todo'], external_links: ['blog-db-1:sql']}";
    let (before, after) =
        (of(text), of(&format!("{text}\n  db: {{image: i, container_name: pg}}")));
    assert_eq!(after.network("db")["names"], json!(["pg"]));
    assert_eq!(after.network("tasks-service")["names"], json!(["tasks"]));
    assert_eq!(after.network("web")["links"], json!({"todo": "tasks", "sql": "blog-db-1"}));
    assert_eq!(before.json("web"), after.json("web"));
    assert!(after.parameters("web", "add-host").is_empty());
}

#[test]
fn an_undeclared_network_is_refused_and_fixed_addresses_are_named() {
    assert!(of(&file("networks: [back]")).error().contains("back"));
    let text = file("networks: {n: {ipv4_address: 10.1.0.2}}") + "networks: {n: {driver: macvlan}}";
    assert_eq!(of(&text).problems(), [Way::Addresses, Way::Networks].map(Problem::OtherWay));
}
