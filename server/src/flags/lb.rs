//! Flags of `ekiden lb`.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;

use host::address::ZkUrl;
use lb::client::Client;
use lb::{CertificateConfig, Config, Settings};
use net::joining::NodeFolder;
use web::AllowedHost;

use super::declare::flags;
use super::value::{FlagValue, List};
use super::{FlagSet, Group, Program, Read, Sources, Stop, TlsFlags, tls};

/// `ekiden lb`.
pub(crate) static LB: Program = Program {
    name: "ekiden lb",
    about: "Runs a load balancer: HAProxy, configured from Marathon's apps.",
    zk_file_sets: "marathon",
    groups: &[Group {
        title: "the load balancer",
        variables: "EKIDEN_LB_",
        folder: "etc/ekiden-lb",
        negations: &["no-"],
        qualifier: "lb_",
        flags: &[LbFlags::FLAGS, TlsFlags::FLAGS, tls::UNSUPPORTED],
    }],
};

flags! {
    /// Flags of the load balancer.
    pub(crate) struct LbFlags {
        /// Comma-separated URLs of Marathon. Any of the masters may be listed. A `zk://` URL, as in `/etc/mesos/zk`,
/// stands for port 8080 on its hosts, and then on this machine.
marathon: MarathonUrls = "http://127.0.0.1:8080";
        /// Comma-separated list of groups. An app is served if its `HAPROXY_GROUP` label names one of them; `*` serves
        /// all apps.
        group: CommaSeparated<String> = "external";
        /// Addresses to listen on, separated by commas; `0.0.0.0` means all IPv4 addresses, and `::` means all
        /// addresses.
        ip: CommaSeparated<IpAddr> = "127.0.0.1";
        /// Port of the virtual hosts.
        http_port: u16 = "80";
        /// HTTPS port of the virtual hosts; open only if there is a certificate.
        https_port: u16 = "443";
        /// Port that serves the status, the statistics and the configuration.
        admin_port: u16 = "9090";
        /// Port on which requests are routed by their `X-Marathon-App-Id` header.
        app_id_port: u16 = "9091";
        /// Directory for HAProxy's configuration, the certificates and the last known routes.
        work_dir: PathBuf = "/var/lib/ekiden/lb";
        /// The HAProxy program, version 2.6 or later.
        haproxy: PathBuf = "/usr/sbin/haproxy";
        /// Honours labels that contain HAProxy configuration. Anybody who can post an app then controls HAProxy.
        allow_raw_labels: bool = "false";
/// Addresses or networks of proxies in front of this balancer, separated by commas. Apps get the forwarding headers
/// that these send; those of other clients are removed.
trusted_proxies: CommaSeparated<String> = "";
        /// Comma-separated list of PEM files. Each file contains a certificate chain and its key.
        ssl_certs: CommaSeparated<PathBuf> = "" => guard();
        /// Directory URL of the ACME certificate authority that issues certificates for the virtual hosts.
        acme_directory: Option<String>;
        /// Contact address for the ACME account.
        acme_email: Option<String>;
        /// PEM file that contains the root certificate of the ACME server. Needed if this machine does not already
        /// trust that certificate.
        acme_ca_file: Option<PathBuf> => guard();
        /// Port on which the DNS challenge of a wildcard is answered; open only during an order.
        acme_dns_port: u16 = "53";
        /// Program that sets the TXT record for a wildcard in place of that. It gets `present` or `cleanup`, the name
        /// and the value.
        acme_dns_program: Option<PathBuf>;
        /// File with the cluster secret, which gives access to the certificates that the masters store.
        cluster_secret_file: Option<PathBuf> => guard(), variables(&["EKIDEN_CLUSTER_SECRET_FILE"]);
        /// Folder in which `ekiden init` or `ekiden join` has put this node's identity. The node renews its certificate
        /// there, and needs neither the cluster secret nor credentials.
        node_dir: Option<PathBuf> => guard();
        /// Additional names under which the admin port is reached, separated by commas; `*` accepts any name.
        allowed_hosts: List<AllowedHost> = "";
        /// Directory to use in place of `/` when looking for configuration files.
        config_root: Option<PathBuf> => variables(&["EKIDEN_CONFIG_ROOT"]);
        /// A file that contains a token or `NAME:PASSWORD`, used to log in to Marathon. It can be replaced without a
        /// restart.
        credentials_file: Option<PathBuf> => guard();
        /// Stops when standard input closes.
        follow_stdin: bool = "false" => hidden();
    }
}

/// Value of `--marathon`.
#[derive(Debug, Clone)]
pub(crate) struct MarathonUrls(pub(crate) Vec<String>);

impl FlagValue for MarathonUrls {
    fn parse(text: &str) -> Result<Self, String> {
        if !text.starts_with("zk://") {
            return CommaSeparated::parse(text).map(|urls| Self(urls.0));
        }
        let url = ZkUrl::parse(text)?;
        let hosts =
            url.on_port(8080).map(|server| server.to_string()).chain(["127.0.0.1:8080".to_owned()]);
        Ok(Self(hosts.map(|host| format!("http://{host}")).collect()))
    }

