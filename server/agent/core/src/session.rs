//! What a client asks for when it opens a session: a program that runs in an executor's container for as long as the
//! client stays.
//!
//! Sessions are not part of the agent's state. They hold no resources of their own and end with the agent's process, so
//! nothing about them is journalled.

use std::fmt;

use model::ContainerId;
use proto::mesos::v1::{self, environment};
use wire::sessions::parameter;

/// The terminal that Mesos and Docker announce to programs.
const TERM: &str = "xterm";
/// The size of the longest argument or variable that Linux takes, with its final NUL.
const MAX_TEXT: usize = 128 << 10;

/// The id of a session: a container that is nested directly in an executor's.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionId {
    /// The executor's container.
    pub parent: ContainerId,
    /// The name that the client has chosen.
    pub own: ContainerId,
}

/// The size of a terminal in characters; 0 means unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct WindowSize {
    /// The height.
    pub rows: u16,
    /// The width.
    pub columns: u16,
}

/// What the streams of a session are connected to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Purpose {
    /// A program that is started for it.
    #[default]
    Program,
    /// The program of a one-off container, which starts with it.
    Attach,
    /// The files of the container.
    Copy(Transfer),
    /// A connection to this TCP port of the container.
    Connect(u16),
}

/// What a session does with the files of a container. Each has a path there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Transfer {
    /// Says what is at the path.
    Stat(String),
    /// Packs it.
    Read(String),
    /// Unpacks its input there.
    Write {
        /// A folder that exists.
        path: String,
        /// Whether the files get the container's user, in place of their owners in the archive.
        is_for_user: bool,
    },
}

/// The program of a session.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct SessionSpec {
    /// The program, which is looked up in the task's `PATH` if it contains no slash.
    pub program: String,
    /// Its arguments, beginning with its name.
    pub arguments: Vec<String>,
    /// Variables in addition to the task's own. If a name is repeated, the last value wins.
    pub environment: Vec<(String, String)>,
    /// The user to run as, in place of the task's.
    pub user: Option<String>,
    /// The first size of its terminal; `None` if it has pipes instead.
    pub terminal: Option<WindowSize>,
    /// Where it starts, in place of the task's folder.
    pub workdir: Option<String>,
    /// Unless this is a program, only `terminal` counts besides.
    pub purpose: Purpose,
}

/// Why a session cannot be what the client asks for.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSession {
    /// The id is not nested.
    #[error("'container_id.parent' must name the container of a running task")]
    NoParent,
    /// The id is nested in something that is nested more than once itself.
    #[error(
        "'container_id.parent' must name the container of a task, not one that is nested in it"
    )]
    TooDeep,
    /// A part of the id is malformed.
    #[error("'{0}' is invalid: {1}")]
    Id(&'static str, #[source] model::InvalidId),
    /// There is nothing to run.
    #[error("'command.value' must name a program, or hold a line for the shell")]
    NoProgram,
    /// The shell takes only one line.
    #[error("'command.arguments' needs 'command.shell' to be false")]
    ArgumentsForShell,
    /// No program can be given such a text.
    #[error("'command' must not contain NUL characters")]
    Nul,
    /// Linux would not start the program.
    #[error(
        "a line, argument or variable must be shorter than 128 KiB, but one has {0} bytes; send it as input"
    )]
    TooLong(usize),
    /// The name of a variable is empty or has an equals sign.
    #[error("`{0}` is not a valid name for an environment variable")]
    VariableName(String),
    /// The variable has no plain value.
    #[error(
        "the environment variable `{0}` must have a 'value'; a session has only its task's secrets"
    )]
    VariableValue(String),
    /// The field asks for a container of its own.
    #[error("a session cannot have '{0}', because it shares its task's container and sandbox")]
    Field(&'static str),
    /// A parameter is unknown, or its value is of no use.
    #[error(
        "a session cannot have the parameter `{0}` with the value `{1}`; it takes `workdir` with an absolute path, or else one of `attach`, `connect`, `stat`, `read`, `write` and `write-as-user`"
    )]
    Parameter(String, String),
    /// It has a command, but starts none.
    #[error("a session that attaches, connects or copies starts no program; leave out 'command'")]
    Unused,
    /// No terminal is that large.
    #[error("a terminal can have at most 65535 rows and columns, not {0} and {1}")]
    Size(u32, u32),
}

