//! The cluster's own certificate authority. It is stored in a directory with one subfolder per certificate
//! holder (a machine or a client).

use std::fs::{self, DirBuilder};
use std::net::IpAddr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use host::durable::{self, PRIVATE, SHARED};
use model::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, PublicKeyData,
};
use rustls::pki_types::ServerName;
use serde::{Deserialize, Serialize};

use super::request::ProvenKey;
use super::settings::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE};
use super::{Fingerprint, Role, files};

pub const AUTHORITY_KEY_FILE: &str = "ca-key.pem";
/// File that describes the certificate's holder, so that the certificate can be renewed.
pub const HOLDER_FILE: &str = "holder.json";
pub const YEAR: Duration = Duration::from_secs(365 * 24 * 60 * 60);
/// Certificates are backdated by this much, so that machines whose clocks are behind accept them.
const CLOCK_SKEW: Duration = Duration::from_secs(60 * 60);

/// The holders that have a certificate in `dir`, except those in `known`.
pub fn other_holders(dir: &Path, known: &[Holder]) -> Result<Vec<Holder>> {
    let is_other = |folder: &PathBuf| known.iter().all(|holder| holder.folder(dir) != *folder);
    let paths = files::entries(dir).into_iter().filter(is_other).map(|it| it.join(HOLDER_FILE));
    paths.filter(|path| path.exists()).map(|path| Holder::read(&path)).collect()
}

/// When the certificate in a file was issued, and when it expires.
pub fn term_of(path: &Path) -> Result<(Timestamp, Timestamp)> {
    let (start, end) = files::validity(&files::certificates(path)?[0])
        .with_context(|| format!("{} is not valid X.509", path.display()))?;
    Ok((Timestamp::from_millis(start.as_millis() + i64::try_from(CLOCK_SKEW.as_millis())?), end))
}

/// A machine or client that gets a certificate.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Holder {
    role: Role,
    name: String,
    /// The machine's host names and addresses; empty for a client.
    hosts: Vec<String>,
}

impl Holder {
    /// Parses either a client's name or a comma-separated list of a machine's names and addresses.
    pub fn parse(role: Role, text: &str) -> Result<Self, String> {
        if role == Role::Client {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.@".contains(c);
            if !(1..=64).contains(&text.len()) || !text.chars().all(is_allowed) {
                return Err("expected 1 to 64 ASCII letters, digits or any of `-_.@`".to_owned());
            }
            return Ok(Self::client(text));
        }
        let hosts: Vec<_> = text.split(',').map(|host| host.trim().to_owned()).collect();
        if let Some(invalid) =
            hosts.iter().find(|host| ServerName::try_from(host.as_str()).is_err())
        {
            return Err(format!("`{invalid}` is neither a host name nor an IP address"));
        }
        if hosts.iter().all(|host| host.parse::<IpAddr>().is_err()) {
            return Err(format!(
                "add the machine's IP address, which the cluster uses to reach it: `{text},10.0.0.1`"
            ));
        }
        Ok(Self { role, name: hosts[0].clone(), hosts })
    }

    pub fn client(name: &str) -> Self {
        Self { role: Role::Client, name: name.to_owned(), hosts: Vec::new() }
    }

    pub fn machine(role: Role, ip: IpAddr) -> Self {
        Self { role, name: ip.to_string(), hosts: vec![ip.to_string()] }
    }

    fn read(path: &Path) -> Result<Self> {
        serde_json::from_str(&read(path)?).with_context(|| format!("{} is damaged", path.display()))
    }

    /// The holder's folder inside the CA directory `dir`.
    pub fn folder(&self, dir: &Path) -> PathBuf {
        dir.join(format!("{}-{}", self.role, self.name))
    }
}

/// A certificate authority that is loaded and ready to sign.
#[derive(Debug)]
pub struct Authority {
    dir: PathBuf,
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// Opens the authority in `dir`, and creates it if there is none.
    pub fn open(dir: &Path, now: Timestamp) -> Result<Self> {
        let (path, key_path) = (dir.join(AUTHORITY_FILE), dir.join(AUTHORITY_KEY_FILE));
        ensure!(
            key_path.exists() || !path.exists(),
            "{} is missing; set --dir to the directory in which the authority was created",
            key_path.display()
        );
        let key = key_in(dir, AUTHORITY_KEY_FILE)?;
        // Do not change this format. The CA's name is recomputed here each time, rather than read from its certificate,
        // and must match the name in CA certificates that already exist.
        let name = format!("Ekiden cluster {}", crate::certificate::digest(key.public_key_raw()));
        let mut params = params(&name, Vec::new(), now, 30 * YEAR)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        if !path.exists() {
            write(&path, &params.self_signed(&key)?.pem(), SHARED)?;
        }
        ensure!(
            files::certificates(&path)?.iter().any(|certificate| is_named(certificate, &name)),
            "{} was not created by `ekiden ca` from {}, so newly issued certificates would be rejected; restore both files, or use an empty --dir",
            path.display(),
            key_path.display()
        );
        Ok(Self {
            dir: dir.to_owned(),
            certificate: read(&path)?,
            issuer: Issuer::new(params, key),
        })
    }

