//! Today's specification: all its keys, its jobs and steps, and what Compose reads otherwise than a shell would.

use std::collections::BTreeSet;

use super::*;
use crate::node::Node;
use crate::unread::KEYS;

const EVERY_KEY: &str = include_str!("every_key.yaml");

/// The keys in `node`, spelt as in `keys.txt`.
fn collect(node: &Node, place: &str, found: &mut BTreeSet<String>) {
    let has_names = KEYS.get(place).is_some_and(|it| it.contains("*"));
    for (key, child) in node.children() {
        let own = key.map(|it| format!("{place}.{}", if has_names { "*" } else { it }));
        let own = own.as_deref().map_or(place, |it| it.trim_start_matches('.'));
        found.insert(own.to_owned());
        collect(child, if own == "jobs" { "services" } else { own }, found);
    }
}

#[test]
fn every_key_of_the_specification_is_translated_or_gets_the_ekiden_way() {
    let (disk, mut used) = (Texts(BTreeMap::new()), BTreeSet::new());
    let input = Input::new(Vec::new(), &disk);
    collect(&yaml::parse("", EVERY_KEY, &mut Context::new(&input)).unwrap()[0], "", &mut used);
    let all =
        KEYS.iter().flat_map(|(place, keys)| keys.iter().map(move |it| format!("{place}.{it}")));
    let missing = Vec::from_iter(all.filter(|it| !used.contains(it.trim_start_matches('.'))));
    // A sleeping project has no job with a schedule.
    assert_eq!(missing, ["x-ekiden.sleep_after"]);

    let disk = [
        ("other.yaml", "services: {base: {image: i}}"),
        ("vars", "A=1"),
        ("kept/a", ""),
        ("synced/a", ""),
    ];
    let all = with(EVERY_KEY, &disk, |input| {
        (input.environment, input.profiles) = (pairs(&[("VALUE", "v")]), vec!["all".to_owned()]);
    });
    all.project.as_ref().unwrap();
    let is_bare = |it: &&Remark| matches!(it.problem, Problem::NoEffect | Problem::UnknownKey);
    let bare = all.warnings.iter().filter(is_bare).map(|it| &*it.place.key);
    // The cluster has no configs of its own to name, so a service that uses this one is refused.
    assert_eq!(Vec::from_iter(bare), ["configs.foreign"]);
}

#[test]
fn a_misspelt_key_is_refused_at_any_depth_unless_that_is_allowed_and_a_new_one_only_gets_a_warning()
{
    for (members, meant) in [
        ("healthcheck: {test: a, intervall: 5s}", "interval"),
        ("deploy: {resources: {limts: {cpus: 1}}}", "limits"),
        ("x-ekiden: {domain: [a.test]}", "domains"),
        ("x-ekidem: {domains: [a.test]}", "x-ekiden"),
        ("volumes: [{source: v, target: /v, readonly: true}]", "read_only"),
        ("mem_limt: 1g", "mem_limit"),
    ] {
        assert_eq!(of(&file(members)).project.unwrap_err().problem, Problem::Misspelt(meant));
        let allowed = with(&file(members), &[], |input| input.allows_unknown_keys = true);
        assert!(
            allowed.project.is_ok() && allowed.problems() == [Problem::Misspelt(meant)],
            "{members}"
        );
    }
    assert_eq!(of(&file("next_years_key: 1, x-mine: 1")).problems(), [Problem::UnknownKey]);
}

