//! The engine's log of a container's output. Also determines whether that log can restore output that is missing from
//! the sandbox.
//!
//! A container uses the engine's default log driver unless its task names another driver. Log collectors on this
//! machine therefore find the container's output in the usual place.
//!
//! After a restart, the agent reads any output that it missed from the engine's log. By default that log has a few files,
//! so that it is bounded and still reaches back some way. It is removed together with its container.

use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufRead as _, BufReader, Read};

use agent_core::engine_options::EngineOptions;
use bollard::models::HostConfigLogConfig;

/// The driver that stores every byte unchanged.
const BINARY_DRIVER: &str = "local";
/// The Docker log driver that stores output as text. It replaces each byte that is not valid UTF-8 with U+FFFD, which
/// takes three bytes.
const TEXT_DRIVER: &str = "json-file";
/// A log size limit so large that it is never reached. The log drivers have no value for "unlimited", so this is used
/// instead.
const NO_LIMIT: &str = "1000000t";
const DEFAULT_SIZE: &str = "10m";
const DEFAULT_FILES: u32 = 3;
/// A log with those defaults that takes less than this has not dropped a file.
pub(super) const SURELY_WHOLE_BYTES: u64 = 10_000_000;

/// The engine splits longer lines into log entries of this size, possibly in the middle of a character.
///
/// Source: moby/moby: daemon/logger/copier.go (`defaultBufSize`).
pub(super) const MAX_ENTRY_BYTES: usize = 16 << 10;

/// How much of a container's output is in its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LogCoverage {
    /// The log holds the recent output, byte for byte.
    Bytes,
    /// The log holds the recent output, but invalid UTF-8 has been replaced.
    Text,
    /// The log may lack some or all of the output.
    Part,
}

/// The log configuration for a new container on an engine whose default driver is `default`.
pub(super) fn config(
    options: &EngineOptions,
    default: &str,
    limit: Option<u64>,
) -> HostConfigLogConfig {
    let named = options.log_driver.as_deref().filter(|driver| !driver.is_empty());
    let driver = named.unwrap_or(default);
    let mut config: HashMap<_, _> = options.log_options.clone().into_iter().collect();
    if [BINARY_DRIVER, TEXT_DRIVER].contains(&driver) {
        // The engine's own defaults may keep too little for catching up.
        let size = match limit {
            None => DEFAULT_SIZE.to_owned(),
            Some(0) => NO_LIMIT.to_owned(),
            Some(bytes) => bytes.to_string(),
        };
        if limit.is_none() && !config.contains_key("max-size") {
            config.entry("max-file".to_owned()).or_insert_with(|| DEFAULT_FILES.to_string());
        }
        config.entry("max-size".to_owned()).or_insert(size);
    }
    let typ = Some(driver.to_owned()).filter(|driver| !driver.is_empty());
    HostConfigLogConfig { typ, config: (!config.is_empty()).then_some(config) }
}

/// Returns how much of a container's output the engine's log keeps, given the log driver and its options.
pub(super) fn kept(driver: &str, options: &BTreeMap<String, String>) -> LogCoverage {
    let has_option =
        |name: &str, wanted: &str| options.get(name).is_some_and(|value| value == wanted);
    let has_files =
        options.get("max-file").is_some_and(|it| it.parse().is_ok_and(|it: u32| it > 1));
    let reaches_back = is_unlimited(options) || (has_option("max-size", DEFAULT_SIZE) && has_files);
    match driver {
        _ if !reaches_back || has_option("mode", "non-blocking") => LogCoverage::Part,
        BINARY_DRIVER => LogCoverage::Bytes,
        TEXT_DRIVER => LogCoverage::Text,
        _ => LogCoverage::Part,
    }
}

/// Whether a log with these options never drops its beginning.
pub(super) fn is_unlimited(options: &BTreeMap<String, String>) -> bool {
    options.get("max-size").is_some_and(|it| it == NO_LIMIT)
}

