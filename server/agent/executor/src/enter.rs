//! The helper processes that `exec` the task's program, or an extra command that runs alongside the task.
//!
//! If a helper fails, it writes the error to a pipe; if the `exec` succeeds, the pipe closes automatically. The task's
//! helper is a fork, and inherits this pipe. An extra command's helper receives it as its standard output, because its
//! standard input carries the command to run (an [`ExtraCommand`]).

use std::fs::{self, File, OpenOptions};
use std::io::{self, IsTerminal as _, Read, Write as _};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, ExitCode};

use executor::{ExtraCommand, Identity, Limit, Spec, file};
use rustix::fs::{AtFlags, CWD, chownat, fchown};
use rustix::process::{
    Gid, Pid, Resource, Rlimit, Signal, Uid, WaitOptions, geteuid, ioctl_tiocsctty, setrlimit,
    setsid, waitpid,
};
use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout, stderr, stdin, stdout};
use rustix::thread::{set_thread_groups, set_thread_res_gid, set_thread_res_uid};

use crate::account::Account;
use crate::supervise::write_atomically;
use crate::{namespaces, tree, volumes};

/// Starts the task's program with this standard output and standard error, and returns its pid. The task's folder is the
/// working directory.
///
/// Starting a program costs twice as much as a fork, and several times as much in a virtual machine, where the C library's
/// questions to the processor trap.
///
/// # Safety
/// This process must have no other thread, because the child allocates and takes locks.
#[expect(unsafe_code, reason = "the child works between `fork` and `exec`")]
pub(crate) unsafe fn fork_task(spec: Spec, [stdout, stderr]: [OwnedFd; 2]) -> Result<Pid, String> {
    let (reports, reporter) =
        io::pipe().map_err(|error| format!("could not create a pipe: {error}"))?;
    // Never run, because the closure does not return.
    let mut child = Command::new("/proc/self/exe");
    child.stdout(stdout).stderr(stderr);
    let enter = move || {
        let _ = report(&reporter, || exec_task(&spec));
        std::process::exit(1)
    };
    // SAFETY: with a single thread, no lock is held and no allocation is under way at the moment of the fork.
    let started = unsafe { child.pre_exec(enter) }.spawn();
    // Closes our copies of the task's ends of the pipes.
    drop(child);
    let started = started.map_err(|error| format!("could not start a process: {error}"))?;
    wait_for_program(&started, reports)
}

/// Replaces this process with an extra command, which runs alongside the task. Returns only on failure.
pub(crate) fn run_alongside() -> ExitCode {
    report(stdout(), exec_extra_command)
}

/// Calls `exec` to run a program in place of this process. If that fails, writes the error message to `pipe`.
fn report(pipe: impl AsFd, exec: impl FnOnce() -> Result<!, String>) -> ExitCode {
    let Ok(pipe) = rustix::io::fcntl_dupfd_cloexec(pipe, 3) else {
        return ExitCode::FAILURE;
    };
    match exec() {
        Ok(never) => match never {},
        Err(message) => {
            // If the executor is gone, there is nobody to report to.
            let _ = File::from(pipe).write_all(message.as_bytes());
            ExitCode::FAILURE
        }
    }
}

/// Waits until an `enter` process has exec'd its program, and returns the pid. On failure, makes sure that the process
/// is gone, and returns the reason.
pub(crate) fn wait_for_program(process: &Child, report: impl Read) -> Result<Pid, String> {
    let pid = i32::try_from(process.id()).ok().and_then(Pid::from_raw);
    let pid = pid.ok_or_else(|| "the started process has an invalid pid".to_owned())?;
    read_report(report).map(|()| pid).inspect_err(|_| {
        // The program may have started even though its report could not be read, so kill it.
        tree::signal(&[Signal::KILL]);
        let _ = waitpid(Some(pid), WaitOptions::empty());
    })
}

/// Reads the pipe on which the child process reports errors. The pipe closes when the child starts its program. Any
/// text received before then is an error message.
fn read_report(mut report: impl Read) -> Result<(), String> {
    let mut message = Vec::new();
    match report.read_to_end(&mut message) {
        Ok(0) => Ok(()),
        Ok(_) => Err(String::from_utf8_lossy_owned(message)),
        Err(error) => Err(format!("could not read the report of the started process: {error}")),
    }
}

