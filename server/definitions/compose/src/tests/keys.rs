//! The rarer keys, the limits, and the name of a project.

use super::includes::new;
use super::trees::after;
use super::*;

fn service(members: &str) -> Translation {
    new(&file(members), &[("labels", "a=file\nb='x y'"), ("conf", "c")])
}

#[test]
fn the_options_of_mounts_become_part_of_the_definition() {
    let all = service(
        "volumes: [{source: v, target: /part, volume: {subpath: ./a/../b/}}, 'v:/empty:nocopy,Z',
  '/run/x:/x:ro,Z,rslave', {type: bind, source: /run/y, target: /y, bind: {create_host_path: false}},
  './conf:/conf:ro,z,cached', {source: v, target: /whole, volume: {subpath: ''}},
  {type: tmpfs, target: /t, tmpfs: {size: 10000, mode: 01777}}]",
    );
    assert_eq!(all.problems(), []);
    assert_eq!(
        all.json("a")["service"]["mounts"],
        json!({
            "/part": {"subpath": "b"},
            "/empty": {"noCopy": true, "relabel": "shared"},
            "/x": {"propagation": "rslave", "relabel": "private"},
            "/y": {"mustExist": true},
        })
    );
    assert_eq!(all.parameters("a", "tmpfs"), ["/t:rw,size=10000,mode=1777"]);
}

#[test]
fn a_mount_that_docker_refuses_is_refused() {
    let part = |path| format!("volumes: [{{source: v, target: /v, volume: {{subpath: {path}}}}}]");
    for path in ["../w", "a/../..", "/etc"] {
        assert!(service(&part(path)).error().contains("within/the/volume"), "{path}");
    }
    let bind =
        "volumes: [{type: bind, source: ./gone, target: /v, bind: {create_host_path: false}}]";
    assert!(service(bind).error().contains("`./gone` is missing"));
}

#[test]
fn a_limit_of_memory_is_no_reservation() {
    for (members, reserved, limit) in [
        ("mem_limit: 900g", 128, 921_600.0),
        ("mem_limit: 64m", 64, 64.0),
        ("mem_limit: 2g, mem_reservation: 1g", 1_024, 2_048.0),
    ] {
        let all = service(members);
        assert_eq!(all.json("a")["mem"], reserved);
        assert_eq!(all.json("a")["resourceLimits"]["mem"], limit);
    }
}

