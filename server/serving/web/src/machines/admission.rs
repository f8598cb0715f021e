//! Checks a newcomer's application, and gives it its keys.
//!
//! Invariant: a master connects back only to the address that the request came from.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use futures_util::future::try_join_all;
use host::clock::Clock;
use net::joining::holder;
use net::tls::authority::Authority;
use net::tls::request::ProvenKey;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tracing::info;
use wire::machines::{
    Admission, Application, MasterKeys, NodeKeys, NodeName, Secret, Service, Terms,
};

use super::{Machines, Node, Refusal, node_secret, records};
use crate::ApiError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
const MAX_PORTS: usize = 4;
const MAX_HOSTS: usize = 32;
const MAX_NAME: usize = 253;
const MAX_REQUEST: usize = 2_048;

impl Machines {
    /// Tells this cluster from all others, once it has made a token.
    pub fn cluster_name(&self) -> Result<String, ApiError> {
        Ok(format!("{:.16}", self.key()?.sign(&[b"cluster"]).to_string()))
    }

    pub(super) async fn terms(
        &self,
        token: &str,
        services: &BTreeSet<Service>,
    ) -> Result<Terms, ApiError> {
        self.records().check_token(token, services.iter(), Clock.wall())?;
        let members = self.members().await?;
        Ok(Terms {
            cluster: self.cluster_name()?,
            now_ms: Clock.wall().as_millis(),
            masters: self.list(members.iter().filter(|it| it.is_healthy())),
            is_encrypted: (self.0.config.is_encrypted)(&self.0.session),
            settings: self.0.config.settings.clone(),
        })
    }

    pub(super) async fn admit(
        &self,
        token: &str,
        application: &Application,
        from: IpAddr,
    ) -> Result<Admission, ApiError> {
        let check_token =
            || self.records().check_token(token, application.nodes.keys(), Clock.wall());
        check_token()?;
        let (machine, mut admission) = self.prepare(application)?;
        self.check_address(application, from).await?;
        self.change(async {
            check_token()?;
            let mut writes = self.records().enrol(machine, Clock.wall())?;
            let mut number = None;
            if application.nodes.contains_key(&Service::Master) {
                writes.push(self.records().count_master(token, application.address)?);
                number = Some(self.invite_master(application.address).await?);
            }
            self.complete(&mut admission, application.address, number).await?;
            Ok(writes)
        })
        .await?;
        let services: Vec<_> = application.nodes.keys().map(|it| it.name()).collect();
        info!(
            "{} has joined with the token {token}, as {}",
            application.address,
            services.join(", ")
        );
        Ok(admission)
    }

    /// Admits the machine of this master, which has just founded the cluster and made a token.
    pub async fn admit_founder(&self, application: &Application) -> Result<Admission, ApiError> {
        let (machine, mut admission) = self.prepare(application)?;
        let number = u8::try_from(self.0.cluster.node().0).ok();
        self.complete(&mut admission, application.address, number).await?;
        self.change(async { Ok(self.records().enrol(machine, Clock.wall())?) }).await?;
        Ok(admission)
    }

    /// A new certificate for a node's key.
    pub(super) fn renew(&self, node: &Node) -> Result<String, Refusal> {
        let authority = self.authority()?.ok_or(Refusal::NoTls)?;
        self.certify(&authority, node.name, &[], &ProvenKey::parse(&node.request)?)
    }

    /// The record of an application, and its nodes' keys. Nothing is stored yet.
    fn prepare(&self, application: &Application) -> Result<(records::Machine, Admission), Refusal> {
        check_limits(application).map_err(Refusal::Invalid)?;
        let Application { address, name, hosts, .. } = application;
        let (key, authority) = (self.key()?, self.authority()?);
        let (mut stored, mut nodes) = (BTreeMap::new(), BTreeMap::new());
        for (&service, request) in &application.nodes {
            let public =
                ProvenKey::parse(request).map_err(|it| Refusal::Invalid(it.to_string()))?;
            let name = NodeName { service, address: *address };
            let certificate =
                authority.as_ref().map(|it| self.certify(it, name, hosts, &public)).transpose()?;
            let secret = Secret(node_secret(&key, name, &public.fingerprint()).bytes());
            nodes.insert(service, NodeKeys { secret, certificate });
            stored.insert(
                service,
                records::Node { key: public.fingerprint(), request: request.clone() },
            );
        }
        let joined_ms = Clock.wall().as_millis();
        let machine =
            records::Machine { address: *address, name: name.clone(), joined_ms, nodes: stored };
        let authority = authority.map(|it| it.certificates().to_owned());
        Ok((machine, Admission { masters: Default::default(), authority, nodes, master: None }))
    }

    /// Adds the list of masters, and what the master with this `number` needs.
    async fn complete(
        &self,
        admission: &mut Admission,
        address: IpAddr,
        number: Option<u8>,
    ) -> Result<(), ApiError> {
        admission.masters = self.list(self.members().await?.iter());
        if let Some(number) = number {
            admission.masters.peers.insert(number, self.peer_address(address));
            admission.masters.tag.clear();
            admission.master = Some(MasterKeys {
                number,
                cluster_secret: Secret(self.cluster_secret()?.bytes()),
                authority_key: self.authority()?.map(|it| Secret(it.key())),
            });
        }
        Ok(())
    }

    fn certify(
        &self,
        authority: &Authority,
        name: NodeName,
        hosts: &[String],
        key: &ProvenKey,
    ) -> Result<String, Refusal> {
        let holder = holder(name.service, name.address, hosts).map_err(Refusal::Invalid)?;
        Ok(authority.certify(&holder, key, Clock.wall(), self.0.config.certificate_lifetime)?)
    }

    /// A machine with several addresses may apply from another one, but it cannot displace or impersonate anybody then.
    async fn check_address(&self, application: &Application, from: IpAddr) -> Result<(), ApiError> {
        let address = application.address;
        if from == address {
            try_join_all(application.ports.iter().map(|port| self.reach(address, *port))).await?;
            return Ok(());
        }
        if address.is_loopback() {
            let problem = format!("the cluster cannot reach a machine at {address}; correct --ip");
            return if from.is_loopback() { Ok(()) } else { Err(Refusal::Invalid(problem).into()) };
        }
        let is_taken =
            self.records().machine(address).is_some() || self.master_at(address).await?.is_some();
        if is_taken { Err(Refusal::AddressTaken { address, from }.into()) } else { Ok(()) }
    }

    async fn reach(&self, address: IpAddr, port: u16) -> Result<(), Refusal> {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect((address, port))).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(Refusal::PortClosed {
                master: self.0.config.address.host.clone(),
                address,
                port,
            }),
        }
    }
}

fn check_limits(
    Application { address, name, hosts, ports, nodes }: &Application,
) -> Result<(), String> {
    if address.is_unspecified() || address.is_multicast() || address.to_canonical() != *address {
        return Err(format!("{address} cannot be a machine's address; correct --ip"));
    }
    if nodes.is_empty() || nodes.values().any(|request| request.len() > MAX_REQUEST) {
        return Err(format!("an application needs a node, and each may have {MAX_REQUEST} bytes"));
    }
    if name.len() > MAX_NAME || hosts.len() > MAX_HOSTS || ports.len() > MAX_PORTS {
        return Err(format!(
            "a machine may have a name of {MAX_NAME} bytes, {MAX_HOSTS} further names and {MAX_PORTS} ports"
        ));
    }
    Ok(())
}
