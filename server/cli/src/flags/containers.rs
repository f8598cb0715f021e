//! Flags of the commands that reach into containers. They are those of `docker compose exec`, `run` and `cp`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::IpAddr;

use clap::Args;

use super::daily::Subject;

#[derive(Debug, Args)]
pub struct ProgramFlags {
    /// Passes standard input to the command.
    #[arg(long, short, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    pub interactive: Option<bool>,
    /// Gives the command a terminal. It gets one anyway if you type and read on one.
    #[arg(long, short)]
    pub tty: bool,
    /// Gives it no terminal, and passes standard input.
    #[arg(long = "no-TTY", short = 'T', alias = "no-tty", conflicts_with = "tty")]
    pub no_tty: bool,
    /// Sets a variable, or with only its name passes yours on. May be repeated.
    #[arg(long, short, value_name = "NAME[=VALUE]")]
    pub env: Vec<String>,
    /// Runs it as this user of the container.
    #[arg(long, short, value_name = "USER[:GROUP]")]
    pub user: Option<String>,
    /// Starts it in this folder.
    #[arg(long, short, value_name = "PATH", value_parser = absolute)]
    pub workdir: Option<String>,
}

#[derive(Debug, Args)]
pub struct Choice {
    /// The beginning of an instance's name in `ekiden app status`.
    #[arg(long, value_name = "NAME")]
    pub instance: Option<String>,
    /// The number of an instance of a compose service, from 1.
    #[arg(long, value_name = "N", conflicts_with = "instance")]
    pub index: Option<u32>,
    /// A container of a pod, instead of the first that runs.
    #[arg(long, short, value_name = "NAME")]
    pub container: Option<String>,
}

#[derive(Debug, Args)]
pub struct ExecFlags {
    #[command(flatten)]
    pub of: Subject,
    #[command(flatten)]
    pub program: ProgramFlags,
    #[command(flatten)]
    pub choice: Choice,
    /// The program and its arguments. No shell reads them.
    #[arg(required = true, trailing_var_arg = true)]
    pub command: Vec<String>,
}

#[derive(Debug, Args)]
pub struct RunFlags {
    #[command(flatten)]
    pub of: Subject,
    #[command(flatten)]
    pub program: ProgramFlags,
    /// Takes the place of the entry point, and of the app's command. It is split into words as by a shell.
    #[arg(long, value_name = "LINE")]
    pub entrypoint: Option<String>,
    /// Removes the container afterwards, which happens anyway.
    #[arg(long)]
    pub rm: bool,
    /// Deploys no other service, which happens only for a tool of a profile.
    #[arg(long)]
    pub no_deps: bool,
    /// The arguments of the entry point, or the program if there is none. By default the app's own.
    #[arg(trailing_var_arg = true)]
    pub command: Vec<String>,
}

#[derive(Debug, Args)]
pub struct CpFlags {
    /// `APP:PATH`, a path on this machine, or `-` for a tar archive on standard input. `FOLDER/.` is what a folder has.
    #[arg(value_name = "FROM")]
    pub source: OsString,
    /// The same for the other side. `-` writes a tar archive to standard output.
    #[arg(value_name = "TO")]
    pub destination: OsString,
    /// If FROM is a link, copies what it leads to.
    #[arg(long, short = 'L')]
    pub follow_link: bool,
    /// Gives the files in the container to its user, instead of the owners that they have here.
    #[arg(long, short)]
    pub archive: bool,
    #[command(flatten)]
    pub choice: Choice,
}

#[derive(Debug, Args)]
pub struct ForwardFlags {
    #[command(flatten)]
    pub of: Subject,
    /// A TCP port of the container, such as `5432`. `15432:5432` gives it another number here, and `:5432` any free one.
    #[arg(required = true, value_name = "[LOCAL:]PORT", value_parser = ports)]
    pub ports: Vec<(u16, u16)>,
    /// Listens on this address. Whoever reaches it gets through with your rights.
    #[arg(long, default_value = "127.0.0.1", value_name = "IP")]
    pub address: IpAddr,
    #[command(flatten)]
    pub choice: Choice,
}

impl ProgramFlags {
    /// The variables of `--env`. A name that is not set here is left out, as by Docker.
    pub(crate) fn variables(&self) -> BTreeMap<String, String> {
        let pair = |text: &String| match text.split_once('=') {
            Some((name, value)) => Some((name.to_owned(), value.to_owned())),
            None => Some((text.clone(), std::env::var(text).ok()?)),
        };
        self.env.iter().filter_map(pair).collect()
    }
}

/// The port here, and that of the container.
fn ports(text: &str) -> Result<(u16, u16), &'static str> {
    let (local, own) = text.split_once(':').unwrap_or((text, text));
    let local = if local.is_empty() { Some(0) } else { local.parse().ok() };
    local
        .zip(own.parse().ok().filter(|it| *it != 0))
        .ok_or("expected a TCP port such as 5432, or two as in 15432:5432")
}

fn absolute(text: &str) -> Result<String, &'static str> {
    text.starts_with('/').then(|| text.to_owned()).ok_or("expected a path that begins with /")
}