#[test]
fn the_rarer_keys_work_without_a_warning() {
    let all = service(
        "label_file: labels, labels: [a=own], attach: false, develop: {watch: [{path: ., action: rebuild}]},
  cpu_rt_runtime: 400ms, cpu_rt_period: 1400, devices: [{source: /dev/a, permissions: r}],
  gpus: [{driver: nvidia, count: 2}], blkio_config: {device_read_bps: [{path: /dev/sda, rate: 12mb}]},
  post_start: [{command: \"sh -c 'a b'\", user: root, working_dir: /w, environment: [A=1]}]",
    );
    assert_eq!(all.problems(), []);
    let labels = all.parameters("a", "label");
    assert!(labels.contains(&"b=x y") && labels.contains(&"a=own") && !labels.contains(&"a=file"));
    let options = ["cpu-rt-runtime", "cpu-rt-period", "device", "gpus", "device-read-bps"];
    assert_eq!(
        options.map(|it| all.parameters("a", it).concat()),
        ["400000", "1400", "/dev/a:/dev/a:r", "count=2,driver=nvidia", "/dev/sda:12mb"]
    );
    let hook = json!({"command": ["sh", "-c", "a b"], "user": "root", "workingDir": "/w", "env": {"A": "1"}});
    assert_eq!(all.json("a")["service"]["hooks"], json!({"postStart": [hook]}));
    assert_eq!(
        service("pre_stop: [{command: a, privileged: true}]").problems(),
        [Problem::OtherWay(Way::Privileges)]
    );
}

#[test]
fn a_service_changes_with_a_dependency_only_if_it_asks_for_that() {
    let with_db = |members: &str| {
        let text = format!(
            "services:
  db: {{image: i, {members}}}
  follows: {{image: i, depends_on: {{db: {{restart: true}}}}}}
  stays: {{image: i, depends_on: {{db: {{restart: false}}}}}}"
        );
        let all = new(&text, &[]);
        assert_eq!(all.problems(), []);
        ["follows", "stays"].map(|it| all.json(it).clone())
    };
    let (first, changed) = (with_db("environment: [A=1, B=1]"), with_db("environment: [A=2, B=1]"));
    assert_eq!([first[0] == changed[0], first[1] == changed[1]], [false, true]);
    assert_eq!(first, with_db("environment: [B=1, A=1], scale: 2"));
}

#[test]
fn each_limit_says_what_it_allows_and_what_the_file_has() {
    let many = |count, members: &dyn Fn(usize) -> String| {
        let line = |at| format!("  s{at}: {{image: i, {}}}\n", members(at));
        new(&("services:\n".to_owned() + &String::from_iter((0..count).map(line))), &[])
    };
    assert!(many(501, &|_| String::new()).error().contains("500 services, and this one has 501"));
    let all_before =
        |at| format!("depends_on: [{}]", String::from_iter((0..at).map(|it| format!("s{it},"))));
    assert!(
        many(150, &all_before)
            .error()
            .contains("10000 dependencies, and this one has at least 10011")
    );
    let deep = format!("x-a: {}{}", "[".repeat(40), "]".repeat(40));
    assert!(of(&deep).error().contains("32 levels deep, and has at least 40"));
}

#[test]
fn two_projects_with_one_group_do_not_replace_each_other() {
    let deploy = |name: &str, before: Option<&Translation>, group: Option<&str>| {
        with(&file(""), &[], |input| {
            input.name = Some(name.to_owned());
            input.group = group.map(|it| PathId::parse(it).unwrap());
            input.deployed.extend(before.map(|it| ("a".to_owned(), it.json("a").clone())));
        })
    };
    for (name, other) in [("my_shop", "my-shop"), ("my-shop", "my_shop")] {
        let first = deploy(name, None, None);
        assert_eq!(deploy(name, Some(&first), None).json("a"), first.json("a"));
        assert!(deploy(&name.to_uppercase(), Some(&first), None).project.is_ok());
        let error = deploy(other, Some(&first), None).error();
        assert!(error.contains(&format!("/my-shop, which has the project `{name}`")), "{error}");
        let chosen = deploy(other, Some(&first), Some("/my-shop"));
        assert!(deploy(name, Some(&chosen), None).project.is_ok());
    }
}

#[test]
fn a_seccomp_profile_of_the_user_goes_to_the_agent() {
    let with = |path| {
        let text = file(&format!("security_opt: ['seccomp:{path}']"));
        after(None, &text, |_| ())
    };
    let all = with("./a.conf");
    assert_eq!(all.parameters("a", "security-opt"), ["seccomp=seccomp.json"]);
    assert!(all.json("a")["fetch"][0]["uri"].as_str().unwrap().starts_with("files:seccomp.json@"));
    assert_eq!(with("unconfined").parameters("a", "security-opt"), ["seccomp:unconfined"]);
    assert!(with("gone.json").error().contains("`gone.json` is missing"));
}

#[test]
fn the_variable_has_the_name_of_the_project_as_compose_spells_it() {
    let all = with(&file("user: $COMPOSE_PROJECT_NAME"), &[], |input| {
        input.name = Some("My_Shop.2".to_owned());
    });
    assert_eq!(all.parameters("a", "user"), ["my_shop2"]);
    assert_eq!(all.json("a")["id"], "/my-shop-2/a");
}

#[test]
fn an_empty_variable_leaves_the_project_its_usual_name() {
    let all = with(&file("user: $COMPOSE_PROJECT_NAME"), &[], |input| {
        input.environment = pairs(&[("COMPOSE_PROJECT_NAME", "")]);
    });
    assert_eq!(all.json("a")["id"], "/shop/a");
    assert_eq!(all.parameters("a", "user"), ["shop"]);
}

#[test]
fn five_hundred_services_may_each_have_a_container_name() {
    let line = |at| format!("  s{at}: {{image: i, container_name: c{at}}}\n");
    let all = new(&("services:\n".to_owned() + &String::from_iter((0..500).map(line))), &[]);
    assert_eq!(all.project.unwrap().members.len(), 500);
}
