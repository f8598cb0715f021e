//! The user's files as trees of the store.

use super::*;

const DISK: [(&str, &str); 6] = [
    ("a.conf", "a"),
    ("key", "k"),
    ("bom.txt", "\u{feff}b"),
    ("logo.png", "\0"),
    ("site/index.html", "i"),
    ("pictures/a.png", "\0"),
];

/// Translates `text` for a cluster that runs `before`.
pub(super) fn after(
    before: Option<&Translation>,
    text: &str,
    change: impl FnOnce(&mut Input<'_>),
) -> Translation {
    with(text, &DISK, |input| {
        for it in before.iter().flat_map(|it| &it.project.as_ref().unwrap().members) {
            let all = if it.kind.is_job() { &mut input.deployed_jobs } else { &mut input.deployed };
            all.insert(it.id.name().unwrap().to_owned(), it.definition.clone());
        }
        change(input);
    })
}

fn fresh(text: &str) -> Translation {
    after(None, text, |_| ())
}

impl Translation {
    /// Its host paths, with a bare `@` for each digest.
    pub(super) fn mounts(&self, name: &str) -> Vec<String> {
        let short = |it: Mount<'_>| {
            Mount { tree: None, ..it }.host_path() + if it.tree.is_some() { "@" } else { "" }
        };
        Mount::all(self.json(name)).map(|it| short(it.0)).collect()
    }
}

#[test]
fn only_small_plain_text_stays_a_config_file() {
    let all = fresh(&file(
        "volumes: ['./a.conf:/1:ro', './bom.txt:/2:ro', './logo.png:/3:ro', './site:/4:ro', './x.conf:/5.conf:ro']",
    ));
    assert_eq!(all.json("a")["configFiles"], json!({"/1": "a"}));
    assert_eq!(all.mounts("a"), ["files:bom.txt@", "files:logo.png@", "files:site@"]);
    assert_eq!(all.problems(), [Problem::LeftOut("./x.conf".into())]);
    assert_eq!(all.json("a")["labels"]["EKIDEN_COMPOSE"], "2");
    let half = "x".repeat(run_spec::MAX_CONFIG_BYTES / 2 + 1);
    let all =
        with(&file("volumes: ['./b:/b:ro', './c:/c:ro']"), &[("b", &half), ("c", &half)], |_| ());
    assert_eq!(all.mounts("a"), ["files:c@"]);
}

#[test]
fn a_missing_folder_is_named_and_replaces_no_deployed_one() {
    let all = fresh(&file("volumes: ['./stie:/s:ro']"));
    assert_eq!(all.problems(), [Problem::EmptyFolder("./stie".into())]);

    let (text, tree) = (file("volumes: ['./data:/d']"), Digest([7; 32]));
    let deployed = json!({"hostPath": format!("volume:folder.data@{tree}"), "containerPath": "/d",
        "mode": "RW", "persistent": {"size": 4_096}});
    let all = after(Some(&fresh(&text)), &text, |it| {
        it.deployed.get_mut("a").unwrap()["container"]["volumes"] = json!([deployed]);
    });
    assert_eq!(all.json("a")["container"]["volumes"], json!([deployed]));
}

#[test]
fn files_keep_their_permissions_unless_keys_override_them() {
    let text = |mode: &str| {
        file(&format!(
            "volumes: ['./key:/k:ro', './a.conf:/a:ro'], secrets: [{{source: s, gid: '5'}}], configs: [{{source: c, mode: {mode}}}, {{source: b, mode: {mode}}}]"
        )) + "secrets: {s: {file: key}}\nconfigs: {c: {content: c}, b: {file: logo.png}}"
    };
    for mode in ["0440", "0o440", "288"] {
        let all = fresh(&text(mode));
        assert_eq!(
            all.json("a")["filePermissions"],
            json!({"/k": {"mode": "600", "uid": 70}, "/c": {"mode": "440"}, "/run/secrets/s": {"mode": "600", "uid": 70, "gid": 5}})
        );
        assert_eq!(Mount::at(all.json("a"), "/b").unwrap().tree, Some(Digest([0o40; 32])));
    }
    assert!(fresh(&text("600")).error().contains("like `0440`"));
}

