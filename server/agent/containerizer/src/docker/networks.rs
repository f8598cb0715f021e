//! Finds, creates and removes the engine's networks, and lists their containers.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};

use super::Docker;
use super::exchange::encoded;
use super::version::ApiVersion;
use crate::Error;

/// From Docker 28 on, packets that are routed to a container are dropped unless its network opts out.
const DROPS_ROUTED_PACKETS: ApiVersion = ApiVersion(1, 48);

/// A bridge network that other machines can be routed to.
#[derive(Debug)]
pub struct BridgeNetwork<'a> {
    /// Its name in the engine.
    pub name: &'a str,
    /// The name of its device.
    pub device: &'a str,
    /// Its addresses, such as `10.64.1.0/24`.
    pub subnet: String,
    /// The address of its device.
    pub gateway: Ipv4Addr,
    /// The size of its largest packet.
    pub mtu: u32,
}

/// A container on a network.
#[derive(Debug)]
pub struct Attachment {
    container: String,
    /// Its address there.
    pub address: Ipv4Addr,
    /// Its Ethernet address.
    pub mac: String,
}

impl Docker {
    /// The containers on a network, with those that are starting.
    ///
    /// # Errors
    /// When the engine does not answer, or has no such network.
    pub async fn attachments(&self, network: &str) -> Result<Vec<Attachment>, Error> {
        let (operation, path) =
            (format!("look up network `{network}`"), format!("/networks/{}", encoded(network)));
        let (status, answer) =
            self.send_versioned(&operation, Method::GET, &path, Bytes::new()).await?;
        if !status.is_success() {
            return Err(self.refused(&operation, status, &answer));
        }
        let described: Value = serde_json::from_slice(&answer)
            .map_err(|error| Error::Malformed { operation, message: error.to_string() })?;
        let all = described["Containers"].as_object().into_iter().flatten();
        let attachments = all.filter_map(|(id, it)| {
            let address = it["IPv4Address"].as_str()?.split('/').next()?.parse().ok()?;
            let mac = it["MacAddress"].as_str()?.to_owned();
            Some(Attachment { container: id.clone(), address, mac })
        });
        Ok(attachments.collect())
    }

    /// The main process of such a container, unless it does not run, and its `/etc/hosts`, unless it has mounted its own.
    ///
    /// # Errors
    /// When the engine does not answer.
    pub async fn process_and_hosts(
        &self,
        attachment: &Attachment,
    ) -> Result<Option<(u64, Option<PathBuf>)>, Error> {
        let described: Value = match self.inspect_container(&attachment.container).await {
            Err(Error::UnknownContainer { .. }) => return Ok(None),
            found => serde_json::from_str(&found?.json).unwrap_or_default(),
        };
        let hosts = described[0]["HostsPath"].as_str().map(PathBuf::from);
        let hosts = hosts.filter(|it| it.ends_with(format!("{}/hosts", attachment.container)));
        Ok(described[0]["State"]["Pid"].as_u64().filter(|it| *it > 0).map(|pid| (pid, hosts)))
    }

    /// Removes a network, if it exists.
    ///
    /// # Errors
    /// When the engine does not answer, or a container still runs on the network.
    pub async fn remove_network(&self, name: &str) -> Result<(), Error> {
        self.at_network("remove", Method::DELETE, name).await.map(drop)
    }

    /// Creates a network.
    ///
    /// # Errors
    /// When the engine does not answer or refuses.
    pub async fn create_network(&self, network: &BridgeNetwork<'_>) -> Result<(), Error> {
        let operation = format!("create network `{}`", network.name);
        let mut options = json!({
            "com.docker.network.bridge.name": network.device,
            "com.docker.network.driver.mtu": network.mtu.to_string(),
        });
        if self.api(&operation, self.config.call_timeout).await? >= DROPS_ROUTED_PACKETS {
            options["com.docker.network.bridge.gateway_mode_ipv4"] = json!("nat-unprotected");
        }
        let addresses = json!({"Config": [{"Subnet": network.subnet, "Gateway": network.gateway}]});
        let body = json!({"Name": network.name, "CheckDuplicate": true, "IPAM": addresses, "Options": options});
        let (status, answer) = self
            .send_versioned(&operation, Method::POST, "/networks/create", body.to_string().into())
            .await?;
        if status.is_success() { Ok(()) } else { Err(self.refused(&operation, status, &answer)) }
    }

    /// Returns whether the network was found.
    pub(super) async fn at_network(
        &self,
        verb: &str,
        method: Method,
        name: &str,
    ) -> Result<bool, Error> {
        let (operation, path) =
            (format!("{verb} network `{name}`"), format!("/networks/{}", encoded(name)));
        match self.send_versioned(&operation, method, &path, Bytes::new()).await? {
            (StatusCode::NOT_FOUND, _) => Ok(false),
            (status, _) if status.is_success() => Ok(true),
            (status, answer) => Err(self.refused(&operation, status, &answer)),
        }
    }
}