/// `output`, which begins with a line, as a text log returns it.
pub(super) fn as_text(output: &[u8]) -> Vec<u8> {
    let lines = output.split_inclusive(|it| *it == b'\n');
    let chunks = lines.flat_map(|it| it.chunks(MAX_ENTRY_BYTES)).flat_map(<[u8]>::utf8_chunks);
    let text: String =
        chunks.map(|it| it.valid().to_owned() + &"\u{fffd}".repeat(it.invalid().len())).collect();
    text.into_bytes()
}

/// How many extra bytes `output` takes in a text log, where each invalid UTF-8 byte becomes a three-byte U+FFFD.
///
/// Source: moby/moby: daemon/logger/jsonfilelog/jsonlog/jsonlogbytes.go.
pub(super) fn extra_bytes(output: impl Read) -> io::Result<u64> {
    let mut output = BufReader::new(output);
    let (mut replaced, mut entry) = (0, Vec::with_capacity(MAX_ENTRY_BYTES));
    loop {
        entry.clear();
        output.by_ref().take(MAX_ENTRY_BYTES as u64).read_until(b'\n', &mut entry)?;
        replaced += entry.utf8_chunks().map(|chunk| chunk.invalid().len() as u64).sum::<u64>();
        if entry.len() < MAX_ENTRY_BYTES && !entry.ends_with(b"\n") {
            // The last character may be incomplete because its remaining bytes have not arrived yet. Do not count it as
            // invalid, because the log will contain the whole character.
            let last = entry.utf8_chunks().last().map_or(&[][..], |chunk| chunk.invalid());
            let is_cut = std::str::from_utf8(last).is_err_and(|error| error.error_len().is_none());
            let cut = if is_cut { last.len() as u64 } else { 0 };
            return Ok(2 * (replaced - cut));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(driver: Option<&str>, options: &[(&str, &str)]) -> (String, LogCoverage) {
        let pairs = options.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        let options = EngineOptions {
            log_driver: driver.map(str::to_owned),
            log_options: pairs.collect(),
            ..EngineOptions::default()
        };
        let log_config = config(&options, "journald", None);
        let (driver, options) = (log_config.typ.unwrap(), log_config.config.unwrap_or_default());
        let kept = kept(&driver, &options.into_iter().collect());
        (driver, kept)
    }

    #[test]
    fn a_local_log_is_complete_unless_the_task_limits_it() {
        let expected = |driver: &str, kept| (driver.to_owned(), kept);
        assert_eq!(of(None, &[]), expected("journald", LogCoverage::Part));
        assert_eq!(
            of(Some("json-file"), &[("labels", "team")]),
            expected("json-file", LogCoverage::Text)
        );
        assert_eq!(of(Some("local"), &[]), expected("local", LogCoverage::Bytes));
        assert_eq!(of(Some("local"), &[("max-size", "1m")]), expected("local", LogCoverage::Part));
        assert_eq!(of(Some("json-file"), &[("mode", "non-blocking")]).1, LogCoverage::Part);
        assert_eq!(of(Some("none"), &[]), expected("none", LogCoverage::Part));
    }

    #[test]
    fn invalid_utf8_takes_extra_bytes_in_a_text_log() {
        let of = |output: &[u8]| extra_bytes(output).unwrap();
        assert_eq!(of("日志\nplain\n".as_bytes()), 0);
        // "日志" in GBK; its last two bytes are also a valid character in UTF-8.
        assert_eq!(of(b"x\xc8\xd5\xd6\xbe\ny\xff\n"), 6);
        // The first log entry is cut off at 16,384 bytes, which splits a three-byte character after its first byte.
        // Each of that character's bytes is replaced by U+FFFD, which itself takes three bytes.
        assert_eq!(of("日".repeat(6_000).as_bytes()), 6);
        assert_eq!(of(b"line\n\xe6\x97"), 0, "the rest of the character comes later");
        assert_eq!(of(b"\xff"), 2);
    }

    #[test]
    fn the_agents_limit_applies_unless_the_task_has_its_own() {
        let size = |options| {
            config(&options, "json-file", Some(4_096)).config.unwrap().remove("max-size").unwrap()
        };
        let log_options = [("max-size".to_owned(), "1m".to_owned())].into_iter().collect();
        assert_eq!(
            [EngineOptions::default(), EngineOptions { log_options, ..EngineOptions::default() }]
                .map(size),
            ["4096", "1m"]
        );
    }
}
