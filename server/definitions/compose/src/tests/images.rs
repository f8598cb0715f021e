//! Builds, pins and the `VOLUME`s of images.

use super::trees::after;
use super::*;

fn seen(name: &str, volumes: &[&str]) -> impl FnOnce(&mut Input<'_>) + use<> {
    let resolved = Resolved {
        written: "i".to_owned(),
        name: Digest::join(name, Some(Digest([1; 32]))),
        check: None,
        volumes: Some(volumes.iter().map(|it| (*it).to_owned()).collect()),
    };
    |input| _ = input.images.insert("a".to_owned(), resolved)
}

#[test]
fn the_keys_of_a_build_become_options() {
    let text = "services: {a: {platform: linux/arm64, build: {context: web, dockerfile: D, target: t,
  args: [A=1, B, C], extra_hosts: ['h=10.0.0.1'], ssh: [default], no_cache: true, secrets: [s], isolation: x}}}
secrets: {s: {file: token}}";
    let all = after(None, text, |it| it.environment = pairs(&[("B", "2")]));
    let Wanted { name, build, platform, .. } = all.member("a").image.clone();
    let build = build.unwrap();
    assert_eq!((name, platform.as_deref()), (None, Some("linux/arm64")));
    assert_eq!((&*build.context, build.dockerfile.as_deref()), ("web", Some("D")));
    assert_eq!(
        build.options.join(" "),
        "--build-arg=A=1 --build-arg=B=2 --ssh=default --add-host=h:10.0.0.1 --target=t --no-cache"
    );
    assert_eq!(build.secrets, [("s".to_owned(), BuildSecret::File("token".to_owned()))]);
    assert_eq!(all.problems(), [Problem::OtherWay(Way::Windows)]);
    assert!(all.project.unwrap().secrets.is_empty());
}

#[test]
fn a_pin_is_recorded_and_needs_no_pull_options() {
    let all = after(None, &file("pull_policy: always"), seen("i", &["/v"]));
    assert!(all.json("a")["container"]["docker"].get("forcePullImage").is_none());
    let recorded = Resolved::recorded(all.json("a")).unwrap();
    assert_eq!((&*recorded.written, recorded.volumes), ("i", Some(vec!["/v".to_owned()])));
    let stored = after(None, &file("pull_policy: never"), seen("ekiden.invalid/shop/a", &[]));
    assert!(stored.parameters("a", "pull").is_empty());
}

#[test]
fn each_volume_of_an_image_lasts_unless_something_is_mounted_there() {
    let paths = ["/a/b", "/a_b", "//a/b/", "/数据", "/日志", "/tmp", "/named/.", "/"];
    let text = file("tmpfs: ['/tmp:size=1m'], volumes: ['n:/named']");
    let all = after(None, &text, seen("i", &paths));
    let lasting = Vec::from_iter(image_volumes(all.json("a")).into_iter().map(|it| it.0));
    assert_eq!(lasting, ["/a/b", "/a_b", "/数据", "/日志"]);
    assert_eq!(all.mounts("a")[..2], ["volume:n", "volume:a.a-b"]);
    assert_eq!(std::collections::BTreeSet::from_iter(all.mounts("a")).len(), 5);
    assert_eq!(after(Some(&all), &text, seen("i", &paths)).json("a"), all.json("a"));
    assert_eq!(after(Some(&all), &text, |_| ()).mounts("a"), all.mounts("a"));
    assert!(
        after(None, &file("deploy: {mode: replicated-job}"), seen("i", &paths))
            .mounts("a")
            .is_empty()
    );
}

#[test]
fn replicas_get_their_own_copies_of_a_volume_and_keep_them() {
    let one = after(None, &file(""), seen("i", &["/v"]));
    let many = after(Some(&one), &file("scale: 2"), seen("i", &["/v"]));

    let again = after(Some(&many), &file(""), seen("i", &["/v"]));
    assert_eq!([many.mounts("a"), again.mounts("a")], [["copy:a.v"], ["copy:a.v"]]);
    assert_eq!(
        again.json("a")["upgradeStrategy"],
        json!({"minimumHealthCapacity": 0.0, "maximumOverCapacity": 0})
    );
}

#[test]
fn one_instance_finds_the_written_copies_that_its_project_has_left() {
    let again = after(None, &file("volumes: ['./site:/s']"), |input| {
        seen("i", &["/v"])(input);
        input.ties.push(Tie { app: "/shop/a".into(), ..Tie::default() });
    });
    assert_eq!(again.mounts("a"), ["copy:folder.site@", "copy:a.v"]);
}

#[test]
fn an_image_that_is_not_found_replaces_only_one_that_was_not_found_either() {
    let (pinned, unseen) = (after(None, &file(""), seen("i", &[])), of(&file("")));
    let earlier = json!({"labels": {"EKIDEN_DOCKER_DEFAULTS": "true"}});
    let deployed = [unseen.json("a"), pinned.json("a"), &earlier];
    assert_eq!(deployed.map(|it| Resolved::unseen("j").may_replace(it)), [true, false, false]);
    let found = Resolved { volumes: Some(Vec::new()), ..Resolved::unseen("j") };
    assert_eq!(deployed.map(|it| found.may_replace(it)), [true; 3]);
}
