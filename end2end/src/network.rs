//! A loopback network for each test, so that tests can run in parallel on the standard ports.

use std::{
    io::ErrorKind,
    net::{Ipv4Addr, TcpListener},
    time::Duration,
};

use anyhow::{Result, bail, ensure};

use crate::waiting::until;

/// How long to wait for a network that another test is using.
const WAIT_TIMEOUT: Duration = Duration::from_secs(180);

/// A test reserves a loopback /24 network by listening on this port at the network's last host address (.254).
const GUARD_PORT: u16 = 5050;

/// A /24 inside 127.0.0.0/8 that no other test on this machine uses.
#[derive(Debug)]
pub struct Network {
    third: u8,
    _guard: TcpListener,
}

impl Network {
    /// Third octet of the first network. 127.0.0.0/24 is left for manual use.
    pub const FIRST: u8 = 20;

    /// Takes the first free network.
    pub fn take() -> Result<Self> {
        for third in Self::FIRST..250 {
            match TcpListener::bind((Ipv4Addr::new(127, 0, third, 254), GUARD_PORT)) {
                Ok(guard) if is_free(third) => return Ok(Self { third, _guard: guard }),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::AddrInUse => {}
                Err(error) => return Err(error.into()),
            }
        }
        bail!("every loopback network from 127.0.20.0/24 to 127.0.249.0/24 is in use")
    }

    /// Waits until 127.0.`third`.0/24 is free and reserves it. Use this when saved data requires a specific network.
    /// `third` must be outside 20 to 249, the range that [`Self::take`] allocates from.
    pub async fn wait_for(third: u8) -> Result<Self> {
        let what = format!("the network 127.0.{third}.0/24 is free");
        until(&what, WAIT_TIMEOUT, async || {
            let guard = TcpListener::bind((Ipv4Addr::new(127, 0, third, 254), GUARD_PORT))?;
            ensure!(is_free(third), "another process listens on its ports");
            Ok(Self { third, _guard: guard })
        })
        .await
    }

    /// The first three octets of the network's addresses.
    pub fn start(&self) -> [u8; 3] {
        [127, 0, self.third]
    }

    /// The address in this network whose last octet is `last`.
    pub fn address(&self, last: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, 0, self.third, last)
    }
}

/// Whether the master and agent ports in this network are unused. They may be held by a process that did not reserve
/// the network, or by a process that is still shutting down. The peer port (2888) is included because a stopping master
/// closes it last.
fn is_free(third: u8) -> bool {
    let masters = (1..=5).flat_map(|last| [5050, 8080, 2888].map(|port| (last, port)));
    let agents = (11..=13).map(|last| (last, 5051));
    let mut sockets = masters.chain(agents);
    sockets
        .all(|(last, port)| TcpListener::bind((Ipv4Addr::new(127, 0, third, last), port)).is_ok())
}
