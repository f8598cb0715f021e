//! Variables, env files, anchors, and several files.

use super::*;

#[test]
fn all_forms_of_interpolation_work() {
    for (written, meant) in [
        ("$A ${A}b $$A $ $1", "a ab $A $ $1"),
        ("${NO:-x} ${EMPTY:-x} ${EMPTY-x}.", "x x ."),
        ("${A:+x} ${EMPTY+x} ${EMPTY:+x}${NO+x}.", "x x ."),
        ("${A:?x}${EMPTY?x} ${NO:-${NO:-{$A}}} ${A:-${NO:?x}}", "a {a} a"),
        ("$FILED $COMPOSE_PROJECT_NAME", "a$A shop"),
    ] {
        let all = with(
            &file(&format!("environment: {{V: '{written}'}}")),
            &[(".env", "A=loses\nFILED=$A$$A")],
            |it| {
                (it.environment, it.env_files) =
                    (pairs(&[("A", "a"), ("EMPTY", "")]), vec![".env".to_owned()]);
            },
        );
        assert_eq!(
            (&all.json("a")["env"]["V"], all.problems()),
            (&json!(meant), vec![]),
            "{written}"
        );
    }
}

#[test]
fn env_files_are_read_as_people_save_them() {
    let text = "# A\nexport A = 1 # one\n\nB='$A # \"'\nC=\"$A\\n\\$\n日\" # two\nD=a#b=c\nE=\nF=loses\nUNSET";
    let members =
        "env_file: [e, {path: gone, required: false}], environment: {F: 1.10, G: 007, H: no}";
    for text in [text.to_owned(), format!("\u{feff}{}", text.replace('\n', "\r\n"))] {
        let expected = json!({"A": "1", "B": "$A # \"", "C": "1\n$\n日", "D": "a#b=c", "E": "", "F": "1.10", "G": "007", "H": "no"});
        assert_eq!(with(&file(members), &[("e", &text)], |_| ()).json("a")["env"], expected);
    }
    let error = with(&file(members), &[("e", "\nA='hunter2")], |_| ()).error();
    assert!(error.starts_with("e:2: ") && !error.contains("hunter2"), "{error}");
}

#[test]
fn missing_variables_are_asked_for_and_typed_passwords_become_secrets() {
    let text =
        file("environment: ['A=${DB_PASSWORD:?}', 'URL=db:$DB_PASSWORD', 'B=$WHO${X:-}', PASSED]");
    let answered =
        with(&text, &[], |it| it.answers = pairs(&[("DB_PASSWORD", "pw"), ("WHO", "me")]));
    for it in [&of(&text), &answered] {
        assert_eq!(it.variables, ["DB_PASSWORD", "WHO", "PASSED"]);
    }
    assert_eq!(
        answered.json("a")["env"],
        json!({"A": {"secret": "db-password"}, "URL": {"secret": "a.url"}, "B": "me"})
    );
    assert_eq!(
        answered.then(&file("environment: {A: pw}")).problems(),
        [Problem::NotSecret("A".into())]
    );
    assert_eq!(answered.project.unwrap().secrets["/shop/a.url"], b"db:pw");
}

#[test]
fn anchors_extends_and_later_files_are_merged() {
    let first = "x-base: &base {image: old, user: u, environment: [A=1, B=1]}
services:
  a: {<<: *base, image: i, command: [x], cap_add: [X], dns: 10.0.0.1, cap_drop: [X], volumes: ['/a:/v']}
  b: {extends: {file: more.yaml, service: m}, environment: [B=3]}
  c: {image: i, profiles: [debug]}";
    let second = "services:
  a: {environment: {B: 2}, command: [y], cap_add: [X, Y], dns: 10.0.0.2, user: !reset null, cap_drop: !override [Y], volumes: ['/b:/v']}";
    let disk = [("more.yaml", "services: {m: {extends: n}, n: {image: n, environment: {A: 3}}}")];
    let all = with(first, &disk, |it| it.files.push(("d.yaml".to_owned(), second.to_owned())));
    let a = all.json("a");
    assert_eq!(
        [&a["env"], &a["args"], &all.json("b")["env"]],
        [&json!({"A": "1", "B": "2"}), &json!(["y"]), &json!({"A": "3", "B": "3"})]
    );
    assert_eq!(
        ["cap-add", "cap-drop", "dns", "user"].map(|it| all.parameters("a", it).join(" ")),
        ["X Y", "Y", "10.0.0.1 10.0.0.2", ""]
    );
    assert_eq!(all.problems(), [Problem::OtherProfile]);
    assert_eq!(
        with(first, &disk, |it| it.profiles.push("debug".into())).member("c").kind,
        Kind::App
    );
}
