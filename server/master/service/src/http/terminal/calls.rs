//! What a terminal says to the agent, and what the answers mean.

use axum::http::StatusCode;
use bytes::Bytes;
use proto::mesos::v1::agent::call::{
    self, AttachContainerInput, LaunchNestedContainerSession, Type, attach_container_input,
};
use proto::mesos::v1::agent::process_io::{self, Control, Data, control, data};
use proto::mesos::v1::agent::response::WaitContainer;
use proto::mesos::v1::agent::{Call, ProcessIo};
use proto::mesos::v1::environment::Variable;
use proto::mesos::v1::{self, CommandInfo, ContainerId, ContainerInfo, TtyInfo};
use web::operator::transport::Rejection;
use wire::sessions::parameter::{ATTACH, WRITE_AS_USER};
use wire::terminal::{End, Open, Purpose, Reason, Size};

/// Without `iutf8`, which Docker does not set, Backspace would erase one byte of a Chinese character.
/// The whole path of a sandbox would make a prompt of several rows.
const BEST_SHELL: &str = r#"stty iutf8 2>/dev/null
[ "$PWD" = "$MESOS_SANDBOX" ] && export PROMPT_DIRTRIM=1
command -v bash >/dev/null && exec bash
exec /bin/sh"#;
const VARIABLES: [(&str, &str); 3] = [
    ("TERM", "xterm-256color"),
    // Few images set a locale, and without one `bash` and `vim` garble all but ASCII.
    ("LC_CTYPE", "C.UTF-8"),
    // People share the task's user, and must not find each other's passwords in its history.
    ("HISTFILE", ""),
];

/// What goes to a program that runs.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Input {
    Keys(Bytes),
    Size(Size),
}

/// Splits `line` here and not in a shell, which an image may lack.
pub(super) fn command(line: &str) -> Result<CommandInfo, End> {
    let mut arguments = shlex::split(line).ok_or_else(|| {
        End::new(Reason::Invalid, "the command has an open quote, or ends with a backslash")
    })?;
    if arguments.is_empty() {
        arguments = ["/bin/sh", "-c", BEST_SHELL].map(str::to_owned).into();
    }
    let variables = VARIABLES.map(|(name, value)| Variable {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..Variable::default()
    });
    Ok(CommandInfo {
        shell: Some(false),
        value: arguments.first().cloned(),
        arguments,
        environment: Some(v1::Environment { variables: variables.into() }),
        ..CommandInfo::default()
    })
}

/// The call that opens the session, once its id is known.
pub(super) fn launch(open: &Open) -> Result<impl FnOnce(ContainerId) -> Call + use<>, End> {
    let tty_info = Some(terminal(open.size));
    let (command, container) = match &open.purpose {
        Purpose::Program => {
            let kind = v1::container_info::Type::Mesos.into();
            let container = ContainerInfo { r#type: kind, tty_info, ..ContainerInfo::default() };
            (Some(command(&open.command)?), container)
        }
        _ if !open.command.is_empty() => {
            let text = "only the purpose `program` takes a command; leave it out";
            return Err(End::new(Reason::Invalid, text));
        }
        Purpose::OneOff => (None, ContainerInfo { tty_info, ..with_parameter(ATTACH, "true") }),
        Purpose::Unpack(folder) => (None, with_parameter(WRITE_AS_USER, folder)),
    };
    Ok(move |container_id| {
        let launch =
            LaunchNestedContainerSession { container_id, command, container: Some(container) };
        let call = of(Type::LaunchNestedContainerSession);
        Call { launch_nested_container_session: Some(launch), ..call }
    })
}

fn with_parameter(key: &str, value: &str) -> ContainerInfo {
    let parameters = vec![v1::Parameter { key: key.to_owned(), value: value.to_owned() }];
    ContainerInfo {
        r#type: v1::container_info::Type::Docker.into(),
        docker: Some(v1::container_info::DockerInfo { parameters, ..Default::default() }),
        ..ContainerInfo::default()
    }
}

/// The first record of the input.
pub(super) fn attach(session: ContainerId) -> Call {
    attached(AttachContainerInput {
        r#type: Some(attach_container_input::Type::ContainerId.into()),
        container_id: Some(session),
        process_io: None,
    })
}

pub(super) fn input(input: Input) -> Call {
    let mut message = ProcessIo::default();
    match input {
        Input::Keys(keys) => {
            message.set_type(process_io::Type::Data);
            message.data = Some(Data { r#type: Some(data::Type::Stdin.into()), data: Some(keys) });
        }
        Input::Size(size) => {
            message.set_type(process_io::Type::Control);
            let (r#type, tty_info) = (Some(control::Type::TtyInfo.into()), Some(terminal(size)));
            message.control = Some(Control { r#type, tty_info, heartbeat: None });
        }
    }
    attached(AttachContainerInput {
        r#type: Some(attach_container_input::Type::ProcessIo.into()),
        container_id: None,
        process_io: Some(message),
    })
}

pub(super) fn wait(container_id: ContainerId) -> Call {
    Call { wait_container: Some(call::WaitContainer { container_id }), ..of(Type::WaitContainer) }
}

/// Reads the answer to [`wait`].
pub(super) fn exit(answer: &WaitContainer) -> End {
    let status = answer.exit_status.map(|status| match status & 0x7f {
        0 => status >> 8,
        signal => 128 + signal,
    });
    let reason = if status.is_some() { Reason::Exited } else { Reason::Failed };
    End { status, ..End::new(reason, answer.message()) }
}

pub(super) fn refusal(rejection: Rejection) -> End {
    let reason = match rejection.status() {
        StatusCode::BAD_REQUEST => Reason::Invalid,
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Reason::Forbidden,
        StatusCode::NOT_FOUND | StatusCode::CONFLICT => Reason::NotRunning,
        StatusCode::BAD_GATEWAY => Reason::AgentLost,
        _ => Reason::Failed,
    };
    // The agent's calls refuse in plain text, and its check of credentials in JSON.
    let json: serde_json::Value = rejection.text().parse().unwrap_or_default();
    End::new(reason, json["message"].as_str().unwrap_or(rejection.text()))
}

fn of(kind: Type) -> Call {
    Call { r#type: Some(kind.into()), ..Call::default() }
}

fn attached(record: AttachContainerInput) -> Call {
    Call { attach_container_input: Some(record), ..of(Type::AttachContainerInput) }
}

fn terminal(size: Size) -> TtyInfo {
    let (rows, columns) = (size.rows.into(), size.columns.into());
    TtyInfo { window_size: Some(v1::tty_info::WindowSize { rows, columns }) }
}
