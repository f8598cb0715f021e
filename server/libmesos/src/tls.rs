//! TLS as the environment asks for it, with the variables of libprocess or with a folder from `ekiden ca`.
//!
//! Unlike the original, the library verifies servers unless it is told not to.

use std::fs;
use std::path::{Path, PathBuf};

use reqwest::{Certificate, ClientBuilder, Identity};

use crate::endpoint::Environment;
use crate::explain;

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    /// Files, or folders of files. If there are none, the system's authorities are trusted.
    authorities: Vec<PathBuf>,
    /// The certificate and its key.
    identity: Option<[PathBuf; 2]>,
    verifies: bool,
}

impl Settings {
    /// `None` if TLS is off.
    pub(crate) fn read(is_https: bool, environment: &Environment) -> Result<Option<Self>, String> {
        let variable = |name: &str| {
            let old = || environment.get(&format!("SSL_{name}"));
            environment.get(&format!("LIBPROCESS_SSL_{name}")).or_else(old)
        };
        let switch = |name| match variable(name) {
            None => Ok(None),
            Some("1" | "true") => Ok(Some(true)),
            Some("0" | "false") => Ok(Some(false)),
            Some(other) => {
                Err(format!("LIBPROCESS_SSL_{name} must be true or false, but is `{other}`"))
            }
        };
        let folder = environment.get("EKIDEN_SSL_DIR").map(Path::new);
        if !is_https && !switch("ENABLED")?.unwrap_or(folder.is_some()) {
            return Ok(None);
        }
        let identity = match (variable("CERT_FILE"), variable("KEY_FILE")) {
            (Some(certificate), Some(key)) => Some([certificate.into(), key.into()]),
            // `SSL_CERT_FILE` alone is OpenSSL's variable for authorities.
            (_, None) if environment.get("LIBPROCESS_SSL_CERT_FILE").is_none() => {
                folder.map(|folder| [folder.join("cert.pem"), folder.join("key.pem")])
            }
            _ => {
                return Err(
                    "set both LIBPROCESS_SSL_CERT_FILE and LIBPROCESS_SSL_KEY_FILE, or neither"
                        .into(),
                );
            }
        };
        let named = ["CA_FILE", "CA_DIR"].into_iter().filter_map(variable).map(PathBuf::from);
        Ok(Some(Self {
            authorities: named.chain(folder.map(|folder| folder.join("ca.pem"))).collect(),
            identity,
            verifies: switch("VERIFY_SERVER_CERT")?.or(switch("VERIFY_CERT")?).unwrap_or(true),
        }))
    }

    pub(crate) fn apply(&self, mut builder: ClientBuilder) -> Result<ClientBuilder, String> {
        if let Some([certificate, key]) = &self.identity {
            let both = [read(certificate)?, read(key)?].join(&b'\n');
            builder = builder.identity(Identity::from_pem(&both).map_err(|error| {
                let (certificate, key, reason) =
                    (certificate.display(), key.display(), explain::error(&error));
                format!(
                    "`{certificate}` and `{key}` must be PEM files without a passphrase: {reason}"
                )
            })?);
        }
        if !self.authorities.is_empty() {
            let found = self.authorities.iter().map(|path| authorities(path));
            builder = builder.tls_certs_only(found.collect::<Result<Vec<_>, _>>()?.concat());
        }
        Ok(builder.tls_danger_accept_invalid_certs(!self.verifies))
    }
}

/// The certificates in a file, or in the files of a folder.
fn authorities(path: &Path) -> Result<Vec<Certificate>, String> {
    let files = match fs::read_dir(path) {
        Ok(entries) => entries.flatten().filter_map(|entry| read(&entry.path()).ok()).collect(),
        Err(_) => vec![read(path)?],
    };
    let found: Vec<_> =
        files.iter().flat_map(|pem| Certificate::from_pem_bundle(pem)).flatten().collect();
    if found.is_empty() {
        return Err(format!("`{}` has no certificate in the PEM format", path.display()));
    }
    Ok(found)
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    let content =
        fs::read(path).map_err(|error| format!("cannot read `{}`: {error}", path.display()))?;
    Ok(content.strip_prefix("\u{feff}".as_bytes()).map_or_else(|| content.clone(), Vec::from))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::endpoint::tests::environment;

    fn settings(variables: &str) -> Result<Option<Settings>, String> {
        Settings::read(false, &environment(variables))
    }

    #[test]
    fn tls_is_on_only_when_asked_for_and_then_verifies_servers() {
        for off in ["", "SSL_CERT_FILE=/a", "EKIDEN_SSL_DIR=/d LIBPROCESS_SSL_ENABLED=false"] {
            assert_eq!(settings(off), Ok(None), "{off}");
        }
        let plain = Settings { authorities: Vec::new(), identity: None, verifies: true };
        assert_eq!(Settings::read(true, &environment("")).unwrap().unwrap(), plain);
        assert_eq!(settings("SSL_ENABLED=1 SSL_CERT_FILE=/a").unwrap().unwrap(), plain);
        assert!(!settings("SSL_ENABLED=1 LIBPROCESS_SSL_VERIFY_CERT=0").unwrap().unwrap().verifies);
    }

    #[test]
    fn files_come_from_a_folder_or_from_the_variables_of_libprocess() {
        let wanted = Settings {
            authorities: vec!["/d/ca.pem".into()],
            identity: Some(["/d/cert.pem".into(), "/d/key.pem".into()]),
            verifies: true,
        };
        assert_eq!(settings("EKIDEN_SSL_DIR=/d").unwrap().unwrap(), wanted);
        let named = "LIBPROCESS_SSL_ENABLED=true LIBPROCESS_SSL_CA_FILE=/d/ca.pem \
            LIBPROCESS_SSL_CERT_FILE=/d/cert.pem SSL_CERT_FILE=/other SSL_KEY_FILE=/d/key.pem";
        assert_eq!(settings(named).unwrap().unwrap(), wanted);
    }

    #[test]
    fn wrong_settings_are_named() {
        for (variables, words) in [
            ("LIBPROCESS_SSL_ENABLED=yes", "must be true or false, but is `yes`"),
            ("SSL_ENABLED=1 LIBPROCESS_SSL_CERT_FILE=/c", "set both"),
            ("SSL_ENABLED=1 LIBPROCESS_SSL_KEY_FILE=/k", "set both"),
            ("EKIDEN_SSL_DIR=/nowhere", "cannot read `/nowhere/cert.pem`"),
            ("SSL_ENABLED=1 SSL_CA_FILE=/dev/null", "`/dev/null` has no certificate"),
            ("SSL_ENABLED=1 SSL_CERT_FILE=/dev/null SSL_KEY_FILE=/dev/null", "must be PEM files"),
        ] {
            let applied =
                settings(variables).and_then(|it| it.unwrap().apply(ClientBuilder::new()));
            let problem = applied.err().unwrap();
            assert!(problem.contains(words), "{variables}: {problem}");
        }
    }
}
