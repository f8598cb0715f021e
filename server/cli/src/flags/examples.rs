//! The examples in `--help` and in the manual pages. They stand in one list, so that a test can parse them all.

use clap::Command;

const EXAMPLES: &str = include_str!("examples.txt");

/// Gives each command below `program` the examples that begin with its name.
pub fn with_examples(program: Command) -> Command {
    program.mut_subcommands(|it| add(it, ""))
}

fn add(command: Command, parents: &str) -> Command {
    let path = format!("{parents}{} ", command.get_name());
    let own = EXAMPLES.lines().filter(|it| it.starts_with(&path) || *it == path.trim_end());
    let lines: Vec<_> = own.collect();
    if lines.is_empty() {
        return command;
    }
    let style = *command.get_styles().get_header();
    let help = format!("{style}Examples:{style:#}\n  ekiden {}", lines.join("\n  ekiden "));
    command.after_help(help).mut_subcommands(|it| add(it, &path))
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Subcommand as _};

    use super::*;
    use crate::flags::{CaFlags, ClusterCommand, DailyCommand, ZkFlags};

    #[test]
    fn every_command_has_examples_and_they_parse() {
        let program = DailyCommand::augment_subcommands(ClusterCommand::augment_subcommands(
            Command::new("ekiden"),
        ));
        let others =
            [ZkFlags::augment_args(Command::new("zk")), CaFlags::augment_args(Command::new("ca"))];
        let program = with_examples(program.subcommands(others).no_binary_name(true));
        let program = crate::flags::with_both_spellings(program);
        for command in program.get_subcommands().flat_map(|it| it.get_subcommands().chain([it])) {
            assert!(command.is_hide_set() || command.get_after_help().is_some(), "{command}");
        }
        for line in EXAMPLES.lines() {
            let words = line.split(' ').take_while(|it| !matches!(*it, "<" | ">"));
            let parsed = program.clone().try_get_matches_from(words);
            assert!(parsed.is_ok(), "{line}: {parsed:?}");
        }
    }
}
