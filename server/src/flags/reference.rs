//! Shell completions and manual pages, both generated from the flag table.
//!
//! `ekiden master` and `ekiden agent` parse their flags themselves; clap only sees a list of strings. This module
//! therefore builds a [`Command`] with one argument per supported flag. That command is used only for documentation,
//! never for parsing.

use std::io;
use std::path::Path;

use clap::builder::ValueHint;
use clap::{Arg, Command, CommandFactory as _};
use clap_complete::Shell;
use clap_mangen::Man;

use super::flag::{Flag, Program, State};
use super::help::visible;
use super::{AGENT, Cli, MARATHON, MASTER};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Extra text for the top-level manual page.
const OVERVIEW: &str = "\
Runs a cluster: `ekiden master` on one machine, and `ekiden agent` on every machine that runs applications. `ekiden local` \
runs both on one machine, to try them out.

The packages install `ekiden master` and `ekiden agent` as the systemd units ekiden-master and ekiden-agent. Settings are \
in /etc/mesos/zk, /etc/mesos-master, /etc/marathon/conf, /etc/mesos-slave, /etc/default/ekiden-master and \
/etc/default/ekiden-agent, data is in /var/lib/ekiden, and the manual in /usr/share/doc/ekiden.

The units ekiden-lb and ekiden-dns run a load balancer and a name server, with settings in /etc/ekiden-lb and \
/etc/ekiden-dns.";

