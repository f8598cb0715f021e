//! Pebble, an ACME test CA, with its own DNS server. It performs real challenge validation, on loopback only.

use std::{
    fs::{self, File},
    net::{Ipv4Addr, SocketAddrV4},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{
    curl::{curl, send},
    waiting::until,
};

const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A running CA, stopped on drop.
#[derive(Debug)]
pub struct Pebble {
    ip: Ipv4Addr,
    _processes: [Child; 2],
    folder: TempDir,
}

impl Pebble {
    /// Starts the certificate authority on `ip`. The authority sends all challenge requests to `entry`, and issues
    /// certificates that are valid for `lifetime`.
    pub async fn start(ip: Ipv4Addr, entry: SocketAddrV4, lifetime: Duration) -> Result<Self> {
        Self::start_with_resolver(ip, entry, lifetime, SocketAddrV4::new(ip, 8_053)).await
    }

    /// The same with an authority that sends all its DNS queries to `resolver`.
    pub async fn start_with_resolver(
        ip: Ipv4Addr,
        entry: SocketAddrV4,
        lifetime: Duration,
        resolver: SocketAddrV4,
    ) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let server_pem = folder.path().join("own.pem");
        self_signed(&server_pem, &format!("IP:{ip}")).await?;
        let config = json!({"pebble": {
            "listenAddress": format!("{ip}:14000"), "managementListenAddress": format!("{ip}:15000"),
            "certificate": server_pem, "privateKey": server_pem, "httpPort": entry.port(), "tlsPort": entry.port(),
            "certificateValidityPeriod": lifetime.as_secs(),
        }});
        fs::write(folder.path().join("config.json"), config.to_string())?;
        let log = File::create(folder.path().join("log"))?;
        let spawn = |program: &str, args: &str| {
            Command::new(program)
                .args(args.split(' '))
                .envs([("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0")])
                .current_dir(folder.path())
                .stdin(Stdio::null())
                .stdout(log.try_clone()?)
                .stderr(log.try_clone()?)
                .kill_on_drop(true)
                .spawn()
                .with_context(|| format!("could not start `{program}`; install the package pebble"))
        };
        let dns = format!(
            "-dns01={ip}:8053 -management={ip}:8055 -defaultIPv4={} -defaultIPv6= -http01= -https01= -tlsalpn01=",
            entry.ip()
        );
        let processes = [
            spawn("pebble-challtestsrv", &dns)?,
            spawn("pebble", &format!("-config=config.json -dnsserver={resolver}"))?,
        ];
        let pebble = Self { ip, _processes: processes, folder };
        let (trusted, url) =
            (server_pem.display().to_string(), format!("https://{ip}:15000/roots/0"));
        let root = until("pebble answers", START_TIMEOUT, async || {
            tokio::net::TcpStream::connect((ip, 14_000)).await?;
            tokio::net::TcpStream::connect((ip, 8_055)).await?;
            curl(&["--http1.1", "--cacert", &trusted, &url]).await
        });
        fs::write(pebble.root(), root.await.with_context(|| pebble.log())?.body)?;
        Ok(pebble)
    }

    /// The URL of its directory.
    pub fn directory(&self) -> String {
        format!("https://{}:14000/dir", self.ip)
    }

    /// What a client has to trust to connect to it, as PEM without the key.
    pub fn server_certificate(&self) -> Result<String> {
        let both = fs::read_to_string(self.folder.path().join("own.pem"))?;
        Ok(both[both.find("-----BEGIN CERTIFICATE").context("it has no certificate")?..].to_owned())
    }

    /// The flags that make a balancer order its certificates from this CA.
    pub fn flags(&self) -> [String; 3] {
        [
            format!("--acme_directory={}", self.directory()),
            format!("--acme_ca_file={}", self.folder.path().join("own.pem").display()),
            "--acme_email=ops@shop.test".to_owned(),
        ]
    }

    /// Makes validation of `host` fail by resolving it to the CA's own address, where no balancer listens.
    pub async fn break_validation(&self, host: &str) -> Result<()> {
        let record = json!({"host": host, "addresses": [self.ip]});
        let reply = send("POST", &format!("http://{}:8055/add-a", self.ip), &record).await?;
        ensure!(reply.status == 200, "{reply:?}");
        Ok(())
    }

    /// The file with the root certificate that the issued certificates chain to.
    pub fn root(&self) -> PathBuf {
        self.folder.path().join("root.pem")
    }

    /// How many certificates have been issued.
    pub fn issued(&self) -> usize {
        self.log().matches("Issued certificate serial").count()
    }

    /// The combined output of Pebble and its DNS server.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }
}

/// Writes a new key and a certificate for `name`, such as `DNS:shop.test`, into one file.
pub async fn self_signed(path: &Path, name: &str) -> Result<()> {
    let args = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -days 2 -subj /O=Test \
         -addext basicConstraints=CA:FALSE -addext subjectAltName={name}"
    );
    let output = Command::new("openssl").args(args.split(' ')).output().await;
    let output = output.context("could not start `openssl`")?;
    ensure!(output.status.success(), "openssl: {}", String::from_utf8_lossy(&output.stderr));
    Ok(fs::write(path, output.stdout)?)
}