    fn shown(&self) -> String {
        self.0.join(",")
    }
}

/// Values of any flag type, separated by commas.
#[derive(Debug, Clone)]
pub(crate) struct CommaSeparated<T>(pub(crate) Vec<T>);

impl<T: FlagValue> FlagValue for CommaSeparated<T> {
    const IS_PATH: bool = T::IS_PATH;

    fn parse(text: &str) -> Result<Self, String> {
        let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        items.map(T::parse).collect::<Result<_, _>>().map(Self)
    }

    fn shown(&self) -> String {
        self.0.iter().map(T::shown).collect::<Vec<_>>().join(",")
    }
}

impl LbFlags {
    /// The balancer's configuration.
    pub(crate) fn config(self) -> io::Result<Config> {
        let work_dir = std::path::absolute(&self.work_dir)?;
        Ok(Config {
            certificates: CertificateConfig {
                folder: work_dir.join("certificates"),
                ..self.certificates()
            },
            masters_file: self.node_dir.as_ref().unwrap_or(&work_dir).join(net::masters::FILE),
            marathon: self.marathon.0,
            credentials_file: self.credentials_file,
            haproxy: self.haproxy,
            settings: Settings {
                groups: self.group.0,
                ips: self.ip.0,
                http_port: self.http_port,
                https_port: self.https_port,
                admin_port: self.admin_port,
                app_id_port: self.app_id_port,
                allows_raw_labels: self.allow_raw_labels,
                trusted_proxies: self.trusted_proxies.0,
                challenges: None,
            },
            work_dir,
            allowed_hosts: self.allowed_hosts.0,
            follow_stdin: self.follow_stdin,
        })
    }

    /// Where the balancer's certificates come from.
    pub(crate) fn certificates(&self) -> CertificateConfig {
        CertificateConfig {
            files: self.ssl_certs.0.clone(),
            acme_directory: self.acme_directory.clone(),
            acme_email: self.acme_email.clone(),
            acme_ca_file: self.acme_ca_file.clone(),
            acme_dns_port: self.acme_dns_port,
            acme_dns_program: self.acme_dns_program.clone(),
            cluster_secret_file: self.cluster_secret_file.clone(),
            folder: PathBuf::new(),
        }
    }

    fn problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        if let Err(error) = Client::new(&self.marathon.0) {
            problems.push(format!("`--marathon`: {error}"));
        }
        if self.group.0.is_empty() {
            problems.push("`--group` is empty: name a group, or give `*` for all apps".to_owned());
        }
        for other in self.trusted_proxies.0.iter().filter(|it| !wire::domains::is_network(it)) {
            problems.push(format!("`{other}` in `--trusted_proxies`: expected an address, or a network such as 10.0.0.0/8"));
        }
        if self.ip.0.is_empty() {
            problems.push("`--ip` is empty: give an address to listen on".to_owned());
        }
        let ports = [self.http_port, self.https_port, self.admin_port, self.app_id_port];
        if ports.contains(&0) || BTreeSet::from(ports).len() < ports.len() {
            problems.push(format!(
                "`--http_port`, `--https_port`, `--admin_port` and `--app_id_port` must be four different ports above 0, not {ports:?}"
            ));
        }
        problems
    }
}

/// Reads the flags of `ekiden lb` from all sources.
pub(crate) fn lb(sources: &Sources) -> Result<Read<LbFlags>, Stop> {
    super::read(&LB, sources, |layers| {
        let mut flags = LbFlags::read(&mut layers.reader(0))?;
        if let Some(node) = flags.node_dir.clone().map(NodeFolder::at) {
            layers.replace_by_node_dir(
                "cluster_secret_file",
                &mut flags.cluster_secret_file,
                node.secret_file(),
            );
            layers.replace_by_node_dir(
                "credentials_file",
                &mut flags.credentials_file,
                node.token_file(),
            );
        }
        layers.problems.extend(flags.problems());
        Some(flags)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_come_from_all_sources_and_problems_are_reported_together() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(root.path().join("etc/ekiden-lb")).unwrap();
        std::fs::write(root.path().join("etc/ekiden-lb/group"), "a, b\n").unwrap();
        let mut sources = Sources {
            args: vec![format!("--config_root={}", root.path().display())],
            variables: vec![("EKIDEN_LB_IP".to_owned(), "127.0.0.2,::1".to_owned())],
        };
        let flags = lb(&sources).unwrap().flags;
        assert_eq!(flags.group.0, ["a", "b"]);
        assert_eq!(flags.ip.shown(), "127.0.0.2,::1");
        sources.args.extend(["--marathon=ftp://a".to_owned(), "--http_port=443".to_owned()]);
        assert!(matches!(lb(&sources), Err(Stop::Problems(problems)) if problems.len() == 2));
    }
}
