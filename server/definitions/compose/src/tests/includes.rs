//! `include`, and `extends` from other folders. `docker compose config` gives the same for each of these files.

use super::*;

pub(super) fn new(text: &str, disk: &[(&str, &str)]) -> Translation {
    with(text, disk, |_| ())
}

#[test]
fn an_included_project_keeps_its_folder_and_its_variables() {
    let disk = [
        (".env", "A=top"),
        ("db/.env", "A=db\nB=db\nPASSED=p\nKEY=k"),
        ("db/more.env", "C=c"),
        ("db/pg.conf", "conf"),
        ("shared.txt", "shared"),
        (
            "db/compose.yaml",
            "name: other
services: {db: {image: i, command: $A $B, environment: [PASSED], env_file: more.env,
  volumes: ['./pg.conf:/1:ro', {type: bind, source: ../shared.txt, target: /2, read_only: true}, 'data:/3'],
  secrets: [file, key]}}
volumes: {data: }
secrets: {file: {file: pg.conf}, key: {environment: KEY}}",
        ),
    ];
    let text = "include: [db/compose.yaml]\nservices: {a: {image: i, command: '${B:-none}', depends_on: [db]}}";
    let all = with(text, &disk, |it| it.env_files = vec![".env".into()]);
    assert_eq!(all.problems(), []);
    let db = all.json("db");
    assert_eq!((&db["id"], &db["args"]), (&json!("/shop/db"), &json!(["top", "db"])));
    assert_eq!(db["env"], json!({"PASSED": "p", "C": "c"}));
    assert_eq!(db["configFiles"], json!({"/1": "conf", "/2": "shared"}));
    assert_eq!(all.json("a")["args"], json!(["none"]));
    assert_eq!(all.compose_files, ["db/compose.yaml"]);
    assert!(
        ["db/compose.yaml", "db/.env", "db/pg.conf"]
            .iter()
            .all(|it| all.files.contains(&it.to_string()))
    );
    assert!(all.project.unwrap().secrets.values().eq([&b"conf".to_vec(), &b"k".to_vec()]));
}

#[test]
fn the_long_form_has_overrides_a_folder_and_env_files_also_when_nested() {
    let disk = [
        (
            "a/one.yaml",
            "include: [inner/c.yaml]\nservices: {a: {image: $IMAGE, user: one, build: {target: t}}}",
        ),
        ("a/two.yaml", "services: {a: {user: two}}"),
        ("home/.env", "IMAGE=unused"),
        ("home/inner/c.yaml", "services: {c: {image: $IMAGE, volumes: ['./f:/f:ro']}}"),
        ("home/inner/f", "f"),
        ("chosen.env", "IMAGE=chosen"),
    ];
    let text = "include: [{path: [a/one.yaml, a/two.yaml], project_directory: home, env_file: chosen.env, typo: 1}]";
    let all = with(text, &disk, |_| ());
    assert_eq!(all.parameters("a", "user"), ["two"]);
    assert_eq!(all.json("c")["container"]["docker"]["image"], "chosen");
    assert_eq!(all.json("c")["configFiles"]["/f"], "f");
    assert_eq!(all.compose_files, ["a/one.yaml", "a/two.yaml", "home/inner/c.yaml"]);
    assert!(all.warnings.iter().any(|it| &*it.place.key == "include.typo"));
}

#[test]
fn a_build_of_another_folder_starts_there() {
    let disk = [(
        "x/c.yaml",
        "services: {a: {build: {target: t}}, b: {build: ./web}, c: {build: 'https://example.com/c.git'}}",
    )];
    let text = "include: [x/c.yaml]\nservices: {b: {build: {args: [A=1]}}}";
    let all = new(text, &disk);
    let builds = ["a", "b", "c"].map(|it| all.member(it).image.build.clone().unwrap());
    assert_eq!(builds[1].options, ["--build-arg=A=1"]);
    assert_eq!(builds.map(|it| it.context), ["./x", "./x/web", "https://example.com/c.git"]);
}

#[test]
fn the_including_file_wins_a_conflict_and_then_the_earlier_include() {
    let disk = [
        (
            "one.yaml",
            "include: [both.yaml]\nservices: {a: {image: one, user: one, working_dir: /one}}",
        ),
        (
            "two.yaml",
            "include: [both.yaml]\nservices: {a: {image: two, user: two, stop_signal: INT}}",
        ),
        ("both.yaml", "services: {b: {image: b, pre_stop: [{command: sync}]}}"),
    ];
    let all =
        new("include: [one.yaml, two.yaml]\nservices: {a: {user: own}, c: {extends: b}}", &disk);
    let values = ["user", "workdir", "stop-signal"].map(|it| all.parameters("a", it).concat());
    assert_eq!(values, ["own", "/one", "INT"]);
    assert_eq!(all.json("a")["container"]["docker"]["image"], "one");
    for name in ["b", "c"] {
        assert_eq!(all.json(name)["service"]["hooks"], json!({"preStop": [{"command": ["sync"]}]}));
    }
}

#[test]
fn an_include_that_cannot_work_is_refused_where_it_is_written() {
    let disk = [("a/a.yaml", "include: [../b.yaml]"), ("b.yaml", "\ninclude: [./a/a.yaml]")];
    for (text, words) in [
        ("include: [a/a.yaml]", "b.yaml:2: include: leads back to `a/a.yaml`"),
        ("include: [gone.yaml]", "c.yaml:1: include: the file `gone.yaml` is missing"),
        ("include: [{path: b.yaml, env_file: gone.env}]", "`gone.env` is missing"),
        ("include: ['oci://example.com/app']", "download it"),
        ("include: b.yaml", "like `[db/compose.yaml]`"),
        ("include: [{env_file: a}]", "like `- path:"),
    ] {
        assert!(new(text, &disk).error().contains(words), "{}", new(text, &disk).error());
    }
}

#[test]
fn the_paths_of_an_extended_service_start_from_its_own_file() {
    let disk = [
        (
            "sub/b.yaml",
            "services: {b: {extends: {file: ../other/c.yaml, service: c}, volumes: ['./f:/b:ro']}}",
        ),
        (
            "other/c.yaml",
            "services: {c: {image: i, env_file: [{path: e}], volumes: ['./f:/c:ro']}}",
        ),
        ("other/e", "E=1"),
        ("other/f", "other"),
        ("sub/f", "sub"),
        ("f", "top"),
    ];
    let text = "services: {a: {extends: {file: ./sub/b.yaml, service: b}, volumes: ['./f:/a:ro']}}";
    for all in [new(text, &disk), with(text, &disk, |_| ())] {
        assert_eq!(all.json("a")["configFiles"], json!({"/a": "top", "/b": "sub", "/c": "other"}));
        assert_eq!(all.json("a")["env"]["E"], "1");
        assert_eq!(all.compose_files, ["sub/b.yaml", "other/c.yaml"]);
    }
}