impl SessionId {
    /// Reads a nested container id.
    ///
    /// # Errors
    /// If it is malformed, or not nested directly in the container of a task.
    pub fn parse(id: &v1::ContainerId) -> Result<Self, InvalidSession> {
        let parent = id.parent.as_ref().ok_or(InvalidSession::NoParent)?;
        // The container of a task in a group has a parent, which a client may give or leave out.
        if parent.parent.as_ref().is_some_and(|group| group.parent.is_some()) {
            return Err(InvalidSession::TooDeep);
        }
        let parse = |field, text: &str| {
            ContainerId::parse(text).map_err(|it| InvalidSession::Id(field, it))
        };
        Ok(Self {
            parent: parse("container_id.parent.value", &parent.value)?,
            own: parse("container_id.value", &id.value)?,
        })
    }

    /// The id as messages have it.
    #[must_use]
    pub fn to_v1(&self) -> v1::ContainerId {
        let parent = v1::ContainerId { value: self.parent.to_string(), parent: None };
        v1::ContainerId { value: self.own.to_string(), parent: Some(Box::new(parent)) }
    }
}

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.parent, self.own)
    }
}

impl WindowSize {
    /// Reads the size of a terminal, which may be missing.
    ///
    /// # Errors
    /// If it is too large.
    pub fn parse(terminal: &v1::TtyInfo) -> Result<Self, InvalidSession> {
        let v1::tty_info::WindowSize { rows, columns } = terminal.window_size.unwrap_or_default();
        let size = rows.try_into().ok().zip(columns.try_into().ok());
        size.map(|(rows, columns)| Self { rows, columns })
            .ok_or(InvalidSession::Size(rows, columns))
    }
}

impl SessionSpec {
    /// Reads the arguments of LAUNCH_NESTED_CONTAINER_SESSION.
    ///
    /// # Errors
    /// If they name no program, or ask for something that a session cannot have.
    pub fn parse(
        command: &v1::CommandInfo,
        container: Option<&v1::ContainerInfo>,
    ) -> Result<Self, InvalidSession> {
        if !command.uris.is_empty() {
            return Err(InvalidSession::Field("command.uris"));
        }
        let terminal = container.map(terminal_of).transpose()?.flatten();
        let (purpose, workdir) = purpose_of(container)?;
        if purpose != Purpose::Program {
            let spec = Self { terminal, purpose, ..Self::default() };
            return (*command == v1::CommandInfo::default())
                .then_some(spec)
                .ok_or(InvalidSession::Unused);
        }
        let (program, arguments) = line_of(command)?;
        let term = terminal.map(|_| Ok(("TERM".to_owned(), TERM.to_owned())));
        let given = command.environment.iter().flat_map(|it| &it.variables).map(variable);
        let environment: Vec<_> = term.into_iter().chain(given).collect::<Result<_, _>>()?;
        let user = command.user.clone().filter(|user| !user.is_empty());
        let variables = environment.iter().map(|(name, value)| format!("{name}={value}"));
        for text in arguments.iter().chain([&program]).chain(&user).cloned().chain(variables) {
            if text.contains('\0') {
                return Err(InvalidSession::Nul);
            } else if text.len() >= MAX_TEXT {
                return Err(InvalidSession::TooLong(text.len()));
            }
        }
        Ok(Self { program, arguments, environment, user, terminal, workdir, purpose })
    }
}

impl fmt::Debug for SessionSpec {
    /// Leaves out the arguments and variables, which may hold passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionSpec").field("program", &self.program).finish_non_exhaustive()
    }
}

impl Purpose {
    /// What the audit trail and the log call it; `None` for a program, which goes by its call.
    #[must_use]
    pub fn name(&self) -> Option<&'static str> {
        match self {
            Self::Program => None,
            Self::Attach => Some("ATTACH_TO_CONTAINER"),
            Self::Connect(_) => Some("CONNECT_TO_CONTAINER"),
            Self::Copy(Transfer::Stat(_)) => Some("LOOK_INTO_CONTAINER"),
            Self::Copy(Transfer::Read(_)) => Some("COPY_FROM_CONTAINER"),
            Self::Copy(Transfer::Write { .. }) => Some("COPY_TO_CONTAINER"),
        }
    }
}

