//! Tests that a TLS server is accepted if this machine trusts its certificate authority, and rejected with a clear
//! message otherwise.
//!
//! The trusted authorities are configured through environment variables, so each case reruns this test in a child
//! process.

use std::process::Command;
use std::sync::Arc;

use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;

use super::*;

/// The environment variable that tells the child process which test case to run.
const CASE: &str = "EKIDEN_TEST_AUTHORITIES";

/// The next four constants are the certificates of two certificate authorities, then a server's certificate and key.
/// The certificates are valid for a hundred years and are used only in this test.
const AUTHORITY: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBZTCCAQugAwIBAgIBATAKBggqhkjOPQQDAjAZMRcwFQYDVQQDDA5Fa2lkZW4g\n\
dGVzdCBjYTAgFw0yMDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowGTEXMBUG\n\
A1UEAwwORWtpZGVuIHRlc3QgY2EwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAASM\n\
nNK253d/hn/GrZL73qj2WCyGIrVP4OrORloxL3ofjwPZrsPyVITBHCs8qPLbIWpR\n\
fvRgxMTyIaYQ2uMeOnWao0IwQDAPBgNVHRMBAf8EBTADAQH/MA4GA1UdDwEB/wQE\n\
AwIBBjAdBgNVHQ4EFgQUz/Vo0KbnV+haOvmpY//oGLktOegwCgYIKoZIzj0EAwID\n\
SAAwRQIhAKtecgIpdv903JeF4OAdtoY163uAqfjlQr57BalbCYNWAiBZoECTZ7lh\n\
ow8Jc9iG+K8ofQO6acfHITIhQl6klXBjuw==\n\
-----END CERTIFICATE-----\n\
";
const OTHER_AUTHORITY: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBajCCARGgAwIBAgIBAjAKBggqhkjOPQQDAjAcMRowGAYDVQQDDBFFa2lkZW4g\n\
dGVzdCBvdGhlcjAgFw0yMDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowHDEa\n\
MBgGA1UEAwwRRWtpZGVuIHRlc3Qgb3RoZXIwWTATBgcqhkjOPQIBBggqhkjOPQMB\n\
BwNCAARz8MWt8pFzg/1dM1vTWMZ49PMXfTeLZER629tMLndMso40Oj8zc3IAP2Mb\n\
CzUmB1Sis4RvY/G7EzbZfNmjdG1jo0IwQDAPBgNVHRMBAf8EBTADAQH/MA4GA1Ud\n\
DwEB/wQEAwIBBjAdBgNVHQ4EFgQUc80QoHL1Hhzq4Ha53o6BuwUpYt8wCgYIKoZI\n\
zj0EAwIDRwAwRAIgeW4n8hHNKvYUeihHwymZC+WxbZG+881qeK2Z/X283wcCIFPY\n\
w2tR4zQt1GTWDEhZj2usqlwc9AOguoP4vTSbWjz8\n\
-----END CERTIFICATE-----\n\
";
/// The server's certificate for 127.0.0.1, signed by `AUTHORITY`.
const CERTIFICATE: &str = "\
-----BEGIN CERTIFICATE-----\n\
MIIBmjCCAT+gAwIBAgIBAzAKBggqhkjOPQQDAjAZMRcwFQYDVQQDDA5Fa2lkZW4g\n\
dGVzdCBjYTAgFw0yMDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowGTEXMBUG\n\
A1UEAwwOc2VydmVyLmludmFsaWQwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARc\n\
y2acT+mixUVpoZ1YYAYDAvy7HawOTQ4sUCG5a0wDi8fmmUqvvxBmlo33vm1R0/kO\n\
lVygZaDbhzu4ppkIjgbBo3YwdDAMBgNVHRMBAf8EAjAAMA8GA1UdEQQIMAaHBH8A\n\
AAEwEwYDVR0lBAwwCgYIKwYBBQUHAwEwHQYDVR0OBBYEFAJmNJ6AY/JGwg4rMFI7\n\
5POHvkrhMB8GA1UdIwQYMBaAFM/1aNCm51foWjr5qWP/6Bi5LTnoMAoGCCqGSM49\n\
BAMCA0kAMEYCIQDXFjHDALsFvrEILSBqZ7x5LmVzizfWG/l37g6Ax2C7UwIhAOIX\n\
2MPGBqNZY70GidqWG55El3fl+VdV+L8cYOK4tgaX\n\
-----END CERTIFICATE-----\n\
";
const KEY: &str = "\
-----BEGIN PRIVATE KEY-----\n\
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgwGAISFGGFUnZMT/2\n\
xuI8Ze5giGTaN09TOHV+68mjlEyhRANCAARcy2acT+mixUVpoZ1YYAYDAvy7HawO\n\
TQ4sUCG5a0wDi8fmmUqvvxBmlo33vm1R0/kOlVygZaDbhzu4ppkIjgbB\n\
-----END PRIVATE KEY-----\n\
";

/// Starts a TLS web server and returns its port.
async fn serve() -> u16 {
    let certificate = CertificateDer::from_pem_slice(CERTIFICATE.as_bytes()).unwrap();
    let key = PrivateKeyDer::from_pem_slice(KEY.as_bytes()).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(net::tls::algorithms::all()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)
        .unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            // A client that does not trust the server disconnects.
            let Ok(mut stream) = acceptor.accept(stream).await else { continue };
            let _ = stream.read(&mut [0; 4_096]).await;
            let answer = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\nconnection: close\r\n\r\nhello";
            stream.write_all(answer.as_bytes()).await.unwrap();
            stream.shutdown().await.unwrap();
        }
    });
    port
}

async fn fetch_over_tls(is_known: bool) {
    let (fixture, web, port) = (Fixture::new(), Web::start().await, serve().await);
    // Plain HTTP must work regardless of which certificate authorities are trusted.
    fixture.fetch(&[item(web.url("/file.txt"))]).await.unwrap();
    let fetched = fixture.fetch(&[item(format!("https://127.0.0.1:{port}/greeting"))]).await;
    if is_known {
        fetched.unwrap();
        assert_eq!(fixture.text("greeting"), "hello");
        return;
    }
    let message = fetched.unwrap_err().to_string();
    let expected = format!("Failed to fetch `https://127.0.0.1:{port}/greeting`: ");
    assert!(message.starts_with(&expected), "{message}");
    assert!(
        message.contains("the server's certificate was signed by an unknown authority"),
        "{message}"
    );
    assert!(message.contains("update-ca-certificates"), "{message}");
}

#[tokio::test]
async fn a_tls_server_is_accepted_only_if_its_authority_is_trusted() {
    match std::env::var(CASE).as_deref() {
        Ok("known") => return fetch_over_tls(true).await,
        Ok(_) => return fetch_over_tls(false).await,
        Err(_) => {}
    }
    let folder = tempfile::tempdir().unwrap();
    for (case, authorities) in [("known", AUTHORITY), ("unknown", OTHER_AUTHORITY), ("none", "")] {
        let file = folder.path().join(case);
        fs::write(&file, authorities).unwrap();
        let mut child = Command::new(std::env::current_exe().unwrap());
        child
            .args(["--exact", "--nocapture"])
            .arg("fetcher::tests::tls::a_tls_server_is_accepted_only_if_its_authority_is_trusted");
        child.env(CASE, case).env("SSL_CERT_FILE", &file).env_remove("SSL_CERT_DIR");
        let output = child.output().unwrap();
        let printed =
            String::from_utf8_lossy_owned(output.stdout) + &String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && printed.contains("1 passed"), "{case}: {printed}");
    }
}
