//! `ekiden user`. Passwords are read from the terminal or standard input, because other users can see a command's
//! arguments.

use std::io::{IsTerminal as _, stdin};
use std::time::Duration;

use anyhow::{Result, ensure};
use console_data::escape;
use host::clock::Clock;
use http::Method;
use web::auth::Redacted;
use web::auth::users::{NewPassword, NewRole, NewToken, NewUser, PATH, TokenRequest, User, Users};

use wire::accounts::{CODE_MINUTES, CODES_PATH, TOKEN_DAYS};
use wire::consumers::{Consumer, Kind};

use crate::Client;
use crate::flags::UserCommand;
use crate::output::note;
use crate::switches::consumers;

/// Runs a command, and returns what to print.
pub(crate) async fn run(client: &Client, command: UserCommand) -> Result<String> {
    match command {
        UserCommand::List(format) => {
            format.show(client.get::<Users>(PATH).await?.users.as_slice(), table)
        }
        UserCommand::Show { name, format } => {
            let user: User = client.get(&format!("{PATH}/{}", escape(&name))).await?;
            format.show(&user, |it| table(std::slice::from_ref(it)))
        }
        UserCommand::Role { name, role, groups } => {
            let path = format!("{PATH}/{}/role", escape(&name));
            client.send(Method::PUT, &path, &NewRole { role, groups }).await?;
            Ok(format!("changed the role of {name}\n"))
        }
        UserCommand::Add { name, role, groups } => {
            let is_first = client.get::<Users>(PATH).await?.users.is_empty();
            // The list only serves a warning, so its failure does not keep the cluster open.
            let consumers = if is_first {
                consumers::list(client).await.unwrap_or_default()
            } else {
                Vec::new()
            };
            let user = NewUser { password: new_password(&name)?, name: name.clone(), role, groups };
            client.send(Method::POST, PATH, &user).await?;
            Ok(if is_first {
                format!(
                    "added {name}; the cluster now requires credentials, so set EKIDEN_USER={name} for further commands\n{}",
                    locked_out(&consumers)
                )
            } else {
                format!("added {name}\n")
            })
        }
        UserCommand::Remove { name, open_cluster } => {
            let path = format!("{PATH}/{}?open_cluster={open_cluster}", escape(&name));
            client.call(Method::DELETE, &path, Vec::new()).await?;
            Ok(format!("removed {name}\n"))
        }
        UserCommand::Code => {
            let answer: serde_json::Value =
                serde_json::from_slice(&client.call(Method::POST, CODES_PATH, Vec::new()).await?)?;
            note(&format!(
                "Enter this code in the browser that asks for it. It works once, within {CODE_MINUTES} minutes."
            ));
            Ok(format!("{}\n", answer["code"].as_str().unwrap_or_default()))
        }
        UserCommand::Password { name } => {
            let caller: serde_json::Value = client.get("/ekiden/v1/whoami").await?;
            let is_own = caller["kind"] == "user" && caller["name"] == name;
            let old_password = is_own.then(|| read_password("Old password: ")).transpose()?;
            let body = NewPassword { password: new_password(&name)?, old_password };
            client.send(Method::PUT, &format!("{PATH}/{}/password", escape(&name)), &body).await?;
            Ok(format!(
                "changed the password of {name} and signed them out, also on the command line; other tokens stay valid\n"
            ))
        }
        UserCommand::Token { name, label, valid_for, revoke } => {
            let path = format!("{PATH}/{}/tokens/{}", escape(&name), escape(&label));
            if revoke {
                client.call(Method::DELETE, &path, Vec::new()).await?;
                return Ok(format!("revoked the token {label} of {name}\n"));
            }
            let wish =
                TokenRequest { valid_for_seconds: valid_for.map(|it| it.as_secs()), login: false };
            let body = client.call(Method::POST, &path, serde_json::to_vec(&wish)?).await?;
            let new: NewToken = serde_json::from_slice(&body)?;
            if let Some(at) = new.expires_ms {
                let left =
                    Duration::from_millis((at - Clock.wall().as_millis()).max(0).unsigned_abs());
                // The clocks of this machine and the master may differ a little.
                let wished =
                    valid_for.unwrap_or(Duration::from_hours(24 * TOKEN_DAYS.unsigned_abs()));
                let is_cut = left + Duration::from_secs(300) < wished;
                let why =
                    if is_cut { ", because the token that you are using expires then" } else { "" };
                note(&format!("the token expires at {}{why}", minute(at.unsigned_abs())));
            }
            Ok(new.token.0 + "\n")
        }
    }
}

/// Names the balancers and name servers, which the first account locks out.
fn locked_out(consumers: &[Consumer]) -> String {
    let listed = consumers.iter().filter(|it| it.kind != Kind::Webhook);
    let names: String = listed.map(|it| format!("  {} {}\n", it.kind, it.name)).collect();
    if names.is_empty() {
        return names;
    }
    format!(
        "warning: unless `ekiden local` has started them, these get no updates until they have a token in --credentials_file:\n{names}\
         make one with `ekiden user add lb --role balancer` and `ekiden user token lb`\n"
    )
}

pub(crate) fn read_password(prompt: &str) -> Result<Redacted> {
    if !stdin().is_terminal() {
        return Ok(Redacted(stdin().lines().next().transpose()?.unwrap_or_default()));
    }
    Ok(Redacted(rpassword::prompt_password(prompt)?))
}

fn new_password(name: &str) -> Result<Redacted> {
    let password = read_password(&format!("New password for {name}: "))?;
    if stdin().is_terminal() {
        ensure!(password.is(&read_password("Repeat it: ")?), "the passwords differ");
    }
    Ok(password)
}

/// "2026-11-22T14:02Z".
fn minute(ms: u64) -> String {
    format!("{}Z", &wording::format::iso(ms)[..16])
}

fn tokens(user: &User, now_ms: u64) -> String {
    let described = |label: &String| match user.expires_ms.get(label) {
        None => label.clone(),
        Some(&at) if at <= now_ms => format!("{label} (expired)"),
        Some(&at) => format!("{label} (until {})", minute(at)),
    };
    Vec::from_iter(user.tokens.iter().map(described)).join(",")
}

fn table(users: &[User]) -> String {
    let now_ms = Clock.wall().as_millis().unsigned_abs();
    let rows =
        users.iter().map(|user| [user.name.clone(), user.role.to_string(), tokens(user, now_ms)]);
    let rows: Vec<_> =
        std::iter::once(["NAME", "ROLE", "TOKENS"].map(str::to_owned)).chain(rows).collect();
    let [names, roles] =
        [0, 1].map(|at: usize| rows.iter().map(|row| row[at].len()).max().unwrap_or(0));
    let line = |[name, role, tokens]: &[String; 3]| {
        format!("{name:names$}  {role:roles$}  {tokens}").trim_end().to_owned() + "\n"
    };
    rows.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_listed_with_its_expiry() {
        let user = serde_json::json!({"name": "bob", "role": "viewer", "tokens": ["a", "b", "c"],
            "expires_ms": {"b": 60_000, "c": 120_000}});
        let listed = tokens(&serde_json::from_value(user).unwrap(), 60_000);
        assert_eq!(listed, "a,b (expired),c (until 1970-01-01T00:02Z)");
    }
}
