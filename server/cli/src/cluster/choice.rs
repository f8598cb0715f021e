//! Chooses between what a flag or a variable names, the current context, and the cluster on this machine.

use anyhow::Result;
use web::auth::Redacted;

use super::{Contexts, Machine, Place};

/// What flags and variables name.
pub(super) enum Named {
    Place(Place),
    Context(String),
    Nothing,
}

/// What wins if there are both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Prefer {
    Context,
    /// For commands that manage machines: a login must not turn a master's nightly backup to another cluster.
    Settings,
}

pub(super) struct Choice {
    pub(super) place: Place,
    pub(super) context: Option<String>,
    /// The token that was stored for this place.
    pub(super) token: Option<Redacted>,
}

/// Reads a source only if it matters, so that a damaged file stops no command that can do without it.
pub(super) fn choose(
    named: Named,
    prefer: Prefer,
    contexts: impl FnOnce() -> Result<Contexts>,
    machine: impl FnOnce() -> Result<Machine>,
) -> Result<Choice> {
    let local = |it: Machine| Choice { place: it.place, context: None, token: it.operator_token };
    let current = |all: Contexts| all.current.as_ref().map(|name| stored(&all, name)).transpose();
    match (named, prefer) {
        (Named::Place(place), _) => Ok(Choice { place, context: None, token: None }),
        (Named::Context(name), _) => stored(&contexts()?, &name),
        (Named::Nothing, Prefer::Context) => {
            current(contexts()?)?.map_or_else(|| machine().map(local), Ok)
        }
        (Named::Nothing, Prefer::Settings) => {
            let machine = machine()?;
            let context = if machine.is_configured {
                contexts().and_then(current).ok().flatten().filter(|it| stands_in(it, &machine))
            } else {
                current(contexts()?)?
            };
            Ok(context.unwrap_or_else(|| local(machine)))
        }
    }
}

/// Whether a context is for this machine's own cluster, and has the only credentials for it.
fn stands_in(context: &Choice, machine: &Machine) -> bool {
    machine.operator_token.is_none()
        && !machine.has_credentials_file
        && context.place.masters.iter().all(|it| machine.place.masters.contains(it))
}

fn stored(all: &Contexts, name: &str) -> Result<Choice> {
    let context = all.get(name)?.clone();
    Ok(Choice { place: context.place, context: Some(name.to_owned()), token: context.token })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::contexts::Context;

    fn place(host: &str) -> Place {
        Place::of_url(&format!("http://{host}")).unwrap()
    }

    #[test]
    fn each_token_goes_only_to_its_own_cluster() {
        let token = |it: &str| Some(Redacted(it.to_owned())).filter(|it| !it.0.is_empty());
        for (named, prefer, settings, own, expected) in [
            (Named::Place(place("flag")), Prefer::Context, "here", "root", "flag:5050 "),
            (Named::Context("c".to_owned()), Prefer::Settings, "here", "root", "far:5050 ann"),
            (Named::Nothing, Prefer::Context, "here", "root", "far:5050 ann"),
            (Named::Nothing, Prefer::Settings, "here", "root", "here:5050 root"),
            (Named::Nothing, Prefer::Settings, "here", "", "here:5050 "),
            (Named::Nothing, Prefer::Settings, "far", "", "far:5050 ann"),
            (Named::Nothing, Prefer::Settings, "far", "root", "far:5050 root"),
            (Named::Nothing, Prefer::Settings, "localhost", "", "far:5050 ann"),
        ] {
            let context =
                Context { place: place("far"), token: token("ann"), ..Context::default() };
            let all = Contexts {
                current: Some("c".to_owned()),
                contexts: [("c".to_owned(), context)].into(),
            };
            let machine = Machine {
                place: place(settings),
                is_configured: settings != "localhost",
                operator_token: token(own),
                has_credentials_file: false,
            };
            let it = choose(named, prefer, || Ok(all), || Ok(machine)).unwrap();
            let token = it.token.map(|it| it.0).unwrap_or_default();
            assert_eq!(format!("{} {token}", it.place.masters[0]), expected);
        }
    }
}