#[test]
fn jobs_become_jobs_that_no_deploy_runs() {
    let all = of("services: {db: {image: i}}
jobs:
  nightly: {image: i, environment: [A=1], triggers: {schedule: ['0 3 * * *', {cron: 0 4 * * 0, concurrency: queue, timezone: UTC}]}}
  reset: {extends: db, depends_on: [db], triggers: {manual: true}}");
    assert_eq!(all.problems(), []);
    assert_eq!(
        ["db", "nightly", "reset"].map(|it| all.member(it).kind),
        [Kind::App, Kind::Scheduled, Kind::Manual]
    );
    let expected = json!([{"cron": "0 3 * * *", "overlap": "skip", "startingDeadlineSeconds": 2_592_000},
        {"cron": "0 4 * * 0", "overlap": "queue", "timezone": "UTC"}]);
    assert_eq!(all.json("nightly")["schedules"], expected);
    assert_eq!(all.json("nightly")["task"]["env"]["A"], "1");
    assert!(
        of("services: {a: {image: i}}\njobs: {a: {image: i}}").error().contains("`a` occurs twice")
    );
    assert!(wire::compose::is_meant("jobs:\n  a: {image: i, triggers: {manual: true}}"));
}

#[test]
fn the_steps_of_pre_start_run_in_order_between_the_dependencies_and_the_service() {
    let with_step = |command: &str| {
        of(&format!(
            "services:
  db: {{image: pg, healthcheck: {{test: ok}}}}
  app:
    image: i
    command: serve
    ports: ['80:80']
    environment: {{A: '1', B: '1'}}
    volumes: ['data:/data']
    depends_on: {{db: {{condition: service_healthy}}}}
    pre_start: [{{command: {command}, environment: [B=2]}}, {{image: busybox}}]"
        ))
    };
    let all = with_step("migrate");
    assert_eq!(all.problems(), []);
    let [first, second, app] = ["app-pre-start-1", "app-pre-start-2", "app"].map(|it| all.json(it));
    let task = &first["task"];
    assert_eq!(
        json!([task["args"], task["env"]["A"], task["env"]["B"]]),
        json!([["migrate"], "1", "2"])
    );
    assert_eq!(task["container"]["volumes"], app["container"]["volumes"]);
    assert_eq!(task["service"]["lifetime"]["dependsOn"], json!({"db": "healthy"}));
    assert!(
        second["task"]["args"].is_null()
            && second["task"]["container"]["docker"]["image"] == "busybox"
    );
    assert_eq!(second["dependencies"], json!(["/shop/app-pre-start-1", "/shop/db"]));
    assert_eq!(
        app["dependencies"],
        json!(["/shop/app-pre-start-1", "/shop/app-pre-start-2", "/shop/db"])
    );
    assert_eq!(all.member("app-pre-start-1").kind, Kind::Step);
    assert_ne!(with_step("other").json("app"), app, "a changed step would not run");
}

#[test]
fn variables_are_unset_and_filled_in_as_by_compose() {
    let disk = [("vars", "DB_HOST=file\nURL=postgres://${DB_HOST}/shop\nGONE=1")];
    let all = with(&file("env_file: vars, environment: {DB_HOST: db, GONE: }"), &disk, |_| ());
    assert_eq!(all.json("a")["env"], json!({"DB_HOST": "db", "URL": "postgres://db/shop"}));
    assert_eq!(all.parameters("a", "env"), ["GONE"]);
    let read = |text| with(&file("env_file: vars"), &[("vars", text)], |_| ());
    assert_eq!(read("A='x' # comment\nB=${C:-{}").json("a")["env"], json!({"A": "x", "B": "{"}));
    assert!(read("A=\"pass\"word").error().starts_with("vars:1"));
}

#[test]
fn an_env_file_may_have_another_encoding_only_in_its_comments() {
    #[derive(Debug)]
    struct Bytes(&'static [u8]);
    impl Disk for Bytes {
        fn read(&self, _: &str) -> std::result::Result<Option<Vec<u8>>, String> {
            Ok(Some(self.0.to_vec()))
        }
        fn tree(&self, _: &str, _: Option<Permissions>) -> std::result::Result<Summary, String> {
            Err(String::new())
        }
        fn tree_around(&self, _: &str, _: &[String]) -> std::result::Result<Summary, String> {
            Err(String::new())
        }
    }
    let read = |bytes| {
        let disk = Bytes(bytes);
        let input = Input { env_files: vec![".env".to_owned()], ..Input::new(Vec::new(), &disk) };
        setting(&input, "A").map_err(|it| it.to_string())
    };
    assert_eq!(read(b"# \xcb\xb5\xc3\xf7\nA=1 # caf\xe9\n"), Ok(Some("1".to_owned())));
    assert_eq!(
        read(b"B=1\nA=caf\xe9\n"),
        Err(".env:2: is not UTF-8; save the file as UTF-8".to_owned())
    );
}

#[test]
fn two_keys_that_set_one_thing_have_to_agree() {
    for (short, long) in [
        ("mem_limit: 1g", "resources: {limits: {memory: VALUE}}"),
        ("mem_reservation: 1g", "resources: {reservations: {memory: VALUE}}"),
        ("cpus: 1", "resources: {limits: {cpus: VALUE}}"),
        ("pids_limit: 1", "resources: {limits: {pids: VALUE}}"),
        ("scale: 1", "replicas: VALUE"),
    ] {
        let (same, other) = if short.ends_with('g') { ("1024m", "2g") } else { ("1", "2") };
        let read =
            |value| of(&file(&format!("{short}, deploy: {{{}}}", long.replace("VALUE", value))));
        assert!(
            read(same).project.is_ok() && read(other).error().contains("disagrees with `deploy."),
            "{short}"
        );
    }
}

#[test]
fn a_share_of_the_processor_is_one_of_what_the_file_says() {
    for (members, target, problems) in [
        ("cpus: 2", 1_400, vec![]),
        ("cpus: 2, deploy: {resources: {reservations: {cpus: 1}}}", 70, vec![]),
        ("init: true", 70, vec![Problem::ShareOfDefault(70)]),
    ] {
        let all =
            of(&file(&format!("{members}, x-ekiden: {{autoscale: {{max: 3, cpu_percent: 70}}}}")));
        assert_eq!(
            (&all.json("a")["autoscale"]["cpuPercent"], all.problems()),
            (&json!(target), problems)
        );
    }
}

#[test]
fn a_volume_that_binds_a_relative_path_is_that_folder_and_a_command_ends_at_a_sign_of_the_shell() {
    let volume = "volumes: {data: {driver_opts: {type: none, o: bind, device: ./data}}}";
    let read = |text: &str| with(text, &[("data/a", "")], |_| ());
    let plain = read(&file("volumes: ['./data:/a', './data:/b:ro']"));
    let bound = read(
        &(file("volumes: ['data:/a', {type: volume, source: data, target: /b, read_only: true}]")
            + volume),
    );
    assert_eq!(bound.json("a"), plain.json("a"));
    let cut = of(&file("command: 'mount remote &'"));
    assert_eq!(
        (&cut.json("a")["args"], cut.problems()),
        (&json!(["mount", "remote"]), vec![Problem::EndsAtSign('&')])
    );
}

#[test]
fn a_build_can_use_that_of_another_service() {
    let text = "services:
  base: {build: ./base, scale: 0}
  a: {build: {context: ., additional_contexts: {lower: 'service:base', docs: ./docs}}}";
    let build = of(text).member("a").image.build.clone().unwrap();
    assert_eq!((&*build.bases[0].0, &*build.bases[0].1.context), ("lower", "./base"));
    assert_eq!(build.options, ["--build-context=docs=./docs"]);
    assert!(of(&text.replace("service:base", "service:a")).error().contains("leads back to `a`"));
}

#[test]
fn traefiks_routers_get_the_lines_to_paste_unless_a_traefik_reads_them() {
    let labels = |rule: &str| {
        format!(
            "labels: {{traefik.http.routers.a.rule: '{rule}', traefik.http.services.a.loadbalancer.server.port: 81}}"
        )
    };
    for (rule, domains) in [
        ("Host(`a.test`) || Host(`b.test`) && PathPrefix(`/api`)", "a.test, b.test/api"),
        ("(Host(`a.test`) || Host(`b.test`)) && PathPrefix(`/api`)", "a.test/api, b.test/api"),
        ("Host(`a.test`, `b.test`)", "a.test, b.test"),
    ] {
        let lines = format!("x-ekiden: {{domains: [{domains}], port: 81}}");
        assert_eq!(
            of(&file(&labels(rule))).problems(),
            [Problem::NoTraefik { lines: lines.clone(), has_middlewares: false }]
        );
        assert_eq!(of(&file(&format!("{}, {lines}", labels(rule)))).problems(), []);
    }
    let routed = labels("Host(`a.test`)");
    assert_eq!(with(&file(&routed), &[], |input| input.has_traefik = true).problems(), []);
    assert_eq!(
        of(&format!("services: {{a: {{image: i, {routed}}}, b: {{image: 'traefik:v3'}}}}"))
            .problems(),
        []
    );
}

#[test]
fn what_a_web_page_has_left_in_a_file_is_named() {
    assert!(
        of("```yaml\nservices:\n  a:\n    image: i\n```")
            .error()
            .contains("c.yaml:1: remove the Markdown")
    );
    assert!(
        of("services:\n  a:\n    image:\u{a0}i\n    init: true")
            .error()
            .contains("c.yaml:3: has a no-break space")
    );
}

#[test]
fn one_service_is_deployed_with_what_it_needs_and_a_tool_stays_a_job() {
    let text = "services:
  db: {image: i}
  Web_1: {image: i, depends_on: [db]}
  mail: {image: i}
  broken: {image: i, volumes: ['v:relative']}
  reset: {image: i, profiles: [tools], links: [db]}";
    let names = |all: &Translation| {
        let members = all.project.as_ref().unwrap().members.iter();
        Vec::from_iter(members.map(|it| (it.name.clone(), it.kind)))
    };
    let web = with(text, &[], |input| {
        input.only = vec!["Web_1".to_owned()];
        input.deployed.insert("mail".to_owned(), json!({}));
    });
    assert_eq!(names(&web), [("db".to_owned(), Kind::App), ("Web_1".to_owned(), Kind::App)]);
    assert_eq!((web.problems(), web.project.unwrap().others), (vec![], vec!["mail".to_owned()]));
    let tool = with(text, &[], |input| {
        (input.only, input.tool) = (vec!["reset".to_owned()], Some("reset".to_owned()))
    });
    assert_eq!(names(&tool)[1], ("reset".to_owned(), Kind::Manual));
    for (profiles, kind) in [(vec![], Kind::Manual), (vec!["tools".to_owned()], Kind::App)] {
        let next = with(&text.replace("v:relative", "v:/v"), &[], |input| {
            input.deployed_jobs.insert("reset".to_owned(), tool.json("reset").clone());
            input.profiles = profiles;
        });
        assert_eq!(next.member("reset").kind, kind);
    }
    assert!(
        with(text, &[], |input| input.only = vec!["wbe".to_owned()])
            .error()
            .contains("`wbe` is not among")
    );
}

#[test]
fn no_part_of_a_file_is_deployed_in_which_a_service_or_a_shared_volume_has_been_renamed() {
    let text = |db: &str, volume: &str| {
        let service = format!("{{image: i, volumes: ['{volume}:/data']}}");
        format!("services: {{{db}: {service}, backup: {service}}}\nvolumes: {{{volume}: }}")
    };
    let before = of(&text("db", "data"));
    let part = |text: &str| {
        let all = with(text, &[], |input| {
            input.only = vec!["backup".to_owned()];
            input.deployed.insert("db".to_owned(), before.json("db").clone());
        });
        all.project.err().map(|it| it.problem)
    };
    assert_eq!(part(&text("db", "data")), None);
    assert_eq!(part(&text("pg", "data")), Some(Problem::PartBesideGone("db".to_owned())));
    let shared =
        Problem::PartWithNewVolume { service: "db".to_owned(), volume: "store".to_owned() };
    assert_eq!(part(&text("db", "store")), Some(shared));
}
