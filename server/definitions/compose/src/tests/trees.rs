//! The user's files with a store, in both generations.

use model::content::Digest;

use super::*;

/// Files of root with mode 644, but for those named `key`.
#[derive(Debug)]
struct Scanned(BTreeMap<String, String>);

impl Disk for Scanned {
    fn read(&self, path: &str) -> std::result::Result<Entry, String> {
        self.0.read(path)
    }

    fn tree(&self, path: &str, top: Option<Permissions>) -> std::result::Result<Summary, String> {
        let entry = self.read(path)?;
        let own = match path {
            "key" => Permissions { mode: 0o600, uid: 70, gid: 0 },
            _ => Permissions::default_for(&[]),
        };
        let permissions = top.unwrap_or(own);
        Ok(Summary {
            digest: Digest([permissions.mode.to_le_bytes()[0]; 32]),
            exists: !matches!(entry, Entry::Missing),
            is_file: matches!(entry, Entry::File(_)),
            bytes: self.0.get(path).map_or(0, |it| it.len() as u64),
            permissions,
        })
    }
}

const DISK: [(&str, &str); 6] = [
    ("a.conf", "a"),
    ("key", "k"),
    ("bom.txt", "\u{feff}b"),
    ("logo.png", "\0"),
    ("site/index.html", "i"),
    ("pictures/a.png", "\0"),
];

/// Translates `text` with a store, for a cluster that runs `before`.
pub(super) fn after(
    before: Option<&Translation>,
    text: &str,
    change: impl FnOnce(&mut Input<'_>),
) -> Translation {
    on(text, &Scanned(pairs(&DISK)), |input| {
        input.store = Store::Available;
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
    assert_eq!(all.json("a")["labels"][GENERATION_LABEL], "2");
    let half = "x".repeat(run_spec::MAX_CONFIG_BYTES / 2 + 1);
    let disk = Scanned(pairs(&[("b", &half), ("c", &half)]));
    let all =
        on(&file("volumes: ['./b:/b:ro', './c:/c:ro']"), &disk, |it| it.store = Store::Available);
    assert_eq!(all.mounts("a"), ["files:c@"]);
}

#[test]
fn small_texts_deploy_while_no_agent_takes_an_upload() {
    let before = fresh(&file("volumes: ['./site:/old:ro']"));
    let text = file("volumes: ['./site:/old:ro', './site:/new:ro']");
    let all = after(Some(&before), &text, |it| it.store = Store::Unavailable);
    assert_eq!(all.mounts("a"), ["files:site@"]);
    assert_eq!(all.json("a")["configFiles"], json!({"/new/index.html": "i"}));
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
        let mut project = all.project.unwrap();
        project.forgo_secret("/shop/s");
        assert!(project.members[0].definition["filePermissions"].get("/run/secrets/s").is_none());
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
    let large = Summary { bytes: 600 << 20, ..Scanned(pairs(&DISK)).tree("site", None).unwrap() };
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
fn a_former_project_keeps_its_definitions_until_it_is_adopted() {
    for restart in ["always", "'no'"] {
        let text = file(&format!(
            "restart: {restart}, build: ., pull_policy: always, volumes: ['./site:/s', './key:/k:ro', './data:/d']"
        ));
        let before = with(&text, &DISK, |_| ());
        let same = after(Some(&before), &text, |_| ());
        assert_eq!((same.json("a"), same.problems()), (before.json("a"), before.problems()));
        assert!(same.member("a").differences.contains(&Difference::Writable("./site".into())));
        assert_eq!(
            after(None, &text, |it| it.store = Store::Unavailable).json("a"),
            before.json("a")
        );

        let adopted = after(Some(&before), &text, |it| it.adopt = true);
        assert_eq!(adopted.mounts("a"), ["volume:folder.data@", "volume:folder.site@"]);
        assert!(adopted.member("a").differences.is_empty());
        let later = after(Some(&adopted), &text, |it| it.store = Store::Unavailable);
        assert_eq!(later.json("a"), adopted.json("a"));
    }
}

#[test]
fn a_former_project_uses_the_store_only_for_what_it_could_not_have() {
    let before = of(&file("volumes: ['./site:/s']"));
    let text = file("volumes: ['./site:/s', './pictures:/p:ro', './a.conf:/a']");
    let mixed = after(Some(&before), &text, |_| ());
    assert_eq!(mixed.mounts("a"), ["files:pictures@", "volume:folder.site@"]);
    assert_eq!(mixed.json("a")["configFiles"], json!({"/a": "a"}));
    assert!(mixed.json("a")["labels"].get(GENERATION_LABEL).is_none());
    let later = after(Some(&mixed), &file("volumes: ['./site:/p:ro']"), |_| ());
    assert_eq!(later.mounts("a"), ["files:site@"]);
}
