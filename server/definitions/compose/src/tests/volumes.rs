//! Volumes, files and secrets.

use super::*;

/// Each member with the volumes that it has (`+`) and mounts, and with what it waits for.
fn households(all: Translation) -> Vec<String> {
    let line = |Member { id, definition, .. }: &Member| {
        let volumes = definition.get("task").unwrap_or(definition)["container"]["volumes"]
            .as_array()
            .unwrap();
        let volumes = volumes.iter().map(|it| {
            it.get("hostPath").map_or(format!(" +{}", it["containerPath"]), |it| format!(" {it}"))
        });
        format!("{id}{} {}", String::from_iter(volumes), definition["dependencies"])
            .replace("/shop/", "")
            .replace('"', "")
    };
    all.project.unwrap().members.iter().map(line).collect()
}

#[test]
fn services_that_share_a_volume_stay_together() {
    let text = "services:
  proxy: {image: i, volumes: ['a:/a:ro'], depends_on: [web]}
  web: {image: i, volumes: ['a:/a'], depends_on: [db]}
  worker: {image: i, volumes: ['a:/a', 'b:/b'], scale: 3}
  db: {image: i, volumes: ['c:/c']}
  backup: {image: i, volumes: ['c:/c'], x-ekiden: {schedule: '@daily'}}";
    assert_eq!(
        households(of(text)),
        [
            "db c +c []",
            "web a +a +b [db]",
            "worker volume:web/a volume:web/b [db]",
            "backup volume:db/c [db]",
            "proxy volume:web/a [web]"
        ]
    );
}

#[test]
fn a_volume_that_no_service_can_have_gets_a_holder() {
    let text = "services:
  init: {image: i, volumes: ['a:/a']}
  web: {image: i, volumes: ['a:/a'], depends_on: {init: {condition: service_completed_successfully}}}";
    assert_eq!(
        households(of(text)),
        [
            "volume-a +a []",
            "init volume:volume-a/a [volume-a]",
            "web volume:volume-a/a [init,volume-a]"
        ]
    );
    assert_eq!(
        households(of(&file("scale: 2, volumes: ['a:/a']"))),
        ["volume-a +a []", "a volume:volume-a/a [volume-a]"]
    );
}

#[test]
fn relative_paths_become_config_files_or_volumes() {
    let disk =
        [("a.conf", "$a"), ("site/x/b.html", "b"), ("data/.gitkeep", ""), ("pictures/a.png", "\0")];
    let text = file(
        "volumes: ['./a.conf:/a.conf:ro', './site/:/www', './data:/data', './gone.conf:/gone.conf']",
    );
    let all = with(&text, &disk, |_| ());
    assert_eq!(all.json("a")["configFiles"], json!({"/a.conf": "$a", "/www/x/b.html": "b"}));
    assert_eq!(all.json("a")["container"]["volumes"][0]["hostPath"], "folder.data");
    assert_eq!(
        all.problems(),
        [
            Problem::LeftOut("./gone.conf".into()),
            Problem::BecomesVolume("./data".into()),
            Problem::ReadOnly("./site/".into())
        ]
    );
    assert!(
        with(&file("volumes: ['./pictures:/p']"), &disk, |_| ())
            .error()
            .contains("`pictures/a.png` is not text")
    );
}

#[test]
fn a_volume_has_its_size_or_its_driver() {
    let all = of(&(file("volumes: ['a:/a', 'b:/b']")
        + "volumes: {a: {x-ekiden: {size: 20g}}, b: {driver_opts: {type: nfs}}}"));
    let volumes = &all.json("a")["container"]["volumes"];
    assert_eq!(
        (&volumes[0]["external"]["options"]["dvdi/type"], &volumes[2]["persistent"]["size"]),
        (&json!("nfs"), &json!(20_480))
    );
}

#[test]
fn configs_are_part_of_the_definition_and_secrets_are_not() {
    let text = file(
        "configs: [c, {source: d, target: /etc/d}], secrets: [s, {source: t, target: u}]",
    ) + "configs: {c: {file: c}, d: {content: d}}\nsecrets: {s: {file: s}, t: {external: true}}";
    let all = with(&text, &[("c", "c"), ("s", "hunter2\n")], |_| ());
    assert_eq!(all.json("a")["configFiles"], json!({"/c": "c", "/etc/d": "d"}));
    assert_eq!(
        all.json("a")["container"]["volumes"],
        json!([{"containerPath": "/run/secrets/s", "secret": "s"}, {"containerPath": "/run/secrets/u", "secret": "t"}])
    );
    assert_eq!(
        all.project.unwrap().secrets,
        [("/shop/s".to_owned(), b"hunter2\n".to_vec())].into()
    );
}

#[test]
fn data_stays_where_it_is_however_the_file_changes() {
    let first = file("volumes: ['d:/d']");
    for (next, expected) in [
        (
            "{b: {image: i, volumes: ['d:/d']}, a: {image: i, volumes: ['d:/d']}}",
            "b volume:a/d [], a d +d []",
        ),
        ("{renamed: {image: i, scale: 2, volumes: ['d:/d']}}", "a +d [], renamed volume:a/d [a]"),
        ("{a: {image: i}}", "a +d []"),
        (
            "{a: {image: i, profiles: [off], volumes: ['d:/d'], depends_on: [b]}, b: {image: i, volumes: ['d:/d']}}",
            "b volume:a/d [], a d +d [b]",
        ),
    ] {
        let next = format!("services: {next}");
        let once = of(&first).then(&next);
        let twice = once.then(&next);
        assert_eq!(
            once.project.as_ref().unwrap().definition(),
            twice.project.unwrap().definition()
        );
        assert_eq!(households(once).join(", "), expected);
    }
    assert_eq!(
        households(of(&file("")).then(&first)),
        ["volume-d +d []", "a volume:volume-d/d [volume-d]"]
    );
    assert!(
        of(&first)
            .then(&file("volumes: ['d:/d', 'e:/e']"))
            .error()
            .contains("`e` would have to join")
    );
    assert!(
        of(&first)
            .then(&file("volumes: ['d:/d'], scale: 2"))
            .error()
            .contains("rename the service")
    );
    assert_eq!(
        of(&first).then("services: {b: {image: i}}").problems(),
        [Problem::DataLeaves("a".into())]
    );
}
