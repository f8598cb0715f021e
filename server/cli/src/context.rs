//! `ekiden context`: lists, chooses and removes the clusters that `ekiden login` has remembered.

use anyhow::Result;
use serde_json::json;
use web::auth::Login;

use crate::cluster::Cluster;
use crate::cluster::contexts::{Contexts, discard_authority};
use crate::flags::{ClientTls, ContextCommand};
use crate::login::revoke;
use crate::output::{BOLD, PLAIN, note, print};
use crate::table::styled;

pub(crate) async fn run(command: ContextCommand) -> Result<()> {
    match command {
        ContextCommand::List(format) => {
            let Contexts { current, contexts } = Contexts::load()?;
            let all =
                || contexts.iter().map(|(name, it)| (name, it, current.as_ref() == Some(name)));
            let json = all().map(|(name, it, is_current)| json!({"name": name, "current": is_current, "url": it.place.url(), "user": it.user}));
            let rows = all().map(|(name, it, is_current)| {
                let (style, mark) = if is_current { (BOLD, "*") } else { (PLAIN, "") };
                [name.clone(), mark.to_owned(), it.place.url(), it.user.clone().unwrap_or_default()]
                    .map(|it| (style, it))
            });
            print(&format.show(&json.collect::<Vec<_>>(), |_| {
                styled(["NAME", "CURRENT", "URL", "USER"], rows)
            })?)?;
        }
        ContextCommand::Use { name } => {
            let url = Contexts::change(|all| {
                all.current = Some(name.clone());
                Ok(all.get(&name)?.place.url())
            })?;
            note(&format!("The current context is {name}, at {url}."));
        }
        ContextCommand::Unset => {
            Contexts::change(|all| Ok(all.current.take()))?;
            note("Commands now go to the cluster on this machine.");
        }
        ContextCommand::Remove { name } => {
            let old = Contexts::change(|all| {
                let old = all.get(&name)?.clone();
                all.contexts.remove(&name);
                all.current.take_if(|it| *it == name);
                Ok(old)
            })?;
            note(&format!("Removed the context {name}."));
            ClientTls::default().install(&old.place)?;
            let login = old.token.as_ref().and_then(|it| Login::token(&it.0)).unwrap_or_default();
            revoke(&Cluster { place: old.place.clone(), login, context: None }, &old).await;
            discard_authority(&old.place);
        }
    }
    Ok(())
}