fn exec_task(spec: &Spec) -> Result<!, String> {
    setsid().map_err(|error| format!("could not create a session: {error}"))?;
    // Record this process's identity before the program runs. An agent that later finds the task's folder can then
    // identify the task's processes.
    let own = Identity::of(std::process::id()).map_err(|error| error.to_string())?;
    write_atomically(file::TASK, &own.to_bytes())
        .map_err(|error| format!("could not record the identity of the process: {error}"))?;
    let account = enter_limits(spec)?;
    give_sandbox(&spec.sandbox, account.as_ref())?;
    let streams = task_streams(spec, account.as_ref())?;
    namespaces::enter(spec)?;
    volumes::mount(spec, account.as_ref())?;
    enter_sandbox(spec, account.as_ref())?;
    attach(streams.each_ref())?;
    let environment: Vec<_> = spec.environment.iter().collect();
    execute(&spec.program, &spec.arguments, &environment)
}

/// Execs the extra command. Unless the agent sends streams for it, its input is empty and its output is discarded.
fn exec_extra_command() -> Result<!, String> {
    let (streams, command) =
        receive().map_err(|error| format!("could not receive the command: {error}"))?;
    let mut spec = read_spec()?;
    if command.user.is_some() {
        (spec.user, spec.account) = (command.user, command.account);
    }
    setsid().map_err(|error| format!("could not create a session: {error}"))?;
    let account = enter_limits(&spec)?;
    let streams = match streams {
        Some(streams) => adopt(&streams, account.as_ref()).map(|()| streams)?,
        None => [dev_null()?, dev_null()?, dev_null()?],
    };
    namespaces::join(&spec)?;
    volumes::join(&spec)?;
    enter_sandbox(&spec, account.as_ref())?;
    attach(streams.each_ref())?;
    // The command's variables come last, so they override the task's.
    let environment: Vec<_> = spec.environment.iter().chain(&command.environment).collect();
    execute(&command.program, &command.arguments, &environment)
}

fn receive() -> io::Result<(Option<[File; 3]>, ExtraCommand)> {
    let mut socket = agent_socket()?;
    let streams = executor::receive_streams(&socket)?;
    Ok((streams.map(|it| it.map(File::from)), ExtraCommand::read(&mut socket)?))
}

/// Standard input without a buffer. A buffer would read ahead, and take bytes that are meant for another process.
pub(crate) fn agent_socket() -> io::Result<File> {
    Ok(rustix::io::fcntl_dupfd_cloexec(stdin(), 3)?.into())
}

/// Gives the streams to the command's user, who could not open `/dev/stdout` otherwise. A terminal becomes the
/// controlling one, so that Ctrl-C and job control work.
fn adopt(streams: &[File], account: Option<&Account>) -> Result<(), String> {
    let adopt = || {
        let owner = account.map(|account| Uid::from_raw(account.user));
        streams.iter().try_for_each(|stream| fchown(stream, owner, None))?;
        if streams[0].is_terminal() { ioctl_tiocsctty(&streams[0]) } else { Ok(()) }
    };
    adopt().map_err(|error| format!("could not take over the command's streams: {error}"))
}

/// Takes over the pipes or the terminal that the executor has passed as standard output and standard error.
fn task_streams(spec: &Spec, account: Option<&Account>) -> Result<[File; 3], String> {
    let copy = |stream| {
        let copy = rustix::io::fcntl_dupfd_cloexec(stream, 3);
        copy.map(File::from).map_err(|error| format!("could not take over the output: {error}"))
    };
    let outputs = [copy(stdout())?, copy(stderr())?];
    adopt(&outputs, account)?;
    let input = if spec.has_terminal { copy(stdout())? } else { dev_null()? };
    let [output, errors] = outputs;
    Ok([input, output, errors])
}

fn read_spec() -> Result<Spec, String> {
    let failed = |error: &dyn std::fmt::Display| format!("could not read the task spec: {error}");
    let spec = fs::read(file::SPEC).map_err(|error| failed(&error))?;
    Spec::from_bytes(&spec).map_err(|error| failed(&error))
}

/// Applies the task's limits to this process, and returns the account that the process must switch to.
fn enter_limits(spec: &Spec) -> Result<Option<Account>, String> {
    for cgroup in &spec.cgroups {
        // Moving a process takes a lock that stops every fork on the machine. Version 1 can move a thread without it, and this
        // process has only one.
        let open = |name| OpenOptions::new().write(true).open(cgroup.join(name));
        open("tasks")
            .or_else(|_| open("cgroup.procs"))
            .and_then(|mut members| members.write_all(b"0"))
            .map_err(|error| format!("could not enter the cgroup {}: {error}", cgroup.display()))?;
    }
    if let Some(score) = spec.oom_score_adj {
        fs::write("/proc/self/oom_score_adj", score.to_string())
            .map_err(|error| format!("could not set oom_score_adj to {score}: {error}"))?;
    }
    for limit in &spec.limits {
        set_limit(limit)?;
    }
    Account::of(spec)
}

