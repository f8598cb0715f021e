//! Reads the master's address from the content of its election node.

use serde::Deserialize;

/// The address fields of a JSON `MasterInfo`.
#[derive(Deserialize)]
struct MasterInfo {
    address: Option<Address>,
    hostname: Option<String>,
    port: Option<u16>,
}

#[derive(Deserialize)]
struct Address {
    ip: Option<String>,
    hostname: Option<String>,
    port: u16,
}

/// `host:port` of the master; `None` if the content is not a `MasterInfo`.
pub fn master_address(content: &[u8]) -> Option<String> {
    let info: MasterInfo = serde_json::from_slice(content).ok()?;
    match info.address {
        Some(Address { ip, hostname, port }) => {
            Some(host::address::authority(&ip.or(hostname).or(info.hostname)?, port))
        }
        None => Some(format!("{}:{}", info.hostname?, info.port?)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_field_takes_precedence_over_the_legacy_fields() {
        let info = br#"{"address":{"hostname":"m1","ip":"10.0.0.1","port":5050},"hostname":"m1",
            "id":"x","ip":16777226,"pid":"master@10.0.0.1:5050","port":5050,"version":"1.11.0"}"#;
        assert_eq!(master_address(info).as_deref(), Some("10.0.0.1:5050"));
        assert_eq!(master_address(br#"{"hostname":"m1","port":5051}"#).as_deref(), Some("m1:5051"));
        assert_eq!(master_address(b"junk"), None);
    }
}
