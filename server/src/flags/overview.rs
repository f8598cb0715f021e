//! `ekiden --help`: the commands by purpose, the daily ones first. Clap itself can only print one list.

use std::fmt::Write as _;

use clap::Command;

const GROUPS: [(&str, &[&str]); 7] = [
    (
        "Deploy and inspect",
        &[
            "deploy",
            "status",
            "ls",
            "app",
            "logs",
            "exec",
            "run",
            "cp",
            "port-forward",
            "top",
            "job",
            "down",
            "source",
        ],
    ),
    ("What apps need", &["domain", "secret", "volume", "image", "network", "alert"]),
    ("Choose a cluster", &["login", "context", "local"]),
    ("Set up machines", &["init", "join", "leave", "token", "machine", "doctor", "ca"]),
    (
        "Operate the cluster",
        &[
            "agents",
            "maintenance",
            "member",
            "user",
            "roles",
            "consumers",
            "backup",
            "offsite",
            "restore",
            "recover",
        ],
    ),
    (
        "Run a server (systemd does this after `init` or `join`)",
        &["master", "agent", "lb", "dns", "marathon"],
    ),
    ("Other", &["zk", "libmesos", "completions"]),
];

/// Makes the help of `program` list its commands in groups.
pub(crate) fn grouped(program: Command) -> Command {
    let (header, literal) =
        (*program.get_styles().get_header(), *program.get_styles().get_literal());
    let width = GROUPS.iter().flat_map(|(_, names)| *names).map(|it| it.len()).max().unwrap_or(0);
    let mut lists = String::new();
    for (title, names) in GROUPS {
        let _ = writeln!(lists, "{header}{title}:{header:#}");
        for command in names.iter().filter_map(|it| program.find_subcommand(it)) {
            let (name, about) =
                (command.get_name(), command.get_about().cloned().unwrap_or_default());
            let _ = writeln!(lists, "  {literal}{name:width$}{literal:#}  {about}");
        }
        lists.push('\n');
    }
    program.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{lists}{header}Options:{header:#}\n{{options}}\n\n\
         `ekiden COMMAND --help` has the flags and examples of a command.\n\
         The manual and the reference of the API are in both consoles, at /ui/manual."
    ))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::flags::Cli;

    #[test]
    fn every_command_is_in_one_group_and_the_daily_ones_come_first() {
        let program = Cli::command();
        let shown = program.get_subcommands().filter(|it| !it.is_hide_set());
        let mut shown = Vec::from_iter(shown.map(Command::get_name));
        let mut listed = Vec::from_iter(GROUPS.iter().flat_map(|(_, names)| *names).copied());
        shown.sort_unstable();
        listed.sort_unstable();
        assert_eq!(listed, shown);

        let help = grouped(Cli::command()).render_help().to_string();
        assert!(
            help.contains("\n\nDeploy and inspect:\n  deploy        Creates or updates"),
            "{help}"
        );
        assert!(help.contains("--version") && !help.contains("Commands:"), "{help}");
    }
}
