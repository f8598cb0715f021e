//! Runs the same client session against Apache ZooKeeper and Ekiden, and compares the transcripts.
//!
//! Each zxid and session id is replaced by a label that names the line where the value first appeared. The transcripts
//! therefore match only if values that are equal on one server are also equal on the other. If `EKIDEN_TRANSCRIPTS`
//! names a folder, the transcripts are saved there.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::path::Path;
use std::{env, fs};

use anyhow::{Context, Result, ensure};
use end2end::zookeeper::{Kind, Servers, TIMEOUT};
use tokio::time::timeout;

const SETTINGS: [&str; 4] = [
    "tickTime=500",
    "maxSessionTimeout=120000",
    "znode.container.checkIntervalMs=100",
    super::SUPERUSER,
];

/// What a client saw, one line for each step.
#[derive(Default)]
pub(super) struct Transcript {
    lines: Vec<String>,
    /// Maps each server-specific value to the label that replaces it. The key consists of the value's kind (zxid,
    /// session or password) and the value itself.
    labels: HashMap<(&'static str, String), String>,
}

impl Transcript {
    /// Adds a line, in which fields are written as `name=value` or `name: value`.
    pub(super) fn note(&mut self, text: &str) {
        let is_separator = |it: char| !it.is_alphanumeric() && it != '_' && it != '-';
        let (mut line, mut field) = (String::new(), "");
        for piece in text.split_inclusive(is_separator) {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            if !word.is_empty() {
                line += &self.normalise(field, word);
                field = word;
            }
            line += separator;
        }
        self.lines.push(line);
    }

    fn normalise(&mut self, field: &str, value: &str) -> String {
        let kind = match field.to_lowercase().as_str() {
            _ if matches!(value, "0" | "0x0" | "-1") => return value.to_owned(),
            // Mask only plausible times: a timestamp in milliseconds has 13 digits.
            "ctime" | "mtime" if value.len() == 13 => return "<time>".to_owned(),
            "zxid" | "czxid" | "mzxid" | "pzxid" => "zxid",
            "ephemeralowner" | "ephemeral_owner" | "sessionid" => "session",
            "password" => "password",
            _ => return value.to_owned(),
        };
        let label = format!("<{field}@{}>", self.lines.len() + 1);
        self.labels.entry((kind, value.to_owned())).or_insert(label).clone()
    }
}

/// Runs a session against Apache ZooKeeper and Ekiden. If the transcripts differ, the error lists the differing lines.
pub(super) async fn compare(
    name: &str,
    run_session: impl AsyncFn(SocketAddr, &mut Transcript) -> Result<()>,
) -> Result<()> {
    let record = async |kind| {
        let servers = Servers::start(kind, 1, &SETTINGS).await?;
        let mut transcript = Transcript::default();
        let outcome =
            timeout(2 * TIMEOUT, Box::pin(run_session(servers.address(0), &mut transcript))).await;
        let lines = transcript.lines;
        if let Some(folder) = env::var_os("EKIDEN_TRANSCRIPTS") {
            fs::write(Path::new(&folder).join(format!("{name}.{kind:?}.txt")), lines.join("\n"))?;
        }
        let outcome = outcome.unwrap_or_else(|elapsed| Err(elapsed.into()));
        let outcome = outcome.with_context(|| {
            format!("the session failed after {:?}{}", lines.last(), servers.logs())
        });
        anyhow::Ok((lines, outcome))
    };
    let ((apache, apache_outcome), (ekiden, ekiden_outcome)) =
        tokio::try_join!(record(Kind::Apache), record(Kind::Ekiden))?;
    apache_outcome?;
    let length = if ekiden_outcome.is_ok() { apache.len().max(ekiden.len()) } else { ekiden.len() };
    let differing = (0..length).filter(|at| apache.get(*at) != ekiden.get(*at)).map(|at| {
        let [apache, ekiden] = [&apache, &ekiden].map(|it| it.get(at).map_or("", String::as_str));
        format!("line {}\n  Apache: {apache}\n  Ekiden: {ekiden}", at + 1)
    });
    let mut problems: Vec<_> = differing.collect();
    problems.extend(ekiden_outcome.err().map(|error| format!("{error:#}")));
    ensure!(problems.is_empty(), "the transcripts differ:\n{}", problems.join("\n"));
    ensure!(length > 0, "the transcripts are empty");
    Ok(())
}

#[test]
fn normalising_keeps_equalities_zeros_and_other_fields() {
    let mut transcript = Transcript::default();
    transcript.note("czxid=7 mzxid=8 ctime=1700000000000 mtime=1700000000 version=7");
    transcript.note("pzxid: 8, ephemeral_owner: 0");
    assert_eq!(
        transcript.lines,
        [
            "czxid=<czxid@1> mzxid=<mzxid@1> ctime=<time> mtime=1700000000 version=7",
            "pzxid: <mzxid@1>, ephemeral_owner: 0",
        ]
    );
}