#[test]
fn a_writable_path_is_a_volume_or_a_copy_for_each_instance() {
    let all = fresh(
        "services:
  one: {image: i, volumes: ['./data:/d', './a.conf:/a']}
  many: {image: i, scale: 2, volumes: ['./site:/s']}
  all: {image: i, deploy: {mode: global}, volumes: ['./cache:/c']}
  writer: {image: i, scale: 2, volumes: ['./pictures:/p']}
  reader: {image: i, volumes: ['./pictures/:/p:ro']}",
    );
    assert_eq!(
        ["one", "many", "all", "writer", "reader"].map(|it| all.mounts(it).join(" ")),
        [
            "volume:folder.a.conf@ volume:folder.data@",
            "copy:folder.site@",
            "copy:folder.cache@",
            "volume:folder.pictures@",
            "volume:folder.pictures@"
        ]
    );
    let sizes = Vec::from_iter(Mount::all(all.json("one")).map(|it| &it.1["persistent"]["size"]));
    assert_eq!(sizes, [16, 1_024]);
    assert_eq!(all.json("many")["upgradeStrategy"]["maximumOverCapacity"], 0);
    assert!(all.problems().contains(&Problem::Writable("./site".into())));
    let large = Summary { bytes: 600 << 20, ..Texts(pairs(&DISK)).tree("site", None).unwrap() };
    assert_eq!(large.volume_size(), 2_048);
}

#[test]
fn scaling_does_not_part_a_service_from_what_it_has_written() {
    let text = |count: u32| file(&format!("scale: {count}, volumes: ['./site:/s']"));
    for (from, to, volume, unwritten, written) in [
        (1, 3, Some("/shop/folder.site"), "copy:folder.site@", "volume:folder.site@"),
        (3, 1, None, "volume:folder.site@", "copy:folder.site@"),
    ] {
        let before = fresh(&text(from));
        let tie = Tie { app: "/shop/a".into(), volume: volume.map(Into::into), ..Tie::default() };
        assert_eq!(after(Some(&before), &text(to), |_| ()).mounts("a"), [unwritten]);
        assert_eq!(after(Some(&before), &text(to), |it| it.ties.push(tie)).mounts("a"), [written]);
    }
}

#[test]
fn replicas_find_the_volume_that_their_project_has_left() {
    let text = file("scale: 2, volumes: ['./site:/s']");
    let with_volume = |before, path| {
        after(before, &text, |it| it.volumes.push(VolumePath::parse(path).unwrap())).mounts("a")
    };
    assert_eq!(with_volume(None, "/shop/folder.site"), ["volume:folder.site@"]);
    assert_eq!(with_volume(None, "/blog/folder.site"), ["copy:folder.site@"]);
    assert_eq!(with_volume(Some(&fresh(&text)), "/shop/folder.site"), ["copy:folder.site@"]);
}

#[test]
fn a_project_of_an_earlier_release_gets_the_same_definitions_and_keeps_its_volumes() {
    let text = file("volumes: ['./site:/s', './key:/k:ro', './data:/d']");
    let volume = json!({"containerPath": "/d", "hostPath": "volume:folder.data", "mode": "RW"});
    let earlier = json!({"labels": {"EKIDEN_DOCKER_DEFAULTS": "true"}, "container": {"volumes": [volume]},
        "configFiles": {"/s/index.html": "i", "/k": "k"}});
    let next = after(None, &text, |it| _ = it.deployed.insert("a".to_owned(), earlier));
    assert_eq!(next.mounts("a"), ["volume:folder.data@", "volume:folder.site@"]);
    assert_eq!(next.json("a"), fresh(&text).json("a"));
}

#[test]
fn a_file_that_is_mounted_counts_as_needed_and_a_folder_does_not() {
    let all = fresh(&file(
        "volumes: ['./a.conf:/a', './logo.png:/l:ro', './site:/s', './x.conf:/x.conf']",
    ));
    assert_eq!(all.files, ["a.conf", "logo.png", "x.conf"]);
}

