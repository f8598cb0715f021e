//! Where a driver finds its server, and how it proves who it is.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use notation::address::MasterAddress;
use notation::duration::FlagDuration;
use proto::mesos::v1::{AgentId, Credential, ExecutorId, FrameworkId};
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{Client, RequestBuilder, redirect};

use crate::{executor, explain, tls};

const PROTOBUF: &str = "application/x-protobuf";
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Shorter than any server's, so that no call is sent on a connection that is just being closed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// The defaults of Mesos' agent.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(15 * 60);

/// The variables of the process.
pub(crate) struct Environment(pub(crate) BTreeMap<String, String>);

impl Environment {
    pub(crate) fn of_process() -> Self {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            Some((name.into_string().ok()?, value.into_string().ok()?))
        };
        Self(std::env::vars_os().filter_map(text).collect())
    }

    /// An empty variable counts as unset.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub(crate) fn executor(&self) -> Result<executor::Settings, String> {
        Ok(executor::Settings {
            framework: FrameworkId { value: self.by_agent("MESOS_FRAMEWORK_ID")?.into() },
            executor: ExecutorId { value: self.by_agent("MESOS_EXECUTOR_ID")?.into() },
            agent: AgentId { value: self.by_agent("MESOS_SLAVE_ID")?.into() },
            is_checkpointed: self.get("MESOS_CHECKPOINT") == Some("1"),
            shutdown_grace: self
                .duration("MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD", SHUTDOWN_GRACE)?,
        })
    }

    fn by_agent(&self, name: &str) -> Result<&str, String> {
        self.get(name)
            .ok_or_else(|| format!("{name} is not set; an executor has to be started by an agent"))
    }

    fn duration(&self, name: &str, default: Duration) -> Result<Duration, String> {
        let parsed = self.get(name).map_or(Ok(FlagDuration(default)), str::parse);
        parsed.map(|it| it.0).map_err(|problem| format!("{name}: {problem}"))
    }
}

enum Login {
    Password(Credential),
    Token(String),
}

pub(crate) struct Endpoint {
    /// `master` or `agent`.
    pub(crate) peer: &'static str,
    pub(crate) servers: MasterAddress,
    /// How long the server may be away; `None` means for ever.
    pub(crate) patience: Option<Duration>,
    scheme: &'static str,
    path: &'static str,
    client: Client,
    login: Option<Login>,
}

impl Endpoint {
    /// `master` is what the program has given to `MesosSchedulerDriver`.
    pub(crate) fn of_master(
        master: &str,
        credential: Option<Credential>,
        environment: &Environment,
    ) -> Result<Self, String> {
        let servers = master_address(master)?;
        let (scheme, client) = client(servers.is_https(), environment)?;
        let (path, login) = ("/api/v1/scheduler", credential.map(Login::Password));
        Ok(Self { peer: "master", servers, patience: None, scheme, path, client, login })
    }

    pub(crate) fn of_agent(environment: &Environment) -> Result<Self, String> {
        environment.executor()?;
        let servers = MasterAddress::parse(environment.by_agent("MESOS_AGENT_ENDPOINT")?)
            .map_err(|_| "MESOS_AGENT_ENDPOINT: expected `HOST:PORT`")?;
        let patience = Some(environment.duration("MESOS_RECOVERY_TIMEOUT", RECOVERY_TIMEOUT)?);
        let (scheme, client) = client(false, environment)?;
        let token = environment.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN");
        let (path, login) = ("/api/v1/executor", token.map(|it| Login::Token(it.into())));
        Ok(Self { peer: "agent", servers, patience, scheme, path, client, login })
    }

    pub(crate) fn post(&self, server: &str, call: Bytes) -> RequestBuilder {
        let request = self.client.post(format!("{}://{server}{}", self.scheme, self.path));
        let request = request.header(CONTENT_TYPE, PROTOBUF).header(ACCEPT, PROTOBUF).body(call);
        match &self.login {
            Some(Login::Password(it)) => request.basic_auth(&it.principal, it.secret.as_ref()),
            Some(Login::Token(token)) => request.bearer_auth(token),
            None => request,
        }
    }
}

