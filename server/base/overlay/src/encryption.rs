//! Carries the network over WireGuard in place of VXLAN.
//!
//! A live cluster passes through the [`Stage`]s in either direction, and takes each step only when every agent has taken the
//! last. Agents in neighbouring stages understand each other, so no connection breaks.
//!
//! **Invariant:** from [`Stage::Moving`] on, no route leads into VXLAN. A machine without a key cannot be reached.

use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::Plan;

/// The UDP port of WireGuard. A VPN of the machine may have the usual one.
pub const PORT: u16 = 61_054;
/// What WireGuard adds to a packet at most.
pub(crate) const WRAPPING: u32 = 80;

/// How far the switch has got.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum Stage {
    /// There is only VXLAN.
    #[default]
    Plain,
    /// Agents accept both, send by VXLAN, and shake hands.
    Preparing,
    /// They accept both, and send by WireGuard.
    Moving,
    /// There is only WireGuard.
    Encrypted,
}

impl Stage {
    /// The next one on the way; `None` at its end.
    pub const fn towards(self, is_encrypted: bool) -> Option<Self> {
        match (self, is_encrypted) {
            (Self::Plain, false) | (Self::Encrypted, true) => None,
            (Self::Preparing, false) => Some(Self::Plain),
            (Self::Plain, true) | (Self::Moving, false) => Some(Self::Preparing),
            (Self::Preparing, true) | (Self::Encrypted, false) => Some(Self::Moving),
            (Self::Moving, true) => Some(Self::Encrypted),
        }
    }

    /// Whether agents send by WireGuard.
    pub fn encrypts(self) -> bool {
        self >= Self::Moving
    }
}

/// The public key of a machine, in Base64. The private one never leaves it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct PublicKey(String);

impl TryFrom<String> for PublicKey {
    type Error = &'static str;

    /// One key that `wg` refuses would keep every agent from taking any.
    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_digit = |it: &u8| it.is_ascii_alphanumeric() || b"+/".contains(it);
        match text.as_bytes() {
            [digits @ .., last, b'=']
                if digits.len() == 42
                    && digits.iter().all(is_digit)
                    && b"AEIMQUYcgkosw048".contains(last) =>
            {
                Ok(Self(text))
            }
            _ => Err("a key of WireGuard is 32 bytes in Base64"),
        }
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// What an agent has made of the stage.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tunnel {
    /// The one that its machine is in; `None` before the first set-up, and after one that has failed.
    pub stage: Option<Stage>,
    /// Its key, from [`Stage::Preparing`] on.
    pub key: Option<PublicKey>,
    /// Whether it has shaken hands with every other agent that works.
    pub is_proven: bool,
}

impl Tunnel {
    /// That of an agent which reaches no other machine, and so has nothing to do.
    pub fn needless(plan: Option<&Plan>) -> Self {
        Self { stage: plan.map(|it| it.map.stage()), key: None, is_proven: true }
    }
}

/// The input for `wg syncconf`. WireGuard takes from each peer only the packets of its subnet.
pub fn configuration(plan: &Plan, private_key: &str) -> String {
    // A keep-alive starts the handshake. Later, only machines that talk to each other need one.
    let keep_alive = if plan.map.stage() == Stage::Preparing { "25" } else { "off" };
    let mut text = format!("[Interface]\nPrivateKey = {private_key}\nListenPort = {PORT}\n");
    for (subnet, (address, key)) in plan.keyed_peers() {
        let end = SocketAddr::new(address, PORT);
        text += &format!(
            "[Peer]\nPublicKey = {key}\nEndpoint = {end}\nAllowedIPs = {subnet}\nPersistentKeepalive = {keep_alive}\n"
        );
    }
    text
}

/// Whether WireGuard has exactly the peers of `plan`. `listing` is the output of `wg show DEVICE latest-handshakes`.
pub fn has_peers(plan: &Plan, listing: &str) -> bool {
    let wanted = BTreeSet::from_iter(plan.keyed_peers().into_values().map(|(_, key)| &*key.0));
    wanted == handshakes(listing).map(|(key, _)| key).collect()
}

/// The working agents with which there has been no handshake, by the same listing.
pub fn strangers(plan: &Plan, listing: &str) -> Vec<std::net::IpAddr> {
    let greeted = BTreeSet::from_iter(handshakes(listing).filter(|it| it.1).map(|it| it.0));
    let others = plan
        .map
        .machines()
        .iter()
        .filter(|(_, it)| !it.is_mute && it.subnet.is_some_and(|it| it != plan.subnet));
    let unknown =
        others.filter(|(id, _)| plan.map.key_of(id).is_none_or(|it| !greeted.contains(&*it.0)));
    unknown.map(|(_, it)| it.address).collect()
}

fn handshakes(listing: &str) -> impl Iterator<Item = (&str, bool)> {
    listing.lines().filter_map(|it| it.split_once('\t')).map(|(key, time)| (key, time != "0"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{encrypted, key, plan};

    #[test]
    fn only_a_key_that_wg_takes_is_read() {
        let read = |text: &str| serde_json::from_value::<PublicKey>(text.into()).is_ok();
        let good = key(2).to_string();
        assert!(read(&good));
        for bad in ["", &good[1..], &good.replace("A=", "B="), &good.replacen('2', "\n", 1)] {
            assert!(!read(bad), "{bad}");
        }
    }

    #[test]
    fn each_peer_may_send_only_from_its_subnet_and_is_a_stranger_until_it_has_shaken_hands() {
        let (keyless, plan) = (plan(), encrypted(Stage::Preparing));
        let peer = format!(
            "[Peer]\nPublicKey = {}\nEndpoint = 192.0.2.2:61054\nAllowedIPs = 10.64.2.0/24\n",
            key(2)
        );
        let text = configuration(&plan, "private");
        assert!(text.contains(&peer) && text.matches("[Peer]").count() == 1, "{text}");

        let [before, after] = [0, 1_700_000_000].map(|time| format!("{}\t{time}\n", key(2)));
        assert!(
            has_peers(&plan, &before) && !has_peers(&plan, "") && !has_peers(&keyless, &before)
        );
        let counts = [(&plan, &before), (&plan, &after), (&keyless, &after)]
            .map(|(plan, it)| strangers(plan, it).len());
        assert_eq!(counts, [1, 0, 1]);
    }
}