// These ask the program for the ids of apps, and offer them without their first slash once a letter has been typed.
// Bash's own list of words is split at colons, which would break addresses.
const BASH_IDS: &str = r#"
    local typed ids line=${COMP_LINE:0:COMP_POINT}
    read -ra typed <<< "${line% *}"
    if [[ ${line##* } != -* ]] && ids=$("$1" __ids -- "${typed[@]}" 2>/dev/null) && [[ $ids ]]; then
        [[ $2 == [!/]* ]] && ids=$(sed 's,^/,,' <<< "$ids")
        COMPREPLY=($(compgen -W "$ids" -- "$2"))
        return 0
    fi
"#;
const ZSH_IDS: &str = r#"
    local -a ids
    [[ $PREFIX == -* ]] || ids=($($words[1] __ids -- "${(@Q)words[1,CURRENT-1]}" 2>/dev/null))
    [[ $PREFIX == [^/]* ]] && ids=(${ids#/})
    (( $#ids )) && { compadd -a ids; return }
"#;
const FISH_IDS: &str = "complete -c ekiden -n '__fish_seen_subcommand_from app context logs exec top' -f \
-a '(ekiden __ids -- (commandline -opc) 2>/dev/null)'\n";

/// The completion script for a shell.
pub(crate) fn completions(shell: Shell) -> String {
    let mut text = Vec::new();
    clap_complete::generate(shell, &mut command_line(), "ekiden", &mut text);
    let text = String::from_utf8_lossy_owned(text);
    let beginning_with = |lines| text.replacen("_ekiden() {\n", &format!("_ekiden() {{{lines}"), 1);
    match shell {
        Shell::Bash => beginning_with(BASH_IDS),
        Shell::Zsh => beginning_with(ZSH_IDS),
        Shell::Fish => text + FISH_IDS,
        _ => text,
    }
}

/// Writes one manual page for each command into an existing directory.
pub(crate) fn write_manual_pages(folder: &Path) -> io::Result<()> {
    let mut command = command_line();
    // Gives the subcommands their full names, such as `ekiden-master`.
    command.build();
    write_pages(&command, folder)
}

fn write_pages(command: &Command, folder: &Path) -> io::Result<()> {
    for subcommand in command.get_subcommands() {
        write_pages(subcommand, folder)?;
    }
    let page = Man::new(command.clone()).source(format!("Ekiden {VERSION}")).manual("Ekiden");
    page.generate_to(folder).map(drop)
}

/// Builds the definition of the whole command-line interface. It includes every supported flag, and leaves out hidden
/// subcommands.
fn command_line() -> Command {
    let cli = cli::flags::with_both_spellings(cli::flags::with_examples(Cli::command()));
    let visible = cli.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    let subcommands: Vec<_> = visible
        .map(|subcommand| match subcommand.get_name() {
            "master" => described("master", &MASTER),
            "dns" => described("dns", &super::dns::DNS),
            "agent" => described("agent", &AGENT),
            "marathon" => described("marathon", &MARATHON),
            "lb" => described("lb", &super::LB),
            _ => subcommand.clone(),
        })
        .collect();
    Command::new("ekiden")
        .version(VERSION)
        .about(cli.get_about().cloned().unwrap_or_default())
        .long_about(OVERVIEW)
        .disable_help_subcommand(true)
        .subcommands(subcommands)
}

fn described(name: &'static str, program: &'static Program) -> Command {
    let mut command = Command::new(name)
        .version(VERSION)
        .about(program.about)
        .long_about(description(program))
        .override_usage(format!("{} [--NAME=VALUE]...", program.name));
    for (at, group) in program.groups.iter().enumerate() {
        for flag in visible(group, State::Works) {
            // If an earlier group has a flag with the same name, the name without a prefix refers to that earlier flag.
            // The current flag must then be shown with its group's prefix.
            let is_plain = program.find(flag.name).is_some_and(|(found, ..)| found == at);
            let prefix = if is_plain { "" } else { group.qualifier };
            let heading = format!("Flags of {}", group.title);
            command =
                command.arg(argument(flag, format!("{prefix}{}", flag.name)).help_heading(heading));
        }
    }
    command
}

fn description(program: &Program) -> String {
    let sources = program.groups.iter().map(|group| {
        format!(
            "Flags of {} can also be set by variables named {}NAME, and by files in /{} that are named like the flag.",
            group.title, group.variables, group.folder
        )
    });
    let sources: Vec<_> = sources.collect();
    if program.groups.iter().flat_map(|group| group.flags()).all(|flag| flag.state == State::Works)
    {
        return format!("{}\n\n{}", program.about, sources.join("\n"));
    }
    format!(
        "{}\n\n{}\n\nFlags of the original programs that have no effect here, or that are refused, are listed by \
         `{} --help`; the reasons are in /usr/share/doc/ekiden/flags.md.",
        program.about,
        sources.join("\n"),
        program.name
    )
}

fn argument(flag: &Flag, name: String) -> Arg {
    let hint = match flag.name {
        name if name.ends_with("_dir") => ValueHint::DirPath,
        name if name.ends_with("_file") || name.ends_with("_socket") => ValueHint::FilePath,
        _ => ValueHint::Unknown,
    };
    let mut argument = Arg::new(name.clone()).long(name).help(flag.sentence()).value_name("VALUE");
    if let Some(default) = flag.default.filter(|default| !default.is_empty()) {
        argument = argument.default_value(default);
    }
    if flag.is_switch {
        let argument = argument.num_args(0..=1).require_equals(true);
        argument.value_parser(["true", "false"]).hide_possible_values(true)
    } else {
        argument.value_hint(hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All supported flags, spelt as on the command line.
    fn supported() -> Vec<String> {
        let described = [described("master", &MASTER), described("agent", &AGENT)];
        let arguments = described.iter().flat_map(Command::get_arguments);
        arguments.map(|argument| format!("--{}", argument.get_id())).collect()
    }

    #[test]
    fn each_supported_flag_is_documented_once_under_a_name_that_selects_it() {
        command_line().debug_assert();
        for program in [&MASTER, &AGENT, &MARATHON] {
            let described = described("described", program);
            let names: Vec<_> =
                described.get_arguments().map(|argument| argument.get_id()).collect();
            let flags = program.groups.iter().flat_map(|group| visible(group, State::Works));
            let found = names.iter().filter_map(|name| Some(program.find(name.as_str())?.1.name));
            assert!(flags.map(|flag| flag.name).eq(found), "{names:?}");
        }
    }

    #[test]
    fn shells_complete_every_supported_flag() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            let text = completions(shell);
            assert!(text.contains("__ids --"), "{shell} does not complete the ids of apps");
            for flag in supported() {
                let flag = if shell == Shell::Fish { &flag[2..] } else { &flag };
                assert!(text.contains(flag), "{shell} does not complete {flag}");
            }
        }
    }

    #[test]
    fn every_command_has_a_manual_page() {
        let folder = tempfile::tempdir().unwrap();
        write_manual_pages(folder.path()).unwrap();
        let page = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
        assert!(page("ekiden.1").contains("ekiden\\-master(1)"));
        assert!(page("ekiden-local-kill.1").contains("SIGKILL"));
        assert!(page("ekiden-dns.1").contains("resolvers"));
        assert!(page("ekiden-lb.1").contains("admin_port"));
        let pages = page("ekiden-master.1") + &page("ekiden-agent.1");
        for flag in supported() {
            assert!(pages.contains(&flag.replace('-', "\\-")), "no page describes {flag}");
        }
        assert!(!folder.path().join("ekiden-manual-pages.1").exists());
    }
}