/// Reads the parameter, of which there is at most one. Returns the working directory too.
fn purpose_of(
    container: Option<&v1::ContainerInfo>,
) -> Result<(Purpose, Option<String>), InvalidSession> {
    let mut all = container.into_iter().flat_map(|it| &it.docker).flat_map(|it| &it.parameters);
    let Some(first) = all.next() else { return Ok((Purpose::Program, None)) };
    let refused =
        |it: &v1::Parameter| Err(InvalidSession::Parameter(it.key.clone(), it.value.clone()));
    if let Some(second) = all.next() {
        return refused(second);
    }
    let path = first.value.clone();
    let transfer = match first.key.as_str() {
        parameter::ATTACH if path == "true" => return Ok((Purpose::Attach, None)),
        parameter::CONNECT if let Ok(port @ 1..) = path.parse() => {
            return Ok((Purpose::Connect(port), None));
        }
        _ if !path.starts_with('/') || path.contains('\0') => return refused(first),
        parameter::WORKDIR => return Ok((Purpose::Program, Some(path))),
        parameter::STAT => Transfer::Stat(path),
        parameter::READ => Transfer::Read(path),
        parameter::WRITE => Transfer::Write { path, is_for_user: false },
        parameter::WRITE_AS_USER => Transfer::Write { path, is_for_user: true },
        _ => return refused(first),
    };
    Ok((Purpose::Copy(transfer), None))
}

fn line_of(command: &v1::CommandInfo) -> Result<(String, Vec<String>), InvalidSession> {
    let value = command.value.clone().filter(|value| !value.trim().is_empty());
    let value = value.ok_or(InvalidSession::NoProgram)?;
    match (command.shell(), command.arguments.is_empty()) {
        (true, true) => Ok(("/bin/sh".to_owned(), vec!["sh".to_owned(), "-c".to_owned(), value])),
        (true, false) => Err(InvalidSession::ArgumentsForShell),
        (false, true) => Ok((value.clone(), vec![value])),
        (false, false) => Ok((value, command.arguments.clone())),
    }
}

fn variable(given: &environment::Variable) -> Result<(String, String), InvalidSession> {
    let name = given.name.clone();
    if name.is_empty() || name.contains('=') {
        return Err(InvalidSession::VariableName(name));
    }
    match (&given.value, &given.secret) {
        (Some(value), None) => Ok((name, value.clone())),
        _ => Err(InvalidSession::VariableValue(name)),
    }
}

