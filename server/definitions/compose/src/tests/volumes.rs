//! Volumes, files and secrets.

use super::*;

#[test]
fn every_service_mounts_its_volumes_by_name_whatever_is_deployed() {
    let text = "services:
  web: {image: i, volumes: ['DB_data:/a', '/cache'], scale: 3}
  backup: {image: i, volumes: ['DB_data:/a:ro'], x-ekiden: {schedule: '@daily'}}";
    let mount = |at: &str, name: &str, mode: &str| json!({"containerPath": at, "hostPath": format!("volume:{name}"), "mode": mode, "persistent": {"size": 1_024}});
    for all in [of(text), of(&file("volumes: ['DB_data:/a']")).then(text)] {
        let project = all.project.unwrap().definition();
        assert_eq!(project["apps"].as_array().unwrap().len(), 1);
        assert_eq!(
            project["apps"][0]["container"]["volumes"],
            json!([mount("/a", "DB_data", "RW"), mount("/cache", "web.cache", "RW")])
        );
        assert_eq!(
            project["jobs"][0]["task"]["container"]["volumes"],
            json!([mount("/a", "DB_data", "RO")])
        );
    }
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
    assert_eq!(all.json("a")["container"]["volumes"][0]["hostPath"], "volume:folder.data");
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
fn two_paths_never_become_one_volume() {
    for (mounts, words) in [
        ("['/a/b', '/a_b']", "the volume `a.a-b` with `/a/b`"),
        ("['/srv/数据', '/srv/日志']", "the volume `a.srv` with `/srv/数据`"),
        ("['./x/y:/1', './x.y:/2']", "the volume `folder.x.y` with `./x/y`"),
    ] {
        let error = of(&file(&format!("volumes: {mounts}"))).error();
        assert!(error.contains(words), "{error}");
    }
    assert!(of(&file("volumes: ['./x:/1', './x/:/2']")).project.is_ok());
}

#[test]
fn a_volume_has_its_size_or_its_driver() {
    let all = of(&(file("volumes: ['a:/a', 'b:/b']")
        + "volumes: {a: {x-ekiden: {size: 20g}}, b: {driver_opts: {type: nfs}}}"));
    let volumes = &all.json("a")["container"]["volumes"];
    assert_eq!(
        (&volumes[0]["external"]["options"]["dvdi/type"], &volumes[1]["persistent"]["size"]),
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
