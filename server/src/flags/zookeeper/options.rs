//! The keys of `zoo.cfg` that configure the port for ZooKeeper clients.

use std::ops::RangeInclusive;
use std::time::Duration;

use zookeeper_core::sessions::Settings;

/// Upper limit for numeric settings, which ZooKeeper parses as Java integers.
const MAX: usize = i32::MAX as usize;

/// The client-related settings in `zoo.cfg`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ClientOptions {
    pub(crate) port: Option<u16>,
    /// The name or address to listen on.
    pub(crate) host: Option<String>,
    pub(crate) reap_interval: Option<Duration>,
    pub(crate) settings: Settings,
}

impl ClientOptions {
    /// Applies one line. Returns false if the key has no effect here.
    pub(super) fn set(&mut self, key: &str, value: &str) -> Result<bool, String> {
        let millis = || number(value, 1..=MAX).map(|millis| Duration::from_millis(millis as u64));
        let unless_default = || (value != "-1").then(millis).transpose();
        let settings = &mut self.settings;
        match key {
            "clientPort" => self.port = Some(value.parse().map_err(|_| "expected a port number")?),
            "clientPortAddress" => self.host = Some(value.trim_matches(['[', ']']).to_owned()),
            "znode.container.checkIntervalMs" => self.reap_interval = Some(millis()?),
            "tickTime" => settings.tick = millis()?,
            "minSessionTimeout" => settings.min_timeout = unless_default()?,
            "maxSessionTimeout" => settings.max_timeout = unless_default()?,
            "maxClientCnxns" => settings.max_connections_per_address = number(value, 0..=MAX)?,
            "jute.maxbuffer" => settings.max_packet_bytes = number(value, 1..=MAX)?,
            "DigestAuthenticationProvider.superDigest" => {
                settings.super_digest = Some(value.to_owned())
            }
            "4lw.commands.whitelist" => {
                settings.words = value.split(',').map(|word| word.trim().to_owned()).collect()
            }
            // Ekiden's behaviour for these settings is fixed. So each setting counts as supported only if its value
            // matches that behaviour.
            "extendedTypesEnabled" => return Ok(value == "true"),
            "reconfigEnabled" | "admin.enableServer" => return Ok(value == "false"),
            "forceSync" => return Ok(value == "yes"),
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Applies the `[HOST:]PORT` that follows the semicolon in this machine's `server.N` line.
    pub(super) fn set_address(&mut self, address: &str) -> Result<bool, String> {
        match address.rsplit_once(':') {
            Some((host, port)) => {
                self.set("clientPortAddress", host).and(self.set("clientPort", port))
            }
            None => self.set("clientPort", address),
        }
    }

    /// Checks the values once all lines were read.
    pub(super) fn check(&mut self, problems: &mut Vec<String>, warnings: &mut Vec<String>) {
        let (min, max) = self.settings.timeouts();
        if min > max {
            problems.push(format!("zoo.cfg: `minSessionTimeout` is {min:?}, but `maxSessionTimeout` is only {max:?}; correct one of them"));
        }
        if self.settings.max_packet_bytes > Settings::MAX_PACKET_LIMIT {
            self.settings.max_packet_bytes = Settings::MAX_PACKET_LIMIT;
            warnings.push(format!(
                "zoo.cfg: `jute.maxbuffer` is lowered to its maximum, {}",
                Settings::MAX_PACKET_LIMIT
            ));
        }
    }
}

fn number(value: &str, range: RangeInclusive<usize>) -> Result<usize, String> {
    let parsed = value
        .strip_prefix("0x")
        .map_or_else(|| value.parse(), |hex| usize::from_str_radix(hex, 16));
    parsed
        .ok()
        .filter(|number| range.contains(number))
        .ok_or_else(|| format!("expected a whole number from {} to {}", range.start(), range.end()))
}
