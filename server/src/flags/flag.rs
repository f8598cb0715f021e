//! Types that describe a row of the flag table, and a program (subcommand) that accepts such flags.

/// What happens when a flag is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum State {
    /// The flag is supported and works as its help text describes.
    Works,
    /// Accepted with a warning, because it has no effect here.
    Ignored,
    /// Setting the flag prevents the program from starting. The flag is unsupported, and it would be unsafe to run
    /// without the behaviour that it requests.
    Refused,
}

/// A row of the flag table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Flag {
    pub(crate) name: &'static str,
    pub(crate) state: State,
    /// What the flag does or, if it is not supported, why not; one string per line.
    pub(crate) text: &'static [&'static str],
    /// The value used when none is given. For an unsupported flag, this is the value that describes what Ekiden
    /// actually does. Setting the flag to this value causes no warning.
    pub(crate) default: Option<&'static str>,
    /// Whether `--name` alone means `true`.
    pub(crate) is_switch: bool,
    /// Former names of the flag.
    pub(crate) aliases: &'static [&'static str],
    /// Environment variables that set the flag, besides the one derived from its name.
    pub(crate) variables: &'static [&'static str],
    /// Whether its value must not appear in logs.
    pub(crate) is_secret: bool,
    /// Whether setting the flag turns a protection on. An empty value then stops the start, because it is more likely a
    /// mistake than a wish to run without.
    pub(crate) is_guard: bool,
    /// Whether the flag is only for this project's own tests and tools.
    pub(crate) is_hidden: bool,
    /// Whether `#` can be part of the value, rather than start a comment, when the value is read from a file.
    pub(crate) is_free_text: bool,
}

impl Flag {
    const fn new(name: &'static str, state: State, text: &'static [&'static str]) -> Self {
        Self {
            name,
            state,
            text,
            default: None,
            is_switch: false,
            aliases: &[],
            variables: &[],
            is_secret: false,
            is_guard: false,
            is_hidden: false,
            is_free_text: false,
        }
    }

    /// Declares a supported flag. Only the `flags!` macro calls this; the macro also generates the field that holds the
    /// flag's value.
    pub(super) const fn working(
        name: &'static str,
        text: &'static [&'static str],
        is_switch: bool,
    ) -> Self {
        Self { is_switch, ..Self::new(name, State::Works, text) }
    }

    /// Declares a flag that is accepted but has no effect; `why` gives the reason.
    pub(super) const fn ignored(name: &'static str, why: &'static [&'static str]) -> Self {
        Self::new(name, State::Ignored, why)
    }

    /// Declares a flag that prevents startup when it is set; `why` gives the reason.
    pub(super) const fn refused(name: &'static str, why: &'static [&'static str]) -> Self {
        Self::new(name, State::Refused, why)
    }

    pub(super) const fn default(self, default: &'static str) -> Self {
        Self { default: Some(default), ..self }
    }

    /// Makes the flag a switch, which is either on or off.
    pub(super) const fn switch(self, default: &'static str) -> Self {
        Self { is_switch: true, ..self.default(default) }
    }

    pub(super) const fn aliases(self, aliases: &'static [&'static str]) -> Self {
        Self { aliases, ..self }
    }

    pub(super) const fn variables(self, variables: &'static [&'static str]) -> Self {
        Self { variables, ..self }
    }

    pub(super) const fn secret(self) -> Self {
        Self { is_secret: true, ..self }
    }

    pub(super) const fn guard(self) -> Self {
        Self { is_guard: true, ..self }
    }

    pub(super) const fn hidden(self) -> Self {
        Self { is_hidden: true, ..self }
    }

    pub(super) const fn free_text(self) -> Self {
        Self { is_free_text: true, ..self }
    }

    pub(super) fn has_name(&self, name: &str) -> bool {
        self.name == name || self.aliases.contains(&name)
    }

    /// The flag's help text, joined into one line.
    pub(super) fn sentence(&self) -> String {
        self.text.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ")
    }
}

/// The flags of one original program (such as the Mesos master or Marathon), and where they can be set.
#[derive(Debug)]
pub(crate) struct Group {
    /// Name of the original program.
    pub(crate) title: &'static str,
    /// Prefix of its environment variables.
    pub(crate) variables: &'static str,
    /// Directory in which the Mesosphere packages keep one file per flag.
    pub(crate) folder: &'static str,
    /// Prefixes that turn a switch off.
    pub(crate) negations: &'static [&'static str],
    /// A prefix that may be put before a flag name on the command line. If another group has a flag of the same name,
    /// the prefix selects this group's flag.
    pub(crate) qualifier: &'static str,
    pub(crate) flags: &'static [&'static [Flag]],
}

impl Group {
    pub(crate) fn flags(&self) -> impl Iterator<Item = &'static Flag> + use<> {
        self.flags.iter().flat_map(|flags| flags.iter())
    }

    /// Looks up a flag by name. Also returns whether `name` is the negated form, such as `no-quiet`.
    pub(super) fn find(&self, name: &str) -> Option<(&'static Flag, bool)> {
        if let Some(flag) = self.flags().find(|flag| flag.has_name(name)) {
            return Some((flag, false));
        }
        let rest = self.negations.iter().find_map(|negation| name.strip_prefix(negation))?;
        Some((self.flags().find(|flag| flag.is_switch && flag.has_name(rest))?, true))
    }
}

/// A subcommand that accepts flags of the original programs.
#[derive(Debug)]
pub(crate) struct Program {
    /// The subcommand's name, as typed on the command line.
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) groups: &'static [Group],
    /// Name of the flag that takes its value from `/etc/mesos/zk`. That flag belongs to the first entry of `groups`.
    pub(crate) zk_file_sets: &'static str,
}

impl Program {
    /// Looks up a command-line flag name. Returns the index of the flag's group, the flag, and whether the name is
    /// negated.
    pub(super) fn find(&self, name: &str) -> Option<(usize, &'static Flag, bool)> {
        let lookup = |name: &str, group: &Group| group.find(name);
        let mut plain = self.groups.iter().enumerate();
        if let Some((index, (flag, is_negated))) =
            plain.find_map(|(index, group)| Some((index, lookup(name, group)?)))
        {
            return Some((index, flag, is_negated));
        }
        let mut qualified = self.groups.iter().enumerate();
        qualified.find_map(|(index, group)| {
            let rest = name.strip_prefix(group.qualifier)?;
            lookup(rest, group).map(|(flag, is_negated)| (index, flag, is_negated))
        })
    }

    /// The known name that is most similar to `name`, if any is similar enough.
    pub(super) fn nearest(&self, name: &str) -> Option<&'static str> {
        let known = self.groups.iter().flat_map(Group::flags).filter(|flag| !flag.is_hidden);
        let (distance, nearest) = known
            .flat_map(|flag| std::iter::once(&flag.name).chain(flag.aliases))
            .map(|known| (strsim::osa_distance(name, known), *known))
            .min()?;
        (distance <= (name.len() / 3).clamp(1, 4)).then_some(nearest)
    }
}
