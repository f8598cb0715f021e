//! Tracks one of the certificate files that are listed in `--ssl_certs`. While the file is missing or only partly
//! written, the load balancer keeps using the file's last valid content.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use net::certificate::pem;
use tokio::io::AsyncReadExt as _;
use tracing::{info, warn};
use wire::certificates::Certificate;

/// A file and its last good content.
#[derive(Debug)]
pub(super) struct CertificateFile {
    path: PathBuf,
    pub(super) certificate: Certificate,
    /// Whether the file has changed since startup and its new content has not yet been shared with other balancers.
    pub(super) is_edited: bool,
    is_broken: bool,
}

impl CertificateFile {
    /// Reads a file, which must be valid.
    pub(super) async fn load(path: &Path) -> Result<Self> {
        let certificate = read(path).await?;
        Ok(Self { path: path.to_owned(), certificate, is_edited: false, is_broken: false })
    }

    /// Reads the file again.
    pub(super) async fn reload(&mut self) {
        let read = read(&self.path).await;
        let was_broken = std::mem::replace(&mut self.is_broken, read.is_err());
        match read {
            Ok(certificate) if certificate != self.certificate => {
                info!("the certificate in {} has changed", self.path.display());
                (self.certificate, self.is_edited) = (certificate, true);
            }
            Err(error) if !was_broken => {
                warn!("{error:#}; still using the previous certificate from that file")
            }
            Ok(_) | Err(_) => {}
        }
    }
}

async fn read(path: &Path) -> Result<Certificate> {
    let parsed = async {
        let (file, mut text) = (tokio::fs::File::open(path).await?, Vec::new());
        file.take(pem::MAX_BYTES as u64 + 1).read_to_end(&mut text).await?;
        anyhow::Ok(pem::parse(&text)?)
    };
    parsed.await.with_context(|| format!("cannot use {} from --ssl_certs", path.display()))
}

#[cfg(test)]
mod tests {
    use fixtures::tls::self_signed;

    use super::*;

    #[tokio::test]
    async fn a_broken_file_fails_at_startup_but_keeps_its_last_content_on_reload() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("site.pem");
        std::fs::write(&path, self_signed("old").concat()).unwrap();
        let mut file = CertificateFile::load(&path).await.unwrap();
        std::fs::write(&path, "").unwrap();
        assert!(CertificateFile::load(&path).await.unwrap_err().to_string().contains("site.pem"));
        file.reload().await;
        assert!(file.certificate.hosts == ["old"] && !file.is_edited);
        std::fs::write(&path, self_signed("new").concat()).unwrap();
        file.reload().await;
        assert!(file.certificate.hosts == ["new"] && file.is_edited);
    }
}
