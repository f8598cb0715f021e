//! The build's time, user and commit, as shown by `/version`, `/state` and the cluster console.

use std::sync::OnceLock;

use http::{HeaderValue, header};
use model::Timestamp;
use proto::mesos::v1::VersionInfo;
use tower_http::set_header::SetResponseHeaderLayer;
use wire::mesos::v0::Version;

/// The Mesos version that is reported to clients, which they use in version checks. Ekiden's own version is in the
/// master's `Server` header.
pub const MESOS_VERSION: &str = "1.11.0";

static THIS: OnceLock<Build> = OnceLock::new();

/// Information about a build.
#[derive(Debug, Clone, Default)]
pub struct Build {
    /// When the binary was built.
    pub at: Timestamp,
    /// The OS user who ran the build.
    pub by: Option<String>,
    /// The commit.
    pub git_sha: Option<String>,
}

impl Build {
    /// The build of this program; empty until `main` has installed it.
    pub fn this() -> Self {
        THIS.get().cloned().unwrap_or_default()
    }

    /// Makes this the build that the process reports.
    pub fn install(self) {
        THIS.get_or_init(|| self);
    }

    /// Reads the values that the build script sets: milliseconds since 1970, user and commit. Unknown ones are empty.
    pub fn parse(millis: &str, by: &str, git_sha: &str) -> Self {
        let non_empty = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
        Self {
            at: Timestamp::from_millis(millis.parse().unwrap_or(0)),
            by: non_empty(by),
            git_sha: non_empty(git_sha),
        }
    }

    /// `2023-11-14 00:00:00`, as `/version` writes it.
    pub fn date(&self) -> String {
        let mut date = self.at.to_rfc3339_millis().replace('T', " ");
        date.truncate("2023-11-14 00:00:00".len());
        date
    }

    /// The build information in the format of the operator API.
    pub fn v1(&self) -> VersionInfo {
        let classic = self.classic();
        VersionInfo {
            version: classic.version,
            build_date: Some(classic.build_date),
            build_time: Some(classic.build_time),
            build_user: Some(classic.build_user),
            git_sha: classic.git_sha,
            git_branch: classic.git_branch,
            git_tag: classic.git_tag,
        }
    }

    /// The build information in the format of the Mesos endpoints.
    pub fn classic(&self) -> Version {
        Version {
            version: MESOS_VERSION.to_owned(),
            git_sha: self.git_sha.clone(),
            git_branch: None,
            git_tag: Some(MESOS_VERSION.to_owned()),
            build_date: self.date(),
            build_time: self.at.as_secs_f64(),
            build_user: self.by.clone().unwrap_or_default(),
        }
    }
}

/// Names Ekiden's own version in each response.
pub fn server_header() -> SetResponseHeaderLayer<HeaderValue> {
    let server = HeaderValue::from_static(concat!("ekiden/", env!("CARGO_PKG_VERSION")));
    SetResponseHeaderLayer::if_not_present(header::SERVER, server)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commit_is_shown_in_full_or_left_out_if_unknown() {
        let sha = "0123456789abcdef0123456789abcdef01234567";
        for (given, shown) in [(sha, Some(sha)), ("", None)] {
            let build = Build::parse("0", "builder", given);
            assert_eq!(build.classic().git_sha.as_deref(), shown);
            assert_eq!(build.v1().git_sha.as_deref(), shown);
        }
    }

    #[test]
    fn the_build_date_has_the_same_format_as_in_mesos() {
        let at = Timestamp::from_millis(1_700_000_000_999);
        assert_eq!(Build { at, ..Build::default() }.date(), "2023-11-14 22:13:20");
    }
}
