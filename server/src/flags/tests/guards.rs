//! One table over every flag that holds a secret or a rule, in every way in which its value can be useless.

use net::tls::authority::{Authority, Holder, YEAR};

use super::*;
use crate::flags::dns::DNS;
use crate::service::Service;

const SECRET: &str = "hunter2";

/// Contents that no guard may accept. `None` cannot be read.
const USELESS: [(&str, Option<&[u8]>); 9] = [
    ("empty", Some(b"")),
    ("blank", Some(b" \r\n\t\n")),
    ("only a byte-order mark", Some(b"\xef\xbb\xbf")),
    ("only a comment", Some(b"# hunter2\n")),
    ("unreadable", None),
    (
        "a foreign comment",
        Some(
            b"// do not edit\n{\"credentials\": [{\"principal\": \"a\", \"secret\": \"hunter2\"}]}",
        ),
    ),
    ("cut off", Some(b"{\"a\": \"hunter2\",\n\"b")),
    ("another JSON type", Some(b"[\n\"hunter2\"]")),
    ("not UTF-8", Some(b"ann:hunter2\xe9")),
];

/// Guards whose value is the path of a file or folder.
const PATHS: &str =
    "acme_ca_file cluster_secret_file credentials_file mesos_authentication_secret_file ssl_ca_dir
    ssl_ca_file ssl_cert_file ssl_certs ssl_dir ssl_key_file ssl_keystore_path snapshot_environment node_dir";

/// Does what `program` does before it opens a socket.
async fn open(program: &Program, start: &Start) -> Result<(), String> {
    let sources = start.sources();
    let service = match program.name {
        "ekiden master" => master(&sources).map(Service::Master),
        "ekiden agent" => agent(&sources).map(Service::Agent),
        "ekiden marathon" => marathon(&sources).map(Service::Marathon),
        "ekiden lb" => lb(&sources).map(Service::Lb),
        _ => dns(&sources).map(Service::Dns),
    };
    service
        .map_err(|stop| format!("{stop:?}"))?
        .open_secrets()
        .await
        .map_err(|error| format!("{error:#}"))
}

/// The other flags without which `flag` would be refused, whatever its value. `tls` has a valid certificate.
fn companions(program: &Program, flag: &Flag, tls: &Path) -> Vec<String> {
    let file = |flag: &str, name: &str| format!("--{flag}={}", tls.join(name).display());
    let mut args = match flag.name {
        "ssl_certs" | "ssl_dir" | "ssl_keystore_path" => Vec::new(),
        "snapshot_environment" => vec!["--snapshot_repository=/nowhere".to_owned()],
        "acme_ca_file" => vec!["--acme_directory=https://127.0.0.1/".to_owned()],
        name if name.starts_with("ssl_") => {
            vec![
                "--ssl_enabled".to_owned(),
                file("ssl_cert_file", "cert.pem"),
                file("ssl_key_file", "key.pem"),
            ]
        }
        name if name.starts_with("mesos_authentication_") => {
            vec![
                "--mesos_authentication".to_owned(),
                "--mesos_authentication_principal=a".to_owned(),
            ]
        }
        _ => Vec::new(),
    };
    args.retain(|arg| !arg.starts_with(&format!("--{}=", flag.name)));
    args.extend((![MASTER.name, LB.name].contains(&program.name)).then(|| "--master=a".to_owned()));
    args
}

fn write(path: &Path, content: Option<&[u8]>) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    match content {
        Some(bytes) => {
            fs::write(path, bytes).unwrap();
            fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
        }
        // Even root cannot read a link to itself.
        None => std::os::unix::fs::symlink(path, path).unwrap(),
    }
}

/// Every way of giving `flag` this content.
fn starts(group: &Group, flag: &Flag, content: Option<&[u8]>) -> Vec<Start> {
    let is_path = PATHS.split_whitespace().any(|name| name == flag.name);
    let with_file = |name: &str, arg: Option<&str>| {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join(name);
        if flag.name.ends_with("_dir") && arg.is_some() {
            ["ca.pem", "cert.pem", "key.pem", "token"]
                .iter()
                .for_each(|name| write(&path.join(name), content));
        } else {
            write(&path, content);
        }
        let arg = arg
            .map(|scheme| format!("--{}{}={scheme}{}", group.qualifier, flag.name, path.display()));
        Start { args: Vec::from_iter(arg), variables: Vec::new(), root: Some(root) }
    };
    let mut starts = vec![with_file("value", Some("file://"))];
    if is_path || flag.sentence().contains("the path of") {
        starts.push(with_file("value", Some("")));
    }
    if !is_path || content == Some(b"") {
        starts.push(with_file(&format!("{}/{}", group.folder, flag.name), None));
    }
    if content == Some(b"") {
        starts.push(Start::with(&[&format!("--{}{}=", group.qualifier, flag.name)]));
        starts.push(
            Start::default()
                .variable(&format!("{}{}", group.variables, flag.name.to_uppercase()), ""),
        );
    }
    starts
}

#[tokio::test]
async fn a_useless_secret_or_rule_stops_the_start_and_is_not_quoted() {
    let (folder, now) = (tempfile::tempdir().unwrap(), host::clock::Clock.wall());
    let tls = Authority::open(folder.path(), now)
        .unwrap()
        .issue(&Holder::client("a"), now, YEAR)
        .unwrap();
    let mut failures = Vec::new();
    for program in [&MASTER, &AGENT, &MARATHON, &LB, &DNS] {
        let flags =
            program.groups.iter().flat_map(|group| group.flags().map(move |flag| (group, flag)));
        for (group, flag) in flags.filter(|(_, flag)| flag.is_guard) {
            for (kind, content) in USELESS {
                for mut start in starts(group, flag, content) {
                    start.args.extend(companions(program, flag, &tls));
                    let outcome = open(program, &start).await;
                    if !outcome.as_ref().is_err_and(|message| !message.contains(SECRET)) {
                        failures.push(format!(
                            "{} {}, {kind}, {:?}: {outcome:?}",
                            program.name, flag.name, start.args
                        ));
                    }
                }
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_flag_with_a_secret_or_a_rule_is_in_that_table() {
    // An empty list of these is as safe as none.
    let harmless = ["executor_environment_variables", "http_endpoints"];
    let words = ["acl", "credential", "secret", "_key", "_ca_", "ssl_dir"];
    for group in [&MASTER, &AGENT, &MARATHON, &LB, &DNS].iter().flat_map(|program| program.groups) {
        for flag in group.flags().filter(|flag| flag.state == State::Works && !flag.is_switch) {
            let is_sensitive = flag.is_secret || words.iter().any(|word| flag.name.contains(word));
            assert!(
                flag.is_guard || !is_sensitive || harmless.contains(&flag.name),
                "{}",
                flag.name
            );
        }
    }
}

#[test]
fn credentials_are_read_with_comments_and_any_line_ending() {
    for text in ["# staff\rann first\rbob second\r", "\u{feff}ann first\r\n\r\nbob second"] {
        let start = Start::default().file("etc/mesos-master/credentials", text);
        let credentials = start.master().mesos.credentials.unwrap().credentials;
        let secrets: Vec<_> = credentials.iter().map(|it| &it.secret.0).collect();
        assert_eq!(secrets, ["first", "second"], "{text:?}");
    }
}
