//! Prints the flag table as `--help` and as a page of the manual.

use std::fmt::Write as _;

use super::flag::{Flag, Group, Program, State};

/// Width of `--help` in columns.
const WIDTH: usize = 100;

/// The answer to `--help` or `--version`, if one of them is among the arguments.
pub(super) fn help_or_version(program: &Program, args: &[String]) -> Option<String> {
    args.iter().find_map(|arg| match arg.as_str() {
        "--help" | "-h" | "--help=true" => Some(help(program)),
        "--version" | "-V" | "--version=true" => {
            Some(format!("{} {}\n", program.name, env!("CARGO_PKG_VERSION")))
        }
        _ => None,
    })
}

fn help(program: &Program) -> String {
    let mut text = format!("{}\n\nUsage: {} [--NAME=VALUE]...\n", program.about, program.name);
    for group in program.groups {
        let _ = writeln!(
            text,
            "\nFlags of {}, also read from {}NAME and from files in /{}:\n",
            group.title, group.variables, group.folder
        );
        for flag in visible(group, State::Works) {
            let value = if flag.is_switch { "" } else { "=VALUE" };
            let default = flag.default.filter(|default| !default.is_empty());
            let default = default.map(|default| format!("  [{default}]")).unwrap_or_default();
            let _ = writeln!(text, "  --{}{value}{default}", flag.name);
            wrap(&mut text, "      ", &flag.sentence());
        }
        for (state, title) in [
            (State::Ignored, "accepted with a warning, because they have no effect here"),
            (
                State::Refused,
                "refused, because running without the requested behaviour would be unsafe",
            ),
        ] {
            let names: Vec<_> = visible(group, state).map(|flag| flag.name).collect();
            if names.is_empty() {
                continue;
            }
            let _ = writeln!(text, "\nFlags of {} that are {title}:\n", group.title);
            wrap(&mut text, "  ", &names.join(" "));
        }
    }
    if program.groups.iter().flat_map(Group::flags).any(|flag| flag.state != State::Works) {
        text.push_str("\nThe manual (server/docs/flags.md) gives the reason for each of them.\n");
    }
    text
}

/// The non-hidden flags of `group` that have the given support `state`.
pub(super) fn visible(group: &Group, state: State) -> impl Iterator<Item = &'static Flag> {
    group.flags().filter(move |flag| flag.state == state && !flag.is_hidden)
}

/// Appends `words`, wrapped at [`WIDTH`] columns.
fn wrap(text: &mut String, indent: &str, words: &str) {
    let mut column = 0;
    for word in words.split(' ') {
        let length = word.chars().count();
        if column > 0 && column + 1 + length > WIDTH {
            text.push('\n');
            column = 0;
        }
        text.push_str(if column == 0 { indent } else { " " });
        text.push_str(word);
        column += length + if column == 0 { indent.len() } else { 1 };
    }
    text.push('\n');
}

/// The manual page about flags.
#[cfg(test)]
pub(super) fn manual(programs: &[&Program]) -> String {
    let mut page = INTRODUCTION.to_owned();
    for program in programs {
        for group in program.groups {
            let _ = writeln!(page, "\n## `{}`: flags of {}", program.name, group.title);
            for (state, title, columns) in [
                (State::Works, "", "| flag | default | meaning |\n|---|---|---|\n"),
                (State::Ignored, IGNORED, "| flag | why |\n|---|---|\n"),
                (State::Refused, REFUSED, "| flag | why |\n|---|---|\n"),
            ] {
                let _ = write!(page, "{title}\n{columns}");
                for flag in visible(group, state) {
                    row(&mut page, flag);
                }
            }
        }
    }
    page
}

#[cfg(test)]
fn row(page: &mut String, flag: &Flag) {
    let cell = |text: &str| text.replace('|', "\\|");
    let aliases = flag.aliases.iter().map(|alias| format!(", `--{alias}`"));
    let variables = flag.variables.iter().map(|variable| format!(", `{variable}`"));
    let name: String =
        std::iter::once(format!("`--{}`", flag.name)).chain(aliases).chain(variables).collect();
    let default = flag.default.filter(|default| !default.is_empty());
    let default = default.map(|default| format!("`{}`", cell(default)));
    let text = cell(&flag.sentence());
    let _ = match (flag.state, default) {
        (State::Works, default) => {
            writeln!(page, "| {name} | {} | {text} |", default.unwrap_or_default())
        }
        (_, Some(default)) => writeln!(page, "| {name} ({default}) | {text} |"),
        (_, None) => writeln!(page, "| {name} | {text} |"),
    };
}