    /// Issues a certificate, writes it to the holder's folder, and returns that folder. If the folder already contains
    /// a key, the key is reused. A renewal therefore changes only one file, the certificate, which makes the renewal
    /// atomic.
    pub fn issue(&self, holder: &Holder, now: Timestamp, lifetime: Duration) -> Result<PathBuf> {
        let folder = holder.folder(&self.dir);
        let certificate = self.sign(holder, &key_in(&folder, KEY_FILE)?, now, lifetime)?;
        write(&folder.join(HOLDER_FILE), &serde_json::to_string(holder)?, SHARED)?;
        write(&folder.join(AUTHORITY_FILE), &self.certificate, SHARED)?;
        write(&folder.join(CERTIFICATE_FILE), &certificate, SHARED)?;
        Ok(folder)
    }

    /// A certificate for a key that is on another machine, as PEM.
    pub fn certify(
        &self,
        holder: &Holder,
        key: &ProvenKey,
        now: Timestamp,
        lifetime: Duration,
    ) -> Result<String> {
        self.sign(holder, &key.0, now, lifetime)
    }

    /// A new certificate for the master whose files are in the authority's own folder, as PEM.
    pub fn certify_own(&self, now: Timestamp, lifetime: Duration) -> Result<String> {
        let holder = Holder::read(&self.dir.join(HOLDER_FILE))?;
        self.sign(&holder, &key_in(&self.dir, KEY_FILE)?, now, lifetime)
    }

    pub fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of_key(self.issuer.key().public_key_raw())
    }

    /// The content of `ca.pem`.
    pub fn certificates(&self) -> &str {
        &self.certificate
    }

    /// The private key, as PEM.
    pub fn key(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    fn sign(
        &self,
        holder: &Holder,
        key: &impl PublicKeyData,
        now: Timestamp,
        lifetime: Duration,
    ) -> Result<String> {
        let mut hosts = holder.hosts.clone();
        if holder.role == Role::Master {
            // Include loopback, because CLI commands connect to the local master by default.
            hosts.extend(["localhost", "127.0.0.1"].map(str::to_owned));
        }
        hosts.sort();
        hosts.dedup();
        let mut params = params(&holder.name, hosts, now, lifetime)?;
        params.distinguished_name.push(DnType::OrganizationalUnitName, holder.role.unit());
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if holder.role != Role::Client {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        Ok(params.signed_by(key, &self.issuer)?.pem())
    }
}

fn is_named(certificate: &[u8], name: &str) -> bool {
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return false };
    parsed.subject().iter_common_name().any(|own| own.as_str().is_ok_and(|own| own == name))
}

fn params(
    name: &str,
    hosts: Vec<String>,
    now: Timestamp,
    lifetime: Duration,
) -> Result<CertificateParams> {
    let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_millis(now.as_millis().try_into()?);
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name.push(DnType::CommonName, name);
    // Use a random serial number. By default the serial number is derived from the key, so a renewed certificate would
    // have the same serial number as the old certificate. Browsers reject such duplicates.
    params.serial_number = Some(rand::random::<u64>().into());
    params.not_before = now - CLOCK_SKEW;
    params.not_after = now + lifetime;
    Ok(params)
}

/// Reads a key. Creates the key and its folder first if necessary.
fn key_in(folder: &Path, name: &str) -> Result<KeyPair> {
    let path = folder.join(name);
    if !path.exists() {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(folder);
        created.with_context(|| format!("cannot create {}", folder.display()))?;
        write(&path, &KeyPair::generate()?.serialize_pem(), PRIVATE)?;
    }
    KeyPair::from_pem(&read(&path)?).ok().with_context(|| format!("{} is damaged", path.display()))
}

fn read(path: &Path) -> Result<String> {
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

fn write(path: &Path, text: &str, mode: u32) -> Result<()> {
    let written = durable::replace(path, text.as_bytes(), mode);
    written.map(drop).with_context(|| format!("cannot write {}", path.display()))
}
