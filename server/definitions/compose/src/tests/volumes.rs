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

/// The project `shop` with the volume `v`, in a cluster that has the volumes `known`.
fn among(known: &[&str], volume: &str, change: impl FnOnce(&mut Input<'_>)) -> Translation {
    let text = format!("{}volumes: {{v: {{{volume}}}}}", file("volumes: ['v:/v']"));
    with(&text, &[], |input| {
        input.volumes = known.iter().map(|it| VolumePath::parse(it).unwrap()).collect();
        change(input);
    })
}

fn source(all: &Translation) -> &str {
    let item = &all.json("a")["container"]["volumes"][0];
    item["hostPath"].as_str().or(item["external"]["name"].as_str()).unwrap()
}

#[test]
fn the_projects_of_one_group_have_the_names_of_volumes_in_common() {
    let known = ["/blog/name.shared", "/blog/data", "/my-db/pg_data", "/far/blog/name.apart"];
    for (volume, wanted) in [
        ("name: shared", "volume:/blog/name.shared"),
        ("name: shared, external: true", "volume:/blog/name.shared"),
        ("name: blog_data, external: true", "volume:/blog/data"),
        ("name: my_db_pg_data, external: true", "volume:/my-db/pg_data"),
        ("name: data", "volume:name.data"),
        ("name: apart", "volume:name.apart"),
        ("name: shop_old", "volume:old"),
        ("name: data, external: true", "data"),
        ("", "volume:v"),
    ] {
        assert_eq!(source(&among(&known, volume, |_| ())), wanted, "{volume}");
    }
    let shared = among(&known, "name: shared", |_| ());
    assert_eq!(shared.problems(), [Problem::SharedVolume(known[0].to_owned())]);
    let own = among(&["/shop/v"], "name: shop_v, external: true", |_| ());
    assert_eq!(source(&own), "volume:/shop/v");
}

#[test]
fn a_name_finds_another_teams_volume_only_if_the_file_calls_it_external() {
    let theirs = "/blog/name.n";
    let with = |teams: &[&[&str]], volume| {
        let teams = Vec::from_iter(
            teams.iter().map(|it| Vec::from_iter(it.iter().map(|&it| it.to_owned()))),
        );
        among(&[theirs], volume, |input| input.teams.clone_from(&teams))
    };
    for teams in [&[&["/blog"][..]][..], &[&["/shop"]], &[&["/blog", "/shop"], &["/blog"]]] {
        let refusal = with(teams, "name: n").project.unwrap_err().problem;
        assert_eq!(refusal, Problem::OtherTeamsVolume(theirs.to_owned()));
        assert_eq!(source(&with(teams, "name: n, external: true")), "volume:/blog/name.n");
    }
    for teams in [&[&["/blog", "/shop"][..]][..], &[&["/"], &["/wiki"]]] {
        assert_eq!(source(&with(teams, "name: n")), "volume:/blog/name.n");
    }
}

#[test]
fn a_project_keeps_its_data_whatever_another_calls_a_volume() {
    let (theirs, external) = ("/blog/name.n", "name: n, external: true");
    let after_down = among(&[theirs, "/shop/v"], "name: n", |_| ());
    assert_eq!(source(&after_down), "volume:v");
    assert_eq!(after_down.problems(), [Problem::NotSharedByName("shop_v".to_owned())]);
    assert_eq!(source(&among(&[theirs, "/shop/name.n"], "name: n", |_| ())), "volume:name.n");

    for (volume, item, wanted) in [
        ("name: n", json!({"hostPath": "volume:v"}), "volume:v"),
        (external, json!({"external": {"name": "n"}}), "n"),
    ] {
        let deployed = json!({"container": {"volumes": [item]}});
        let next = among(&[theirs], volume, |it| _ = it.deployed.insert("a".to_owned(), deployed));
        assert_eq!(source(&next), wanted);
    }
    let tie = Tie { volume: Some("/var/lib/docker/volumes/n".to_owned()), ..Tie::default() };
    assert_eq!(source(&among(&[theirs], external, |it| it.ties.push(tie))), "n");
}

#[test]
fn a_slip_does_not_take_a_service_off_its_data() {
    let first = among(&[], "", |_| ());
    let next = |members: &str, declared: &str| {
        let text = format!("{}volumes: {{{declared}}}", file(members));
        let all = with(&text, &[], |input| {
            input.deployed.insert("a".to_owned(), first.json("a").clone());
        });
        all.project.err().map(|it| it.problem)
    };
    assert_eq!(next("volume: ['v:/v']", "v: "), Some(Problem::Misspelt("volumes")));
    assert_eq!(next("Prots: ['80:80']", ""), Some(Problem::Misspelt("ports")));
    let (name, present) = ("w".to_owned(), "v".to_owned());
    assert_eq!(
        next("volumes: ['w:/v']", "v: "),
        Some(Problem::UndeclaredInPlaceOf { name, present })
    );
    let (name, own) = ("v".to_owned(), "shop_v".to_owned());
    assert_eq!(
        next("volumes: ['v:/v']", "v: {external: true}"),
        Some(Problem::ExternalInPlaceOf { name, own })
    );
    for (members, declared) in [
        ("volumes: ['w:/v']", "w: "),
        ("volumes: ['v:/v', 'w:/w']", "v: "),
        ("volumes: ['v:/v']", "v: {external: true, name: v}"),
        ("develop: {}, models: [], x-ports: 1", ""),
    ] {
        assert_eq!(next(members, declared), None, "{members}");
    }
}