fn terminal_of(container: &v1::ContainerInfo) -> Result<Option<WindowSize>, InvalidSession> {
    let v1::ContainerInfo {
        r#type: _,
        volumes,
        hostname,
        docker,
        mesos,
        network_infos,
        linux_info,
        rlimit_info,
        tty_info,
    } = container;
    let is_container = |it: &v1::container_info::DockerInfo| {
        !it.image.is_empty() || it.privileged() || !it.port_mappings.is_empty()
    };
    let fields = [
        ("container.volumes", !volumes.is_empty()),
        ("container.hostname", hostname.is_some()),
        ("container.docker", docker.as_ref().is_some_and(is_container)),
        ("container.mesos.image", mesos.as_ref().is_some_and(|it| it.image.is_some())),
        ("container.network_infos", !network_infos.is_empty()),
        ("container.linux_info", linux_info.is_some()),
        ("container.rlimit_info", rlimit_info.is_some()),
    ];
    match fields.into_iter().find(|(_, is_set)| *is_set) {
        Some((field, _)) => Err(InvalidSession::Field(field)),
        None => tty_info.as_ref().map(WindowSize::parse).transpose(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn parse(command: Value, container: Value) -> Result<SessionSpec, InvalidSession> {
        let container: Option<v1::ContainerInfo> = from_value(container).unwrap();
        SessionSpec::parse(&from_value(command).unwrap(), container.as_ref())
    }

    #[test]
    fn a_command_is_a_line_for_the_shell_or_a_program_with_arguments() {
        for (command, program, arguments) in [
            (json!({"value": "ls -l"}), "/bin/sh", &["sh", "-c", "ls -l"][..]),
            (json!({"value": "top", "shell": false}), "top", &["top"]),
            (
                json!({"value": "/bin/ls", "shell": false, "arguments": ["ls", ""]}),
                "/bin/ls",
                &["ls", ""],
            ),
        ] {
            let spec = parse(command, Value::Null).unwrap();
            assert_eq!((spec.program.as_str(), spec.terminal), (program, None));
            assert_eq!(spec.arguments, arguments);
        }
    }

    #[test]
    fn a_terminal_has_a_size_and_a_type_that_the_client_can_replace() {
        let variables = json!([{"name": "TERM", "value": "vt100"}]);
        let spec = parse(
            json!({"value": "top", "environment": {"variables": variables}}),
            json!({"type": "MESOS", "tty_info": {"window_size": {"rows": 24, "columns": 80}}}),
        );
        let SessionSpec { terminal, environment, .. } = spec.unwrap();
        assert_eq!(terminal, Some(WindowSize { rows: 24, columns: 80 }));
        assert_eq!(Vec::from_iter(environment.iter().map(|it| &it.1)), ["xterm", "vt100"]);
    }

    #[test]
    fn what_a_session_cannot_have_is_refused() {
        use InvalidSession::*;
        let with = |variable| json!({"value": "env", "environment": {"variables": [variable]}});
        for (command, expected) in [
            (json!({}), NoProgram),
            (json!({"value": " ", "shell": false}), NoProgram),
            (json!({"value": "ls", "arguments": ["ls"]}), ArgumentsForShell),
            (json!({"value": "ls", "uris": [{"value": "/etc/shadow"}]}), Field("command.uris")),
            (json!({"value": "l\0s"}), Nul),
            (json!({"value": ":".repeat(MAX_TEXT)}), TooLong(MAX_TEXT)),
            (json!({"value": "ls", "user": "ro\0ot"}), Nul),
            (with(json!({"name": "A", "value": "\0"})), Nul),
            (with(json!({"name": "A=B", "value": ""})), VariableName("A=B".to_owned())),
            (
                with(json!({"name": "A", "type": "SECRET", "secret": {}})),
                VariableValue("A".to_owned()),
            ),
        ] {
            assert_eq!(parse(command, Value::Null), Err(expected));
        }
        let huge = json!({"window_size": {"rows": 65_536, "columns": 1}});
        for (container, expected) in [
            (json!({"type": "DOCKER", "docker": {"image": "a"}}), Field("container.docker")),
            (json!({"type": "MESOS", "linux_info": {}}), Field("container.linux_info")),
            (json!({"type": "MESOS", "tty_info": huge}), Size(65_536, 1)),
        ] {
            assert_eq!(parse(json!({"value": "ls"}), container), Err(expected));
        }
    }

    #[test]
    fn one_parameter_gives_a_folder_or_another_purpose() {
        let with = |command: Value, pairs: &[(&str, &str)]| {
            let all = Vec::from_iter(pairs.iter().map(|it| json!({"key": it.0, "value": it.1})));
            let container = json!({"type": "DOCKER", "docker": {"image": "", "parameters": all}});
            parse(command, container).map(|it| (it.purpose, it.workdir))
        };
        let ls = || json!({"value": "ls"});
        assert_eq!(with(ls(), &[("workdir", "/a")]), Ok((Purpose::Program, Some("/a".to_owned()))));
        assert_eq!(with(json!({}), &[("attach", "true")]), Ok((Purpose::Attach, None)));
        let read = Purpose::Copy(Transfer::Read("/数据".to_owned()));
        assert_eq!(with(json!({}), &[("read", "/数据")]), Ok((read, None)));
        assert_eq!(with(json!({"user": "root"}), &[("read", "/")]), Err(InvalidSession::Unused));
        for pairs in
            [&[("workdir", "a")][..], &[("privileged", "/")], &[("read", "/"), ("write", "/")]]
        {
            assert!(matches!(with(ls(), pairs), Err(InvalidSession::Parameter(..))), "{pairs:?}");
        }
    }

    #[test]
    fn the_id_of_a_session_is_nested_directly_in_that_of_a_task() {
        let parse = |id| SessionId::parse(&from_value(id).unwrap()).map(|it| json!(it.to_v1()));
        let nested = json!({"value": "s", "parent": {"value": "c"}});
        assert_eq!(parse(nested.clone()), Ok(nested.clone()));
        assert_eq!(parse(json!({"value": "s"})), Err(InvalidSession::NoParent));
        let in_group = json!({"value": "t", "parent": nested});
        assert_eq!(parse(in_group.clone()), Ok(json!({"value": "t", "parent": {"value": "s"}})));
        assert_eq!(parse(json!({"value": "u", "parent": in_group})), Err(InvalidSession::TooDeep));
        let empty = json!({"value": "", "parent": {"value": "c"}});
        assert_eq!(
            parse(empty),
            Err(InvalidSession::Id("container_id.value", model::InvalidId::Empty))
        );
    }
}
