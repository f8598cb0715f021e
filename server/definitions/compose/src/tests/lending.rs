//! `volumes_from`.

use super::trees::after;
use super::*;

/// The image of the service `data` has the `VOLUME` `/image`.
fn lent(text: &str) -> Translation {
    after(None, text, |input| {
        for (name, volumes) in [("data", vec!["/image".to_owned()]), ("b", Vec::new())] {
            let resolved = Resolved { volumes: Some(volumes), ..Resolved::unseen("i") };
            input.images.insert(name.to_owned(), resolved);
        }
    })
}

fn volumes(all: &Translation, name: &str) -> Vec<String> {
    let line = |(it, json): (Mount<'_>, &Value)| {
        let [path, mode] = ["containerPath", "mode"].map(|it| json[it].as_str().unwrap());
        format!("{path} {:?} {} {mode}", it.form, it.name)
    };
    let mut lines = Vec::from_iter(Mount::all(all.json(name)).map(line));
    lines.sort();
    lines
}

#[test]
fn a_service_gets_the_named_anonymous_and_image_volumes_of_another() {
    let all = lent(
        "services:
  a: {image: i, volumes_from: ['b:ro'], volumes: ['own:/named']}
  b: {image: i, volumes_from: ['container:store']}
  data: {image: i, container_name: store, scale: 2, volumes: ['named:/named', /anonymous, './site:/site', {type: tmpfs, target: /t}]}",
    );
    let shared = [
        "/anonymous Volume data.anonymous RW",
        "/image Volume data.image RW",
        "/named Volume named RW",
        "/site Volume folder.site RW",
    ];
    assert_eq!([volumes(&all, "data"), volumes(&all, "b")], [shared, shared]);
    let mut read_only = shared.map(|it| it.replace("RW", "RO"));
    read_only[2] = "/named Volume own RW".to_owned();
    assert_eq!(volumes(&all, "a"), read_only);
    assert!(all.parameters("b", "tmpfs").is_empty());
    assert_eq!(all.json("a")["dependencies"], json!(["/shop/b"]));
}

#[test]
fn of_configs_only_those_from_files_are_lent() {
    let all = lent(
        "services: {data: {image: i, configs: [file, text]}, b: {image: i, volumes_from: [data]}}
configs: {file: {file: a.conf}, text: {content: t}}",
    );
    assert_eq!(all.json("b")["configFiles"], json!({"/file": "a"}));
}

#[test]
fn a_lender_has_to_be_another_service_whose_image_is_known() {
    for (list, words) in [
        ("[a]", "leads back to `a`"),
        ("[x]", "`x` is not among the `services`"),
        ("['container:x']", "`x` is not among the `container_name`"),
        ("['x:rx']", "like `data | data:ro`"),
    ] {
        let error = lent(&file(&format!("volumes_from: {list}"))).error();
        assert!(error.contains(words), "{error}");
    }
    let text = "services: {a: {image: i, volumes: ['v:/v']}, b: {image: i, volumes_from: [a]}}";
    assert_eq!(lent(text).problems(), [Problem::UnseenVolumes("a".to_owned())]);
}
