//! Whole files go in. Every definition that comes out is checked as the cluster would check it.

mod files;
mod images;
mod includes;
mod keys;
mod lending;
mod lifetimes;
mod machines;
mod networks;
mod ports;
mod services;
mod specification;
mod trees;
mod volumes;

use jobs_core::dialect::typed;
use jobs_core::{Defaults, Definition};
use model::content::Digest;
use model::{Role, Timestamp};
use run_spec::RunSpec;
use serde_json::{Value, json};

use super::*;

/// Files of root with mode 644, but for those named `key`.
#[derive(Debug)]
struct Texts(BTreeMap<String, String>);

impl Disk for Texts {
    fn read(&self, path: &str) -> std::result::Result<Option<Vec<u8>>, String> {
        Ok(self.0.get(path).map(|it| it.clone().into()))
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> std::result::Result<Summary, String> {
        let own = match path {
            "key" => Permissions { mode: 0o600, uid: 70, gid: 0 },
            _ => Permissions::default_for(&[]),
        };
        let permissions = top.unwrap_or(own);
        Ok(Summary {
            digest: Digest([permissions.mode.to_le_bytes()[0]; 32]),
            exists: self.0.keys().any(|it| std::path::Path::new(it).starts_with(path)),
            is_file: self.0.contains_key(path),
            bytes: self.0.get(path).map_or(0, |it| it.len() as u64),
            permissions,
        })
    }

    fn tree_around(&self, path: &str, inner: &[String]) -> std::result::Result<Summary, String> {
        Ok(Summary {
            digest: Digest([inner.concat().len().to_le_bytes()[0]; 32]),
            ..self.tree(path, None)?
        })
    }
}

fn pairs(all: &[(&str, &str)]) -> BTreeMap<String, String> {
    all.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn with(text: &str, disk: &[(&str, &str)], change: impl FnOnce(&mut Input<'_>)) -> Translation {
    let disk = Texts(pairs(disk));
    let mut input = Input::new(vec![("c.yaml".to_owned(), text.to_owned())], &disk);
    input.name = Some("Shop".to_owned());
    change(&mut input);
    let translation = translate(&input);
    for Member { kind, definition, .. } in translation.project.iter().flat_map(|it| &it.members) {
        if kind.is_job() {
            let defaults = Defaults { role: Role::any(), network: None };
            Definition::parse(typed(definition).unwrap(), defaults, Timestamp::default()).unwrap();
        } else {
            RunSpec::parse(serde_json::from_value(definition.clone()).unwrap()).unwrap();
            assert!(wording::unknown::unknown(definition, wording::unknown::members).is_empty());
        }
    }
    translation
}

fn of(text: &str) -> Translation {
    with(text, &[], |_| ())
}

/// A file whose service `a` has an image and these members.
fn file(members: &str) -> String {
    format!("services: {{a: {{image: i, {members}}}}}\n")
}

impl Translation {
    /// Translates `text` for a cluster that runs this.
    fn then(&self, text: &str) -> Self {
        let all = self.project.iter().flat_map(|it| &it.members);
        with(text, &[], |input| {
            input
                .deployed
                .extend(all.map(|it| (it.id.name().unwrap().to_owned(), it.definition.clone())))
        })
    }

    fn member(&self, name: &str) -> &Member {
        self.project.as_ref().unwrap().members.iter().find(|it| it.id.name() == Some(name)).unwrap()
    }

    fn json(&self, name: &str) -> &Value {
        &self.member(name).definition
    }

    fn parameters(&self, name: &str, key: &str) -> Vec<&str> {
        let all = self.json(name)["container"]["docker"]["parameters"].as_array().unwrap();
        all.iter().filter(|it| it["key"] == key).map(|it| it["value"].as_str().unwrap()).collect()
    }

    fn problems(&self) -> Vec<Problem> {
        self.warnings.iter().map(|it| it.problem.clone()).collect()
    }

    fn error(&self) -> String {
        self.project.as_ref().unwrap_err().to_string()
    }
}

#[test]
fn every_key_that_is_not_read_is_named_with_its_line() {
    let all = of("version: '3'
name: Big_Shop
x-note: mine
services:
  a:
    image: i
    fragrance: {A: b}
    deploy: {replicas: 2, rollback_config: {order: x}}
    ports: [{target: 80, pace: fast}]
    x-ekiden: {colour: a}
volumes: {unused: }
models: {}");
    let named = Vec::from_iter(
        all.warnings
            .iter()
            .map(|it| (it.place.line, it.place.key.trim_start_matches("services.a."))),
    );
    assert_eq!(
        named,
        [
            (7, "fragrance"),
            (8, "deploy.rollback_config"),
            (9, "ports.pace"),
            (10, "x-ekiden.colour"),
            (11, "volumes.unused"),
            (12, "models")
        ]
    );
    assert_eq!(all.json("a")["id"], "/big-shop/a");
}

#[test]
fn what_cannot_work_is_refused_with_its_place_and_the_cure() {
    for (text, words) in [
        ("services: {a: }".to_owned(), "has no image"),
        ("services:".to_owned(), "no service to run"),
        ("services: [".to_owned(), "not valid YAML"),
        ("services: {a_b: {image: i}, a-b: {image: i}}".to_owned(), "`a-b` occurs twice"),
        (file("image: j"), "`image` occurs twice"),
        (file("ports: ['80:http']"), "ports: must be written like"),
        (file("mem_limit: lots"), "like `512m`"),
        (file("depends_on: [b]"), "`b` is not among the `services`"),
        (file("depends_on: [a]"), "leads back to `a`"),
        (file("extends: a"), "leads back to `a`"),
        (file("network_mode: 'container:vpn'"), "not supported"),
        (file("volumes: ['${UNSET}:/data']"), "volumes: must be written like"),
        (file("env_file: a.env"), "`a.env` is missing"),
        (
            file("secrets: [s]") + "secrets: {s: {name: ../s, environment: COMPOSE_PROJECT_NAME}}",
            "like `db_password`",
        ),
        (file("user: '${WHO:?say who}'"), "WHO needs a value: say who"),
        ("docker run --frob x".to_owned(), "`--frob` is not a known option"),
        ("docker run -u $(id -u) x".to_owned(), "write the values out"),
        ("docker run -d".to_owned(), "has no image"),
        ("docker run –d x".to_owned(), "`–d` is not a known option"),
        ("docker run x 'a".to_owned(), "within quotes"),
        ("docker ps".to_owned(), "docker run nginx"),
        (file("mem_limit: 512"), "like `512m`"),
    ] {
        assert!(of(&text).error().contains(words), "{text}: {}", of(&text).error());
    }
}

#[test]
fn a_small_file_cannot_take_all_memory_or_the_stack() {
    let doubling =
        |line: fn(u32, u32) -> String| String::from_iter((1..30).map(|at| line(at, at - 1)));
    let aliases = "x-0: &a0 x\n".to_owned()
        + &doubling(|new, old| format!("x-{new}: &a{new} [*a{old}, *a{old}]\n"));
    assert!(of(&aliases).error().contains("exceeds"));
    let variables = "A0=x\n".to_owned() + &doubling(|new, old| format!("A{new}=$A{old}$A{old}\n"));
    assert!(with(&file("env_file: e"), &[("e", &variables)], |_| ()).error().contains("exceeds"));
    assert!(of(&"- ".repeat(10_000)).project.is_err());
    assert!(
        of(&file(&format!("user: '{}{}'", "${A:-".repeat(10_000), "}".repeat(10_000))))
            .project
            .is_err()
    );
}

#[test]
fn a_run_line_means_what_its_compose_file_does() {
    let line = "$ sudo docker run -dit --name api -p8080:80 \\ \r\n -e 'A=$b c' -e \"P=$P\" -m=1g --cap-add X \\\n --mount src=data,dst=/data -v $(pwd)/a.conf:/a.conf:ro i sh -c 'x; y'";
    let same = file(
        "container_name: api, stdin_open: true, tty: true, ports: ['8080:80'], environment: {A: $$b c, P: p}, mem_limit: 1g, cap_add: [X], volumes: ['data:/data', './a.conf:/a.conf:ro'], command: [sh, -c, 'x; y']",
    ).replace("{a:", "{api:");
    let [line, same] = [line, &same].map(|it| {
        with(it, &[("a.conf", "x")], |it| it.environment = pairs(&[("PWD", "."), ("P", "p")]))
    });
    assert_eq!((line.json("api"), line.problems()), (same.json("api"), vec![]));
    assert_eq!(of("docker run --rm i echo").json("i")["service"]["lifetime"]["restart"], "no");
    assert_eq!(
        of("docker run localhost:5000/team/web:1").json("web")["container"]["docker"]["image"],
        "localhost:5000/team/web:1"
    );
}
