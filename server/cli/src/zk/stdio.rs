//! Standard input and output. Both are asynchronous, so that a slow pipe delays neither session pings nor signal
//! handling.

use std::ffi::OsStr;

use anyhow::{Context as _, Result, ensure};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

pub(super) use crate::output::{PipeClosed, note};

/// Input size limit, far above what servers accept. Its only purpose is to keep endless input from exhausting memory.
const MAX_INPUT_MIB: u64 = 256;

/// The bytes of an argument, or the content of standard input if the argument is `-`.
pub(super) async fn data(argument: &OsStr) -> Result<Vec<u8>> {
    if argument != "-" {
        return Ok(argument.as_encoded_bytes().to_vec());
    }
    let mut data = Vec::new();
    let mut input = tokio::io::stdin().take(MAX_INPUT_MIB << 20);
    input.read_to_end(&mut data).await.context("could not read standard input")?;
    ensure!(input.limit() > 0, "the data must be smaller than {MAX_INPUT_MIB} MiB");
    Ok(data)
}

pub(super) async fn print(bytes: impl AsRef<[u8]>) -> Result<()> {
    let mut output = tokio::io::stdout();
    let written = output.write_all(bytes.as_ref()).await;
    crate::output::written(written.and(output.flush().await))
}
