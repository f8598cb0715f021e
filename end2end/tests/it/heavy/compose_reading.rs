//! Generated commands, variables and env files mean here what they mean to the real Compose.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use compose::{Disk, Input, Summary, translate};
use end2end::clients;
use model::content::Permissions;
use serde_json::{Value, json};
use tokio::process::Command;

const CASES: u64 = 300;
const COMMAND: [&str; 16] =
    ["a", "b c", " ", " ", "'", "\"", "\\", "\\n", "&", ";", "|", ">", "#", "$$X", "=", "é"];
const VARIABLE: [&str; 16] = [
    "a",
    " ",
    "$SET",
    "${SET}",
    "$$",
    "${UNSET:-",
    "${EMPTY:-",
    "${EMPTY-",
    "${SET:+",
    "${UNSET+",
    "}",
    "}",
    "{",
    "$UNSET",
    "$",
    "_",
];
const ENV_FILE: [&str; 16] = [
    "a",
    "b c",
    " ",
    "'",
    "\"",
    "\\",
    "\\n",
    "#",
    " #",
    "$SET",
    "${FIRST}",
    "$$",
    "=",
    "\nB=",
    "\r\nexport C=",
    "${UNSET:-d}",
];
const SHELL: [(&str, &str); 2] = [("SET", "set"), ("EMPTY", "")];

/// A folder whose only file has this text.
#[derive(Debug)]
struct OneFile<'a>(&'a str);

impl Disk for OneFile<'_> {
    fn read(&self, _: &str) -> Result<Option<Vec<u8>>, String> {
        Ok(Some(self.0.into()))
    }

    fn tree(&self, path: &str, _: Option<Permissions>) -> Result<Summary, String> {
        Err(format!("{path} is no folder"))
    }

    fn tree_around(&self, path: &str, _: &[String]) -> Result<Summary, String> {
        self.tree(path, None)
    }
}

/// One to six pieces, which `seed` chooses.
fn text(pieces: &[&str; 16], seed: u64) -> String {
    let bits = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_be_bytes();
    bits[1..]
        .iter()
        .take(usize::from(bits[0] % 6) + 1)
        .map(|it| pieces[usize::from(it % 16)])
        .collect()
}

/// The command and the variables; `None` if the file is refused.
fn ours(file: &str, variables: &str) -> Option<Value> {
    let disk = OneFile(variables);
    let environment =
        BTreeMap::from(SHELL.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let project = translate(&Input {
        environment,
        ..Input::new(vec![(String::new(), file.to_owned())], &disk)
    })
    .project
    .ok()?;
    let app = &project.members[0].definition;
    Some(json!([app["args"].as_array().cloned().unwrap_or_default(), app["env"]]))
}

async fn theirs(file: &str, variables: &str, program: &std::path::Path) -> Result<Option<Value>> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("compose.yaml"), file)?;
    // Here the ends of lines make no difference, not even within quotes.
    std::fs::write(folder.path().join("vars"), variables.replace("\r\n", "\n"))?;
    let mut command = Command::new(program);
    let output = command
        .args(["config", "--format=json"])
        .env_clear()
        .envs(SHELL)
        .current_dir(&folder)
        .output()
        .await?;
    if !output.status.success() {
        return Ok(None);
    }
    // It prints a compose file, in which a dollar is doubled.
    let read: Value = serde_json::from_str(&String::from_utf8(output.stdout)?.replace("$$", "$"))?;
    let service = &read["services"]["a"];
    Ok(Some(json!([
        service["command"].as_array().cloned().unwrap_or_default(),
        service["environment"]
    ])))
}

#[tokio::test]
async fn generated_commands_variables_and_env_files_are_read_as_by_compose() -> Result<()> {
    let program = clients::python_with("newest_compose").await?.with_file_name("docker-compose");
    let (mut differences, mut accepted) = (Vec::new(), 0);
    for seed in 1..=CASES {
        for (service, variables) in [
            (
                json!({"image": "i", "command": format!("run {}", text(&COMMAND, seed)), "environment": ["A=1"]}),
                String::new(),
            ),
            (json!({"image": "i", "environment": {"A": text(&VARIABLE, seed)}}), String::new()),
            (
                json!({"image": "i", "env_file": "vars"}),
                format!("FIRST=1\nA={}\n", text(&ENV_FILE, seed)),
            ),
        ] {
            // On purpose, `A= # comment` is empty here, where Compose gives the comment as the value.
            if variables.replace("  ", " ").contains("= #") {
                continue;
            }
            let file = json!({"name": "shop", "services": {"a": service}}).to_string();
            let (ours, theirs) =
                (ours(&file, &variables), theirs(&file, &variables, &program).await?);
            accepted += u64::from(theirs.is_some());
            // On purpose, a `${` without its `}` is refused here, also in a default that Compose does not look at.
            let value = service["environment"]["A"].as_str().unwrap_or_default();
            let is_open = value.matches("${").count() > value.matches('}').count();
            if ours != theirs && !(is_open && ours.is_none()) {
                differences.push(format!(
                    "{service} {variables:?}: {} here, but {}",
                    json!(ours),
                    json!(theirs)
                ));
            }
        }
    }
    ensure!(accepted > CASES, "Compose has accepted only {accepted} files");
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(())
}