/// Switches to the task's user and enters its sandbox.
fn enter_sandbox(spec: &Spec, account: Option<&Account>) -> Result<(), String> {
    if let Some(account) = account {
        switch(account).map_err(|error| {
            format!(
                "could not switch to user `{}`: {error}",
                spec.user.as_deref().unwrap_or_default()
            )
        })?;
    }
    std::env::set_current_dir(&spec.sandbox)
        .map_err(|error| format!("could not enter the sandbox {}: {error}", spec.sandbox.display()))
}

fn execute(
    program: &str,
    arguments: &[String],
    environment: &[&(String, String)],
) -> Result<!, String> {
    let (name, arguments) =
        arguments.split_first().ok_or_else(|| "the task has no arguments".to_owned())?;
    let error = Command::new(program)
        .arg0(name)
        .args(arguments)
        .env_clear()
        .envs(environment.iter().map(|(name, value)| (name, value)))
        .exec();
    Err(format!("could not execute `{program}`: {error}"))
}

/// Makes the task's user the owner of the sandbox and of its output files.
fn give_sandbox(sandbox: &Path, account: Option<&Account>) -> Result<(), String> {
    let failed = |what: &Path, error: &dyn std::fmt::Display| {
        format!("could not prepare {}: {error}", what.display())
    };
    if let Some(account) = account.filter(|account| account.user != geteuid().as_raw()) {
        let (user, group) = (Uid::from_raw(account.user), Gid::from_raw(account.group));
        // If the agent has given a group access to the sandbox, that group stays.
        let has_readers =
            rustix::fs::stat(sandbox).is_ok_and(|found| found.st_mode & 0o777 == 0o750);
        for path in [sandbox.to_owned(), sandbox.join("stdout"), sandbox.join("stderr")] {
            let group = (!has_readers || path != sandbox).then_some(group);
            chownat(CWD, &path, Some(user), group, AtFlags::SYMLINK_NOFOLLOW)
                .map_err(|error| failed(&path, &error))?;
        }
    }
    Ok(())
}

fn dev_null() -> Result<File, String> {
    let opened = OpenOptions::new().read(true).write(true).open("/dev/null");
    opened.map_err(|error| format!("could not open /dev/null: {error}"))
}

fn attach([stdin, stdout, stderr]: [&File; 3]) -> Result<(), String> {
    dup2_stdin(stdin)
        .and_then(|()| dup2_stdout(stdout))
        .and_then(|()| dup2_stderr(stderr))
        .map_err(|error| format!("could not attach stdin, stdout and stderr: {error}"))
}

/// Switches to the account's user and groups. The system calls used here affect only the calling thread, which is
/// enough because the process is single-threaded.
fn switch(account: &Account) -> rustix::io::Result<()> {
    if account.user == geteuid().as_raw() {
        return Ok(());
    }
    let groups: Vec<Gid> = account.groups.iter().map(|group| Gid::from_raw(*group)).collect();
    let (user, group) = (Uid::from_raw(account.user), Gid::from_raw(account.group));
    set_thread_groups(&groups)?;
    set_thread_res_gid(group, group, group)?;
    set_thread_res_uid(user, user, user)
}

fn set_limit(limit: &Limit) -> Result<(), String> {
    let resource = resource(&limit.name)
        .ok_or_else(|| format!("limit `{}` is not supported on this system", limit.name))?;
    setrlimit(resource, Rlimit { current: limit.soft, maximum: limit.hard })
        .map_err(|error| format!("could not set limit `{}`: {error}", limit.name))
}

/// Converts the Mesos name of a resource limit to the corresponding `Resource`.
///
/// Source: apache/mesos: include/mesos/mesos.proto (`RLimitInfo.RLimit.Type`).
fn resource(name: &str) -> Option<Resource> {
    Some(match name {
        "AS" => Resource::As,
        "CORE" => Resource::Core,
        "CPU" => Resource::Cpu,
        "DATA" => Resource::Data,
        "FSIZE" => Resource::Fsize,
        "LOCKS" => Resource::Locks,
        "MEMLOCK" => Resource::Memlock,
        "MSGQUEUE" => Resource::Msgqueue,
        "NICE" => Resource::Nice,
        "NOFILE" => Resource::Nofile,
        "NPROC" => Resource::Nproc,
        "RSS" => Resource::Rss,
        "RTPRIO" => Resource::Rtprio,
        "RTTIME" => Resource::Rttime,
        "SIGPENDING" => Resource::Sigpending,
        "STACK" => Resource::Stack,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Broken;

    impl Read for Broken {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("torn"))
        }
    }

    #[test]
    fn an_unreadable_report_is_an_error_with_a_reason() {
        assert_eq!(read_report(&b""[..]), Ok(()));
        assert_eq!(read_report(&b"no user `x`"[..]), Err("no user `x`".to_owned()));
        let expected = "could not read the report of the started process: torn";
        assert_eq!(read_report(Broken), Err(expected.to_owned()));
    }
}
