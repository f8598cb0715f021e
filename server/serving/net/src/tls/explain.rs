//! Turns TLS errors into messages that suggest a fix. In these messages, "it" always means the peer.

use std::io;

use model::Timestamp;
use rustls::{AlertDescription as Alert, CertificateError, Error};

/// The TLS error inside `error`, if there is one.
pub(super) fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// Rewords a TLS error. Other errors are returned unchanged.
pub(super) fn explained(error: io::Error) -> io::Error {
    cause(&error).map(describe).map_or(error, io::Error::other)
}

/// Formats an error together with all its causes. The causes are needed because Hyper's top-level messages do not say
/// why a connection failed.
pub fn with_causes(error: &(dyn std::error::Error + 'static)) -> String {
    anyhow::Chain::new(error).map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

fn describe(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(problem) => return describe_certificate_error(problem),
        Error::InvalidMessage(_) => "it does not speak TLS; turn TLS on there, or set --ssl_support_downgrade here",
        Error::NoCertificatesPresented => "it sent no certificate; issue one with `ekiden ca`",
        Error::AlertReceived(Alert::CertificateRequired) => "it requires a client certificate; give one with --ssl_dir",
        Error::AlertReceived(Alert::UnknownCA) => "it does not trust the authority that issued our certificate; use the same authority at both ends",
        Error::AlertReceived(Alert::CertificateExpired) => "it says that our certificate has expired; renew it, and check both clocks",
        Error::AlertReceived(Alert::BadCertificate | Alert::CertificateUnknown | Alert::UnsupportedCertificate) => "it rejects our certificate; check the certificate's names and its authority",
        other => return other.to_string(),
    }
    .to_owned()
}

fn describe_certificate_error(problem: &CertificateError) -> String {
    match problem {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate is from an unknown authority; check --ssl_dir or --ssl_ca_file at both ends".to_owned()
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            let expiry = Timestamp::from_millis(not_after.as_secs().cast_signed() * 1_000);
            format!("its certificate expired at {expiry}; renew it")
        }
        CertificateError::NotValidYetContext { .. } => {
            "its certificate is not valid yet; check the clocks of both machines".to_owned()
        }
        CertificateError::NotValidForNameContext { expected, presented } => format!(
            "its certificate is not for {}, but for [{}]; use one of those names, or reissue the certificate",
            expected.to_str(),
            presented.join(", ")
        ),
        other => format!("its certificate is not acceptable: {other}"),
    }
}
