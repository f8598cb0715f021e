//! Responses to ZooKeeper's four-letter commands must have the format that monitoring tools parse.

use anyhow::{Result, ensure};
use end2end::zookeeper::{Kind, Servers, TIMEOUT, four_letter_word};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::raw_client::RawClient;
use super::transcript::compare;

/// The `mntr` keys that monitoring tools read. Apache ZooKeeper reports hundreds more.
const METRICS: &str = "server_state avg_latency min_latency max_latency packets_received packets_sent \
    num_alive_connections outstanding_requests znode_count watch_count ephemerals_count \
    approximate_data_size open_file_descriptor_count max_file_descriptor_count uptime \
    global_sessions local_sessions last_client_response_size min_client_response_size \
    max_client_response_size connection_drop_probability";

/// Four-letter words with machine-dependent output, and the line prefixes that the output must contain.
const PREFIXES: [(&str, &str); 4] = [
    ("mntr", "zk_version\t3.8.0-|zk_watch_count\t1\n"),
    (
        "envi",
        "Environment:|zookeeper.version=3.8.0-|host.name=|os.name=Linux|os.arch=|os.version=|\
         user.name=|user.home=|user.dir=",
    ),
    (
        "conf",
        "clientPort=2181\n|secureClientPort=-1\n|dataDir=/|dataDirSize=|dataLogDir=/|dataLogSize=|\
         tickTime=500\n|maxClientCnxns=60\n|minSessionTimeout=1000\n|maxSessionTimeout=120000\n|\
         clientPortListenBacklog=|serverId=",
    ),
    (
        "dump",
        "SessionTracker dump:|ephemeral nodes dump:|Sessions with Ephemerals (|0x|\t/e\n|\
         Connections dump:|\tip: /127.",
    ),
];

#[tokio::test]
async fn four_letter_word_responses_have_the_same_format_as_apaches() -> Result<()> {
    compare("four_letter_words", async |address, transcript| {
        let mut client = RawClient::connect(address).await?;
        client.expect("create /e x - 1", "Ok").await?;
        client.expect("getData /e watch", "Ok").await?;
        // `cons` reports each connection's last request. But Apache ZooKeeper sometimes records a request only after
        // replying to it, so `cons` may show the request before the last. Send a second `getData`, so that the last two
        // requests are the same operation and `cons` reports `getData` either way.
        client.expect("getData /e", "Ok").await?;
        for word in ["srvr", "stat", "cons", "dirs"] {
            transcript
                .note(&format!("{word} => {:?}", shape(&four_letter_word(address, word).await?)));
        }
        let metrics = shape(&four_letter_word(address, "mntr").await?);
        for key in METRICS.split(' ') {
            let line = metrics.iter().find(|line| line.starts_with(&format!("zk_{key}\t")));
            transcript.note(&format!("mntr {key} => {line:?}"));
        }
        for (word, prefixes) in PREFIXES {
            let response = four_letter_word(address, word).await?;
            for prefix in prefixes.split('|') {
                let found = response.split_inclusive('\n').any(|line| line.starts_with(prefix));
                transcript.note(&format!("{word} has {prefix:?} => {found}"));
            }
        }
        let id = format!("{:#x}", client.session.id);
        for word in ["ruok", "isro", "gtmk", "wchs", "wchc", "wchp", "srst", "crst"] {
            let response = four_letter_word(address, word).await?.replace(&id, "<session>");
            transcript.note(&format!("{word} => {response:?}"));
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_whitelist_is_honoured_and_netcat_gets_its_answer() -> Result<()> {
    let servers = Servers::start(Kind::Ekiden, 1, &["4lw.commands.whitelist=ruok, mntr"]).await?;
    let refused = four_letter_word(servers.address(0), "dump").await?;
    assert_eq!(refused, "dump is not executed because it is not in the whitelist.\n");
    ensure!(four_letter_word(servers.address(0), "mntr").await?.contains("zk_version"));

    // `echo ruok | nc` adds a newline and closes its half of the connection.
    let mut stream = RawClient::open(servers.address(0)).await?.stream;
    stream.write_all(b"ruok\n").await?;
    stream.shutdown().await?;
    let mut response = String::new();
    timeout(TIMEOUT, stream.read_to_string(&mut response)).await??;
    assert_eq!(response, "imok");
    Ok(())
}

/// The response's lines with numbers masked. Connection lines are sorted and deduplicated.
fn shape(response: &str) -> Vec<String> {
    let mut lines: Vec<_> = response.split('\n').map(without_numbers).collect();
    lines.chunk_by_mut(|a, b| a.starts_with(" /") && b.starts_with(" /")).for_each(<[_]>::sort);
    lines.dedup_by(|a, b| a == b && a.starts_with(" /"));
    lines
}

fn without_numbers(line: &str) -> String {
    if line.starts_with("Zookeeper version: 3.8.0-") && line.contains(", built on ") {
        return "Zookeeper version: 3.8.0-BUILD, built on DATE".to_owned();
    }
    let is_separator = |it: char| !it.is_alphanumeric() && it != '.' && it != '-';
    let pieces = line.split_inclusive(is_separator).flat_map(|piece| {
        match piece.split_at(piece.trim_end_matches(is_separator).len()) {
            (word, separator) if word.starts_with("0x") => ["0xN", separator],
            (word, separator) if word.parse::<f64>().is_ok() => ["N", separator],
            (word, separator) => [word, separator],
        }
    });
    pieces.collect()
}
