//! Creates a named volume, and waits until an agent has it.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use model::VolumePath;
use tokio::time::Instant;
use wire::volumes::{Create, State, Volume};

use super::{list, named, url_of};
use crate::Client;
use crate::flags::NewDisk;
use crate::progress::Progress;

/// In MiB, as for a compose file.
const SIZE: u32 = 1_024;
const POLL: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(30);

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "sizes are whole MiB")]
pub(crate) async fn ensure(
    client: &Client,
    path: &VolumePath,
    NewDisk { size, host }: NewDisk,
) -> Result<Volume> {
    let (path, began, mut progress) = (path.to_string(), Instant::now(), Progress::new());
    let present = async || anyhow::Ok(named(&list(client, None).await?, &path).cloned());
    let size = size.or(present().await?.map(|it| it.size as u32)).unwrap_or(SIZE);
    client.send(Method::PUT, &url_of(&path), &Create { size, host }).await?;
    let is_made = |it: &Volume| {
        !it.id.is_empty()
            && it.size >= size.into()
            && (it.state != State::Waiting || began.elapsed() > PATIENCE / 3)
    };
    loop {
        if let Some(volume) = present().await?.filter(is_made) {
            return Ok(volume);
        }
        ensure!(
            began.elapsed() < PATIENCE,
            "no suitable agent has offered {size} MiB for {path}, so it goes on waiting; make room, or repeat this with a smaller --size"
        );
        progress.show_live(format!("looking for {size} MiB"), began.elapsed().as_secs());
        tokio::time::sleep(POLL).await;
    }
}
