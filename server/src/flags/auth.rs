//! Parses the authentication flags and derives access rules from them.

use std::sync::Arc;

use host::settings_file;
use web::auth::{Acls, Credential, Credentials, Login, Redacted, Rules, Service};

use super::value::{FlagValue, FromText, WithText, json};
use super::{AgentFlags, MarathonFlags, MasterFlags};

impl FlagValue for Credentials {
    fn parse(text: &str) -> Result<Self, String> {
        let expected = r#"expected `{"credentials":[{"principal":"NAME","secret":"PASSWORD"}]}`, or lines of `NAME PASSWORD`"#;
        Credentials::parse(&json(text)?).ok_or_else(|| expected.to_owned())
    }

    fn shown(&self) -> String {
        String::new()
    }
}

impl FlagValue for Credential {
    fn parse(text: &str) -> Result<Self, String> {
        let expected = r#"expected `NAME:PASSWORD` or `{"principal":"NAME","secret":"PASSWORD"}`"#;
        Credential::parse(&json(text)?).ok_or_else(|| expected.to_owned())
    }

    fn shown(&self) -> String {
        String::new()
    }
}

impl FlagValue for Redacted {
    fn parse(text: &str) -> Result<Self, String> {
        if text.contains('\n') {
            return Err("expected a password on a single line".to_owned());
        }
        Ok(Self(text.to_owned()))
    }

    fn shown(&self) -> String {
        String::new()
    }
}

impl FromText for Acls {
    fn from_text(text: &str) -> Result<Self, String> {
        json(text)?.parse()
    }
}

fn shared(acls: Option<&WithText<Acls>>) -> Option<Arc<Acls>> {
    acls.map(|acls| Arc::new(acls.value.clone()))
}

impl MasterFlags {
    /// Access rules for the master's port. `marathon` holds the flags of the Marathon in the same process.
    pub(crate) fn rules(&self, marathon: &MarathonFlags) -> Rules {
        let locks_frameworks = self.authenticate_frameworks || self.authenticate_http_frameworks;
        Rules {
            service: Service::Master,
            principals: self.credentials.clone().unwrap_or_default(),
            acls: shared(self.acls.as_ref()),
            locks_reads: self.authenticate_http_readonly,
            locks_writes: self.authenticate_http_readwrite,
            locks_frameworks,
            locks_agents: self.authenticate_agents,
            locks_administration: locks_frameworks
                || self.credentials.is_some()
                || marathon.http_credentials.is_some(),
        }
    }

    pub(super) fn authentication_problem(&self) -> Option<String> {
        let problem = "`--authenticate_agents` needs `--credentials`, or no agent could register";
        (self.authenticate_agents && self.credentials.is_none()).then(|| problem.to_owned())
    }
}

impl AgentFlags {
    pub(crate) fn rules(&self) -> Rules {
        Rules {
            service: Service::Agent,
            principals: self.http_credentials.clone().unwrap_or_default(),
            acls: shared(self.acls.as_ref()),
            locks_reads: self.authenticate_http_readonly,
            locks_writes: self.authenticate_http_readwrite,
            ..Rules::default()
        }
    }
}

impl MarathonFlags {
    pub(crate) fn rules(&self) -> Rules {
        Rules {
            service: Service::Marathon { realm: self.http_realm.clone() },
            principals: Credentials { credentials: Vec::from_iter(self.http_credentials.clone()) },
            locks_reads: self.http_credentials.is_some(),
            locks_writes: self.http_credentials.is_some(),
            ..Rules::default()
        }
    }

    /// The credentials with which Marathon authenticates to Mesos, if `--mesos_authentication` is set.
    pub(crate) fn mesos_login(&self) -> Result<Option<Login>, String> {
        if !self.mesos_authentication {
            return Ok(None);
        }
        let secret = (&self.mesos_authentication_secret, &self.mesos_authentication_secret_file);
        match (&self.mesos_authentication_principal, secret) {
            (Some(name), (Some(secret), None)) => Ok(Some(Login::password(name, &secret.0))),
            (Some(name), (None, Some(path))) => Ok(Some(Login::password(name, &settings_file::secret(path)?))),
            _ => Err("`--mesos_authentication` needs `--mesos_authentication_principal`, and either `--mesos_authentication_secret` or `--mesos_authentication_secret_file`".to_owned()),
        }
    }
}
