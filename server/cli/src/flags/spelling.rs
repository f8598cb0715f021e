//! Every flag is shown with hyphens, and is taken with underscores too, as Mesos spells its own.

use clap::{Arg, Command};

/// Gives all flags of `command` and of its subcommands both spellings.
pub fn with_both_spellings(command: Command) -> Command {
    command.mut_args(respell).mut_subcommands(with_both_spellings)
}

fn respell(flag: Arg) -> Arg {
    let Some(name) = flag.get_long().filter(|it| it.contains(['-', '_'])).map(str::to_owned) else {
        return flag;
    };
    flag.long(name.replace('_', "-")).alias(name.replace('-', "_"))
}

#[cfg(test)]
mod tests {
    use clap::Subcommand as _;

    use super::*;
    use crate::flags::{ClusterCommand, DailyCommand};

    #[test]
    fn a_flag_takes_hyphens_and_underscores_whichever_it_was_declared_with() {
        let program = DailyCommand::augment_subcommands(ClusterCommand::augment_subcommands(
            Command::new("ekiden"),
        ));
        let program = with_both_spellings(program.no_binary_name(true));
        for line in [
            "deploy --dry-run --env-file a",
            "volume protect /a --move-on-drain",
            "agents drain a --mark-gone",
        ] {
            let underscored = line.replace('-', "_").replace("__", "--");
            for line in [line, &underscored] {
                assert!(program.clone().try_get_matches_from(line.split(' ')).is_ok(), "{line}");
            }
        }
    }
}
