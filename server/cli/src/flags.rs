//! The arguments of the commands.

mod alert;
mod ca;
mod cluster;
mod containers;
mod daily;
mod deploy;
mod domain;
mod examples;
mod image;
mod job;
mod login;
mod machine;
mod network;
mod offsite;
mod project;
mod scale;
mod secret;
mod spelling;
mod switches;
mod user;
mod volume;
mod zk;

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

pub(crate) use self::alert::{AlertCommand, Muted, ReceiverCommand, ReceiverFlags};
pub use self::ca::CaFlags;
pub(crate) use self::ca::ClientTls;
pub use self::cluster::{ClusterCommand, MarathonTarget, MemberCommand, Target};
pub(crate) use self::containers::{
    Choice, CpFlags, ExecFlags, ForwardFlags, ProgramFlags, RunFlags,
};
pub use self::daily::DailyCommand;
pub(crate) use self::daily::{Acting, AppCommand, Changing, LogsFlags, Waiting};
pub(crate) use self::deploy::{ComposeFlags, DeployFlags, FolderFlags, Tool};
pub(crate) use self::domain::{
    AddFlags, AuthorityFlags, DomainCommand, RouteFlags, RouteSetting, SetFlags, SettingsFlags,
};
pub use self::examples::with_examples;
pub(crate) use self::image::{ImageCommand, ImageFlags};
pub(crate) use self::job::JobCommand;
pub(crate) use self::login::{ContextCommand, LoginFlags};
pub(crate) use self::machine::{MachineCommand, TokenCommand};
pub(crate) use self::network::NetworkCommand;
pub(crate) use self::offsite::OffsiteCommand;
pub(crate) use self::project::{DownFlags, SourceFlags};
pub(crate) use self::scale::ScaleFlags;
pub(crate) use self::secret::{SecretCommand, SecretFlags};
pub use self::spelling::with_both_spellings;
pub(crate) use self::switches::{
    AgentsCommand, ConsumersCommand, MaintenanceCommand, RolesCommand, SwitchCommand,
};
pub(crate) use self::user::UserCommand;
pub(crate) use self::volume::{
    Chosen, Files, Lasting, NewDisk, Protect, Schedule, VolumeCommand, VolumeFlags,
};
pub use self::zk::ZkFlags;
pub(crate) use self::zk::{ZkCommand, ZkCreate, ZkEnsemble};

// The flag of every command that reads. Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Format {
    /// Prints JSON.
    #[arg(long)]
    pub json: bool,
}

impl Format {
    /// `value` as JSON, or as `text` renders it.
    pub fn show<T: serde::Serialize + ?Sized>(
        self,
        value: &T,
        text: impl FnOnce(&T) -> String,
    ) -> anyhow::Result<String> {
        if self.json { crate::output::json(&value) } else { Ok(text(value)) }
    }
}

/// Parses a whole number in a subcommand's arguments. This is used instead of clap's own parsers, whose error messages
/// do not say what was expected.
pub fn whole_number<T>(text: &str, range: RangeInclusive<T>) -> Result<T, String>
where
    T: FromStr + PartialOrd + fmt::Display,
{
    let number = text.parse::<T>().ok().filter(|number| range.contains(number));
    number
        .ok_or_else(|| format!("expected a whole number from {} to {}", range.start(), range.end()))
}
