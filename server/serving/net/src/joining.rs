//! A joined machine's side of its membership: the token that lets it in, and what each of its nodes keeps afterwards.

mod folder;
mod renewal;
mod token;

use std::net::IpAddr;

use host::cluster_secret::ClusterSecret;
use wire::machines::{NodeName, Service};

pub use self::folder::{NodeFolder, Reply};
pub use self::renewal::{Renewal, renewal_time};
pub use self::token::{Invitation, JoinToken};
use crate::tls::Role;
use crate::tls::authority::Holder;

const NODE_TOKEN: &str = "ekiden_node/";

/// What a node sends as its credentials. Its secret cannot be computed from it.
pub fn node_token(name: NodeName, secret: &ClusterSecret) -> String {
    // In a file of credentials, the colons of an IPv6 address would mean a name and a password.
    format!("{NODE_TOKEN}{name}/{}", secret.sign(&[b"ekiden-node-token/1"])).replace(':', "-")
}

/// The node that a token claims to be from.
pub fn claimant(token: &str) -> Option<NodeName> {
    NodeName::parse(&token.strip_prefix(NODE_TOKEN)?.split_once('/')?.0.replace('-', ":"))
}

/// What a node's certificate says. Only a master's has further `hosts`, since browsers would believe any name in it.
pub fn holder(service: Service, address: IpAddr, hosts: &[String]) -> Result<Holder, String> {
    match service {
        Service::Master => {
            Holder::parse(Role::Master, &[&[address.to_string()], hosts].concat().join(","))
        }
        Service::Agent => Ok(Holder::machine(Role::Agent, address)),
        Service::Lb | Service::Dns => {
            Ok(Holder::client(&NodeName { service, address }.to_string()))
        }
    }
}