#[cfg(test)]
const IGNORED: &str = "
### Accepted without effect

Each of these flags causes one warning at startup, unless it has the value in brackets, which matches the actual
behaviour.
";

#[cfg(test)]
const REFUSED: &str = "
### Refused

The program does not start with these flags, because running without the requested behaviour would be unsafe. The value
in brackets is accepted.
";

#[cfg(test)]
const INTRODUCTION: &str = "\
# Flags

`ekiden master` accepts the flags of the Mesos master and of Marathon, and `ekiden agent` those of the Mesos agent. Each
of these flags works, is accepted with a warning, or keeps the program from starting; the tables below say which. If the
program is started through a link named `mesos-master`, `mesos-slave` or `mesos-agent`, it runs the matching subcommand,
so existing service files keep working. These three lines give a master the same setting, as a flag, a variable and a file:

```sh
ekiden master --cluster=shop
MESOS_CLUSTER=shop ekiden master
echo shop > /etc/mesos-master/cluster
```

## Where values come from

The first of these sources that has a value wins:

1. **The command line**: `--name=value` or `--name value`. A switch can be given without a value, and `--no-name` turns
   it off (for Marathon's flags also `--disable_name`). If the Mesos master and Marathon have a flag of the same name,
   the plain name sets the Mesos master's, and `--marathon_name` sets Marathon's.
2. **The environment**: `MESOS_NAME` and `MARATHON_NAME`, and the other variables that the tables list.
3. **The same variables** in `/etc/default/ekiden-master` and `/etc/default/ekiden-agent`.
4. **The files of the classic packages**: one file per flag in `/etc/mesos-master`, `/etc/mesos-slave`,
   `/etc/mesos-agent` (which yields to that) and `/etc/marathon/conf`, named like the flag.
   An empty file `?name` turns a switch on, `?no-name` turns it off.
   `/etc/mesos-slave/attributes` and `/etc/mesos-slave/resources` can be directories with one file per item.
5. **The variables of those packages** in `/etc/default/mesos`, `mesos-master`, `mesos-slave`, `mesos-agent` and
   `marathon`, with their start script's `ZK`, `MASTER`, `IP`, `PORT`, `CLUSTER`, `LOGS` and `ISOLATION`. Lines may use
   `export`, quotes, earlier variables and `$(cat FILE)`. Nothing is run; a line without effect causes a warning.
6. **`/etc/mesos/zk`**: `--zk` of a master, `--master` of an agent, `ekiden marathon` and `ekiden dns`, and
   `--marathon` of `ekiden lb`.
7. The default.

Files can contain blank lines and comments: a `#` at the start of a line or after whitespace.
`/etc/zookeeper/conf/zoo.cfg` and its `myid` are [read too](zookeeper.md#settings). With `--config_root=DIR`, all these
files are read from below `DIR` instead of `/`; the nodes of `ekiden local` read them from below their data directory.
Values must be UTF-8, or UTF-16 with a byte-order mark; comments may be in any encoding.

A value `file:///PATH` is read from that file; flags that take JSON also accept the plain path.

| value | form |
|---|---|
| duration | a number and `ns`, `us`, `ms`, `secs`, `mins`, `hrs`, `days` or `weeks`; for Marathon's flags a number of milliseconds |
| size | a number and `B`, `KB`, `MB`, `GB` or `TB` |
| switch | `true`, `false`, `1` or `0` |

All problems are reported at once, before any port is opened, and the program exits with status 2. A certificate or
secret that cannot be used is found next, and gives status 1. The log starts with
the effective values and their sources; secrets are masked. `GET /flags` shows the values while the program runs.

## The masters

`--zk`, `--quorum`, and the `server.N` lines of `zoo.cfg` with `myid` name the masters: see
[Three masters](masters.md). They store the state themselves, even with [your own ZooKeeper](from-mesos.md#your-own-zookeeper).
That section also describes `ekiden marathon`, which takes Marathon's flags, `--work_dir`, `--allowed_hosts`, `--open_to` and `--config_root`.
";