#[test]
fn paths_within_or_around_a_writable_one_mount_its_volume() {
    let all = fresh(
        "services:
  app: {image: i, scale: 2, volumes: ['./site:/app']}
  proxy: {image: i, volumes: ['./site/static:/srv:ro', './site/index.html:/index.html:ro']}
  backup: {image: i, volumes: ['.:/all:ro']}
  covered: {image: i, volumes: ['.:/all:ro', 'other:/all/site']}",
    );
    assert_eq!(all.mounts("app"), ["volume:folder.site@"]);
    assert_eq!(all.mounts("proxy"), ["volume:folder.site@"; 2]);
    assert_eq!(
        all.json("proxy")["service"]["mounts"],
        json!({"/srv": {"subpath": "static", "createSubpath": true}, "/index.html": {"subpath": "index.html", "createSubpath": true}})
    );
    assert_eq!(all.mounts("backup"), ["files:project@", "volume:folder.site@"]);
    let inner = &all.json("backup")["container"]["volumes"][1];
    assert_eq!([&inner["containerPath"], &inner["mode"]], ["/all/site", "RO"]);
    assert_eq!(Mount::at(all.json("backup"), "/all").unwrap().tree, Some(Digest([4; 32])));
    assert_eq!(all.mounts("covered"), ["files:project@", "volume:other"]);
}

#[test]
fn a_written_folder_stays_mounted_when_it_becomes_read_only() {
    let (writable, read_only) =
        (fresh(&file("volumes: ['./site:/s']")), file("volumes: ['./site:/s:ro']"));
    assert_eq!(after(Some(&writable), &read_only, |_| ()).mounts("a"), ["files:site@"]);
    let tie =
        Tie { app: "/shop/a".into(), volume: Some("/shop/folder.site".into()), ..Tie::default() };
    let written = after(Some(&writable), &read_only, |it| it.ties.push(tie));
    assert_eq!(written.mounts("a"), ["volume:folder.site@"]);
    assert_eq!(after(Some(&written), &read_only, |_| ()).json("a"), written.json("a"));
    let left =
        |it: &mut Input<'_>| it.volumes.push(VolumePath::parse("/shop/folder.site").unwrap());
    assert_eq!(after(None, &read_only, left).mounts("a"), ["volume:folder.site@"]);
}

#[test]
fn a_missing_writable_path_lasts_whatever_its_name_is() {
    let all =
        fresh(&file("volumes: ['./profile:/config/profile', './example.com:/www/example.com']"));
    assert_eq!(all.mounts("a"), ["volume:folder.profile@", "volume:folder.example.com@"]);
    assert!(all.problems().contains(&Problem::BecomesFolder("./profile".into())));
}

#[test]
fn the_file_says_which_folders_are_data_and_which_are_source() {
    let text = |lists: &str| {
        format!("{}x-ekiden: {{{lists}}}", file("volumes: ['./site:/s', './data/:/d']"))
    };
    let all = fresh(&text("keep: [data], sync: [./site, ./other]"));
    assert!(all.problems().contains(&Problem::NoWritableFolder("./other".into())));
    assert_eq!(
        json!(all.project.unwrap().policies),
        json!({"folder.data": "keep", "folder.site": "sync"})
    );
    assert!(
        fresh(&text("keep: [./site/pg], sync: [./site]"))
            .error()
            .contains("is a part of the writable")
    );
    assert!(fresh(&text("keep: [data], sync: [./data]")).error().contains("`./data` occurs twice"));
}

#[test]
fn the_file_says_which_volumes_go_without_snapshots() {
    let mounts = file("volumes: ['cache:/c', './tmp:/t', 'data:/d']");
    let text = |choices: &str| format!("{mounts}x-ekiden: {{snapshots: {{{choices}}}}}");
    let all = fresh(&text("cache: never, ./tmp: never, data: auto, other: never"));
    assert!(all.problems().contains(&Problem::NoEffect));
    assert_eq!(
        json!(all.project.unwrap().snapshots),
        json!({"cache": "never", "folder.tmp": "never", "data": "auto"})
    );
    assert!(fresh(&text("cache: no")).error().contains("cache: never"));
}
