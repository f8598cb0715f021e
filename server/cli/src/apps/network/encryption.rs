//! `ekiden network encrypt` and `decrypt`.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use tokio::time::{Instant, sleep};
use wire::network::{ENCRYPTION_PATH, Encryption, Stage, WantedEncryption};

use crate::apps::Api;
use crate::output::{inert_lines, note, print};

const POLL: Duration = Duration::from_millis(250);
/// A step takes a moment. One that takes this long has a reason that is worth a line.
const SLOW: Duration = Duration::from_secs(3);
/// By then every agent has reviewed its machine several times.
const PATIENCE: Duration = Duration::from_secs(45);
const MAX_NAMED: usize = 10;

pub(super) async fn switch(api: &Api, encrypted: bool, waits: bool) -> Result<()> {
    let wanted = serde_json::to_vec(&WantedEncryption { encrypted })?;
    let mut state: Encryption = api.client.read(Method::PUT, ENCRYPTION_PATH, wanted).await?;
    let (mut since, mut shown) = (Instant::now(), String::new());
    while waits && !state.is_settled() {
        sleep(POLL).await;
        let before = std::mem::replace(&mut state, api.get(ENCRYPTION_PATH).await?);
        ensure!(state.encrypted == encrypted, "somebody else has turned the switch back");
        if before.stage != state.stage {
            since = Instant::now();
        }
        let text = describe(&state);
        if since.elapsed() > SLOW && text != shown {
            note(text.trim_end());
            shown = text;
        }
        ensure!(
            since.elapsed() < PATIENCE,
            "the switch is not complete; it goes on by itself once those agents are ready, and `ekiden network {}` takes it back",
            if encrypted { "decrypt" } else { "encrypt" }
        );
    }
    print(&describe(&state))
}

pub(super) fn describe(state: &Encryption) -> String {
    let sentence = match (state.encrypted, state.stage) {
        (true, Stage::Encrypted) => "The network between machines is encrypted with WireGuard.",
        (false, Stage::Plain) => "The network between machines is not encrypted.",
        (true, Stage::Plain | Stage::Preparing) => {
            "The network is not encrypted yet: the agents are preparing WireGuard."
        }
        (true, Stage::Moving) => "The network is moving to WireGuard.",
        (false, Stage::Preparing | Stage::Moving | Stage::Encrypted) => {
            "The network is moving back to plain VXLAN."
        }
    };
    let named = state.waiting_for.iter().take(MAX_NAMED).map(|it| format!("waiting for {it}\n"));
    let others = state.waiting_for.len().saturating_sub(MAX_NAMED);
    let rest = (others > 0).then(|| format!("waiting for {others} more\n"));
    format!("{sentence}\n{}", inert_lines(&String::from_iter(named.chain(rest))))
}
