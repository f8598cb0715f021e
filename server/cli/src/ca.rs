//! `ekiden ca`: issues and renews the certificates of a cluster.

use std::fmt::Write as _;
use std::time::Duration;

use anyhow::{Result, ensure};
use model::Timestamp;
use net::tls::AUTHORITY_FILE;
use net::tls::authority::{self, AUTHORITY_KEY_FILE, Authority, YEAR};

use super::flags::CaFlags;

const LONGEST_FOR_APPLE: Duration = Duration::from_hours(825 * 24);

/// Runs the command, and returns what to print.
pub fn run(flags: CaFlags, now: Timestamp) -> Result<String> {
    let (dir, lifetime) = (&flags.dir, flags.valid_for.0);
    ensure!(
        (Duration::from_secs(1)..=10 * YEAR).contains(&lifetime),
        "--valid_for must be between 1secs and 3650days"
    );
    let mut holders = [flags.master, flags.agent, flags.client].concat();
    if flags.renew {
        holders.extend(authority::other_holders(dir, &holders)?);
    }
    ensure!(!holders.is_empty(), "there is nothing to renew in {}; check --dir", dir.display());
    let mut text = String::new();
    if !dir.join(AUTHORITY_FILE).exists() {
        let key = dir.join(AUTHORITY_KEY_FILE);
        writeln!(text, "created a new authority; keep {} secret", key.display())?;
    }
    let authority = Authority::open(dir, now)?;
    let end = Timestamp::from_millis(now.as_millis() + i64::try_from(lifetime.as_millis())?)
        .to_rfc3339_millis();
    for holder in &holders {
        let folder = authority.issue(holder, now, lifetime)?;
        writeln!(text, "issued {}, valid until {end:.10}", folder.display())?;
    }
    writeln!(text, "Copy each folder to its machine, and pass its path there with --ssl_dir.")?;
    writeln!(text, "Browsers and curl need to trust {}.", dir.join(AUTHORITY_FILE).display())?;
    if lifetime > LONGEST_FOR_APPLE {
        writeln!(
            text,
            "warning: Apple's systems refuse a server's certificate that is valid for more than 825 days"
        )?;
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use host::duration::FlagDuration;
    use net::tls::authority::Holder;

    use super::*;

    #[test]
    fn a_renewal_replaces_every_certificate_once() {
        let folder = tempfile::tempdir().unwrap();
        let issue = |names: &[&str], renew| {
            let flags = CaFlags {
                dir: folder.path().to_owned(),
                master: Vec::new(),
                agent: Vec::new(),
                client: names.iter().map(|name| Holder::client(name)).collect(),
                renew,
                valid_for: FlagDuration(YEAR),
            };
            let text = run(flags, Timestamp::from_millis(1_600_000_000_000)).unwrap();
            let certificate = std::fs::read(folder.path().join("client-ann/cert.pem")).unwrap();
            (text.matches(", valid until 2021-09-13\n").count(), certificate)
        };
        let (_, first) = issue(&["ann", "bob"], false);
        let (issued, renewed) = issue(&["bob"], true);
        assert_eq!(issued, 2);
        assert_ne!(first, renewed);
    }

    #[test]
    fn a_lifetime_that_apple_refuses_gets_a_warning() {
        let folder = tempfile::tempdir().unwrap();
        let warns = |days: u64| {
            let flags = CaFlags {
                dir: folder.path().to_owned(),
                master: Vec::new(),
                agent: Vec::new(),
                client: vec![Holder::client("ann")],
                renew: false,
                valid_for: FlagDuration(Duration::from_hours(days * 24)),
            };
            run(flags, Timestamp::from_millis(1_600_000_000_000)).unwrap().contains("Apple")
        };
        assert_eq!([825, 826].map(warns), [false, true]);
    }
}
