//! Completes the names of contexts for a shell, and the ids of apps from the cluster that the words so far would ask.

use std::time::Duration;

use anyhow::Result;
use clap::{Command, FromArgMatches as _, Subcommand as _};
use model::PathId;

use super::{Api, reads};
use crate::cluster::contexts::Contexts;
use crate::cluster::credentials;
use crate::flags::{DailyCommand, Format, MarathonTarget};
use crate::output::print;

/// The shell hangs meanwhile.
const PATIENCE: Duration = Duration::from_secs(5);
const MARK: &str = "/the-word-to-complete";

pub(crate) async fn run(words: Vec<String>) -> Result<()> {
    if let [.., "--context"] | [_, "context", "use" | "remove"] =
        Vec::from_iter(words.iter().map(String::as_str))[..]
    {
        // The shell expands these words.
        let is_plain =
            |name: &String| name.chars().all(|it| it.is_alphanumeric() || "-_.:".contains(it));
        return print(
            &Contexts::load()?
                .contexts
                .into_keys()
                .filter(is_plain)
                .map(|it| it + "\n")
                .collect::<String>(),
        );
    }
    let Some(target) = target(words).filter(|_| !credentials::would_ask()) else { return Ok(()) };
    let list = async {
        reads::list(&Api::connect(target).await?, &PathId::root(), true, Format { json: false })
            .await
    };
    tokio::time::timeout(PATIENCE, Box::pin(list)).await?
}

/// `None` unless the next word is an id.
fn target(mut words: Vec<String>) -> Option<MarathonTarget> {
    words.push(MARK.to_owned());
    let program = DailyCommand::augment_subcommands(Command::new("ekiden")).ignore_errors(true);
    let program = crate::flags::with_both_spellings(program);
    let all = program.try_get_matches_from(words).ok()?;
    let last = std::iter::successors(Some(&all), |it| Some(it.subcommand()?.1)).last()?;
    last.try_get_one::<PathId>("id").ok()?.filter(|it| it.as_str() == MARK)?;
    MarathonTarget::from_arg_matches(last).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_offered_only_where_one_belongs() {
        let after = |line| target(format!("ekiden {line}").split(' ').map(str::to_owned).collect());
        for line in ["logs", "logs -f --tail 3", "exec -it", "app scale", "top"] {
            assert!(after(line).is_some(), "{line}");
        }
        for line in
            ["app", "deploy", "logs --grep", "app scale /web", "exec /web --", "member remove"]
        {
            assert!(after(line).is_none(), "{line}");
        }
        assert_eq!(after("app --context far get").unwrap().target.context.unwrap(), "far");
    }
}
