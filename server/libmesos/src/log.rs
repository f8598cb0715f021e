//! The library's few lines on standard error, where the original writes too.

use std::fmt::Display;
use std::io::Write as _;

/// Says nothing if `MESOS_QUIET` is on.
pub(crate) fn info(line: impl Display) {
    if !std::env::var("MESOS_QUIET").is_ok_and(|value| matches!(&*value, "1" | "true")) {
        warn(line);
    }
}

pub(crate) fn warn(line: impl Display) {
    // A server's text stays on its line.
    let line = line.to_string().replace(char::is_control, " ");
    // The program may have closed the stream.
    let _ = std::io::stderr().write_all(format!("libmesos: {line}\n").as_bytes());
}
