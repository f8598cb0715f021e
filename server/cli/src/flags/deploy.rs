//! Flags of `ekiden deploy`.

use std::path::PathBuf;

use clap::{Args, Command, FromArgMatches as _};
use model::PathId;
use wire::volumes::DataChoice;

use super::{ImageFlags, Waiting};

#[derive(Debug, Args)]
pub struct DeployFlags {
    /// The whole definition as JSON or YAML, or `-` for standard input. Of several compose files, later ones override earlier ones.
    /// With a folder or nothing, the files are found as by `docker compose up`.
    #[arg(value_name = "FILE")]
    pub files: Vec<PathBuf>,
    /// Lets people write `-f FILE`, as in other tools.
    #[arg(short = 'f', hide = true, action = clap::ArgAction::Count)]
    pub named_files: u8,
    /// Checks the definition and prints what would change.
    #[arg(long)]
    pub dry_run: bool,
    /// Prints the values of the variables that change, and the lines of files.
    #[arg(long)]
    pub show_values: bool,
    /// Prints all that changes in a compose project, each warning, and the output of builds.
    #[arg(long, short)]
    pub verbose: bool,
    /// Prints what has changed and the addresses as JSON.
    #[arg(long, conflicts_with = "detach")]
    pub json: bool,
    /// Deploys although a key seems to be misspelt.
    #[arg(long)]
    pub allow_unknown_keys: bool,
    /// Replaces the image in the file. If there are several, name the app or the container. May be repeated.
    #[arg(long, value_name = "[NAME=]IMAGE")]
    pub image: Vec<String>,
    #[command(flatten)]
    pub images: ImageFlags,
    #[command(flatten)]
    pub folders: FolderFlags,
    #[command(flatten)]
    pub data: DataFlags,
    /// Takes the change back if it fails or times out.
    #[arg(long, conflicts_with = "detach")]
    pub rollback: bool,
    /// Replaces a deployment that is still running.
    #[arg(long)]
    pub force: bool,
    #[command(flatten)]
    pub waiting: Waiting,
    #[command(flatten)]
    pub compose: ComposeFlags,
}

impl DeployFlags {
    /// Whether a compose project gets one line for each service, in place of its diff.
    pub(crate) fn is_brief(&self) -> bool {
        !(self.verbose || self.dry_run || self.show_values)
    }

    /// Whether standard output is for something else than the deploy's text.
    pub(crate) fn keeps_stdout(&self) -> bool {
        self.json || self.compose.tool.is_some()
    }

    /// Prints the text of a dry run, unless it is asked for as JSON.
    pub(crate) fn print(&self, text: &str) -> anyhow::Result<()> {
        if self.json { Ok(()) } else { crate::output::print(text) }
    }

    /// Those with which `ekiden run` deploys a tool.
    pub(crate) fn for_tool(tool: Tool) -> Result<Self, clap::Error> {
        let line = ["deploy".to_owned(), format!("--only={}", tool.name)];
        let mut flags = Self::from_arg_matches(
            &Self::augment_args(Command::new("deploy")).try_get_matches_from(line)?,
        )?;
        flags.compose.tool = Some(tool);
        Ok(flags)
    }
}

/// What a deploy does where a program would start empty beside its data.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct DataFlags {
    /// Takes the data of a renamed app, project, volume or folder along to its new name.
    #[arg(long, conflicts_with = "start_empty")]
    keep_data: bool,
    /// Starts a renamed app, project, volume or folder empty. Its data stays under the old name.
    #[arg(long)]
    start_empty: bool,
}

impl DataFlags {
    pub fn choice(self) -> DataChoice {
        match self {
            Self { keep_data: true, .. } => DataChoice::Keep,
            Self { start_empty: true, .. } => DataChoice::Empty,
            Self { .. } => DataChoice::Refuse,
        }
    }
}

/// What a deploy does to folders that programs have written to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Args)]
pub struct FolderFlags {
    /// Says for good that this writable folder holds data: once a program has written to it, no deploy changes it. May be repeated.
    #[arg(long, value_name = "PATH")]
    pub keep: Vec<String>,
    /// Says for good that this writable folder holds source: each deploy brings your changes into it. May be repeated.
    #[arg(long, value_name = "PATH")]
    pub sync: Vec<String>,
    /// In folders with --sync, replaces the files that both you and the program have changed, without asking.
    #[arg(long)]
    pub overwrite: bool,
}

#[derive(Debug, Default, PartialEq, Eq, Args)]
pub struct ComposeFlags {
    /// The group for a compose file, such as `shop` or `/team/shop`. By default its `name`, or that of its folder.
    #[arg(long, short, value_name = "GROUP", value_parser = PathId::parse)]
    pub project_name: Option<PathId>,
    /// Variables for a compose file, in place of the `.env` beside it. May be repeated.
    #[arg(long, value_name = "FILE")]
    pub env_file: Vec<PathBuf>,
    /// Also deploys the compose services with this profile. May be repeated.
    #[arg(long, value_name = "NAME")]
    pub profile: Vec<String>,
    /// Deploys only this service, with those that it needs. All others stay as they are. May be repeated.
    #[arg(long, value_name = "SERVICE", value_delimiter = ',')]
    pub only: Vec<String>,
    #[arg(skip)]
    pub tool: Option<Tool>,
}

/// A service in a profile, which `ekiden run` starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tool {
    pub name: String,
    /// Whether no other service may be deployed for it.
    pub is_alone: bool,
}