/// Errors do not repeat a `zk://` URL, which may contain a password.
fn master_address(given: &str) -> Result<MasterAddress, String> {
    let text = match given.strip_prefix("file://") {
        Some(path) => std::fs::read_to_string(path)
            .map_err(|error| format!("cannot read the master's address from `{path}`: {error}"))?,
        None => given.to_owned(),
    };
    let text = text.trim_start_matches('\u{feff}').trim();
    if matches!(text, "local" | "localquiet") {
        return Err(
            "this library has no master built in; run `ekiden local` and give `127.0.0.1:5050`"
                .into(),
        );
    }
    let text = text.trim_prefix("master@");
    MasterAddress::parse(text)
        .map_err(|problem| format!("the master's address is invalid: {problem}"))
}

/// Returns the scheme of URLs too.
fn client(is_https: bool, environment: &Environment) -> Result<(&'static str, Client), String> {
    // It fails only if it has been done before.
    #[expect(deprecated, reason = "the program uses ring too; see `net::tls::algorithms`")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    // Calls carry credentials, so they go to the cluster and nowhere else.
    let builder = Client::builder().no_proxy().redirect(redirect::Policy::none());
    let builder = builder.connect_timeout(CONNECT_TIMEOUT).pool_idle_timeout(IDLE_TIMEOUT);
    let (scheme, builder) = match tls::Settings::read(is_https, environment)? {
        Some(settings) => ("https", settings.apply(builder)?),
        // By default it reads the system's authorities, and fails on a machine that has none.
        None => ("http", builder.tls_certs_only([])),
    };
    let client = builder
        .build()
        .map_err(|error| format!("cannot set up TLS: {}", explain::error(&error)))?;
    Ok((scheme, client))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// From words such as `NAME=VALUE`.
    pub(crate) fn environment(variables: &str) -> Environment {
        let pairs = variables.split_whitespace().filter_map(|pair| pair.split_once('='));
        Environment(pairs.map(|(name, value)| (name.into(), value.into())).collect())
    }

    #[test]
    fn a_master_is_named_in_every_form_that_the_original_takes() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("zk");
        std::fs::write(&file, "\u{feff}zk://a:2181,b/mesos\r\n").unwrap();
        for (given, found) in [
            ("m1:5151", "m1:5151"),
            ("master@10.0.0.1:5050", "10.0.0.1:5050"),
            ("zk://me:secret@a:2181/mesos", "zk://a:2181/mesos"),
            (&format!("file://{}", file.display()), "zk://a:2181,b/mesos"),
        ] {
            assert_eq!(master_address(given).unwrap().to_string(), found);
        }
    }

    #[test]
    fn a_wrong_master_is_explained_without_its_password() {
        for (given, words) in [
            ("", "expected `HOST:PORT` or `zk://"),
            ("mesos://m1:5050", "expected `HOST:PORT` or `zk://"),
            ("zk://me:secret@a:port/mesos", "`a:port` is not"),
            ("local", "run `ekiden local`"),
            ("file:///nowhere", "from `/nowhere`"),
        ] {
            let problem = master_address(given).unwrap_err();
            assert!(problem.contains(words) && !problem.contains("secret"), "{given}: {problem}");
        }
    }

    #[test]
    fn an_executor_names_the_variable_that_is_missing_or_wrong() {
        let ids = "MESOS_FRAMEWORK_ID=F MESOS_EXECUTOR_ID=E MESOS_SLAVE_ID=S";
        for (more, words) in [
            ("MESOS_EXECUTOR_ID=", "MESOS_EXECUTOR_ID is not set"),
            ("", "MESOS_AGENT_ENDPOINT is not set"),
            ("MESOS_AGENT_ENDPOINT=a:b", "MESOS_AGENT_ENDPOINT: expected"),
            (
                "MESOS_AGENT_ENDPOINT=a:1 MESOS_RECOVERY_TIMEOUT=5",
                "MESOS_RECOVERY_TIMEOUT: `5` is not",
            ),
        ] {
            let problem = Endpoint::of_agent(&environment(&format!("{ids} {more}"))).err().unwrap();
            assert!(problem.contains(words), "{more}: {problem}");
        }
    }
}
