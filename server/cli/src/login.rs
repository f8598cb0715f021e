//! `ekiden login`: settles whom to trust, trades a password for a token, and stores both as a context.
//!
//! Invariant: no credentials are sent before the authority is settled, and no password is stored.

use anyhow::{Context as _, Result, bail, ensure};
use console_data::escape;
use host::clock::Clock;
use host::settings_file;
use host::text::inert;
use http::{Method, StatusCode, Uri};
use net::tls::{self, Endpoint, Role, Settings, first_contact};
use serde_json::Value;
use uuid::Uuid;
use web::auth::users::{NewToken, PATH, TokenRequest};
use web::auth::{Login, Redacted};

use crate::client::Failure;
use crate::cluster::contexts::{self, Context, Contexts};
use crate::cluster::{Cluster, Place, variable};
use crate::flags::{ClientTls, LoginFlags};
use crate::output::{ask, confirm, note, warn};
use crate::users::read_password;

pub(crate) async fn run(flags: LoginFlags) -> Result<()> {
    let mut place = Place::of_url(&flags.url)?;
    let known =
        Contexts::load()?.contexts.into_iter().find(|(_, it)| it.place.url() == place.url());
    let name = flags.name.clone().or(known.map(|it| it.0));
    let name = name.unwrap_or_else(|| place.marathon[0].trim_end_matches(":8080").to_owned());
    place.ssl_dir = flags.tls.ssl_dir.as_ref().map(std::path::absolute).transpose()?;
    if let Some(pem) = Box::pin(authority(&flags, &place)).await? {
        place.authority =
            Some(contexts::write(&format!("authority-{}.pem", Uuid::new_v4()), &pem)?);
    }
    let mut cluster = Cluster { place, login: Login::None, context: None };
    let context = Box::pin(sign_in(&flags, &mut cluster)).await;
    let context = context.inspect_err(|_| contexts::discard_authority(&cluster.place))?;
    let who = context
        .user
        .as_ref()
        .map_or("without an account".to_owned(), |it| format!("as {}", inert(it)));
    let old = Contexts::change(|all| {
        all.current = Some(name.clone());
        Ok(all.contexts.insert(name.clone(), context.clone()))
    })?;
    note(&format!("Logged in to {} {who}. The current context is {name}.", cluster.place.url()));
    if let Some(old) = old {
        let is_kept =
            old.token.as_ref().zip(context.token.as_ref()).is_some_and(|(old, new)| old.is(new));
        if old.place.marathon == cluster.place.marathon && !is_kept {
            revoke(&cluster, &old).await;
        }
        contexts::discard_authority(&old.place);
    }
    for name in ["EKIDEN_URL", "MESOS_MASTER", "EKIDEN_TOKEN"] {
        if variable(name).is_some() {
            warn(&format!("{name} is set, and takes precedence over the context"));
        }
    }
    Ok(())
}

/// The certificates to store, in PEM; `None` if none are needed.
async fn authority(flags: &LoginFlags, place: &Place) -> Result<Option<String>> {
    let has_files = flags.tls.ssl_ca_file.is_some() || flags.tls.ssl_dir.is_some();
    if !place.is_https {
        ensure!(
            !has_files && flags.fingerprint.is_none(),
            "an authority is given, but the URL has no TLS; begin it with https://"
        );
        return Ok(None);
    }
    if has_files {
        return flags
            .tls
            .ssl_ca_file
            .as_deref()
            .map(settings_file::text)
            .transpose()
            .map_err(anyhow::Error::msg);
    }
    let address = &place.marathon[0];
    if flags.fingerprint.is_none()
        && let Ok(system) =
            Endpoint::new(Settings::new(Role::Client).or_system_authorities(), Clock.wall())
        && tls::connect_with(Some(system), address, Role::Master).await.is_ok()
    {
        return Ok(None);
    }
    let presented = first_contact::authority(address).await?;
    let found = format!("the authority of {address} has the fingerprint {}", presented.fingerprint);
    match &flags.fingerprint {
        Some(wanted) => ensure!(
            *wanted == presented.fingerprint,
            "{found}, not {wanted}; nothing was sent, so check the address"
        ),
        None => confirm(
            &format!("This cluster is new here: {found}\nIs that what `ekiden init` has printed?"),
            &format!("{found}; if that is right, give it with --fingerprint, or use --ssl_ca_file"),
        )?,
    }
    Ok(Some(presented.pem))
}

async fn sign_in(flags: &LoginFlags, cluster: &mut Cluster) -> Result<Context> {
    ClientTls::default().install(&cluster.place)?;
    let mut token = credentials(flags, cluster).await?;
    let marathon = cluster.marathon();
    let caller: Value = match marathon.get("/ekiden/v1/whoami").await {
        Err(error) if Failure::has_status(&error, StatusCode::UNAUTHORIZED) => {
            bail!(
                "{} does not accept these credentials; check them, and try again",
                cluster.place.url()
            )
        }
        caller => caller?,
    };
    let user = caller["name"].as_str().map(str::to_owned);
    let info: Value = marathon
        .get("/v2/info")
        .await
        .context("the URL must be Marathon's, which is usually on port 8080")?;
    let master = info["marathon_config"]["mesos_leader_ui_url"].as_str();
    if let Some(port) = master.and_then(|it| it.parse::<Uri>().ok()?.port_u16()) {
        cluster.place.set_master_port(port);
    }
    let account = format!("{PATH}/{}", escape(user.as_deref().unwrap_or_default()));
    // A Marathon that runs alone has accounts of its own, whose credentials are not for the Mesos master.
    if marathon.get::<Value>(&account).await.is_ok() {
        cluster.place.masters.clone_from(&cluster.place.marathon);
    }
    cluster.learn(&crate::apps::overview(&marathon).await?.masters);
    let mut label = None;
    if token.is_none() && !matches!(cluster.login, Login::None) {
        ensure!(
            caller["kind"] == "user",
            "only an account can have a token, and this is none; add one with `ekiden user add`, or set EKIDEN_URL and EKIDEN_USER"
        );
        let label = label.insert(format!("login-{:08x}", Uuid::new_v4().as_fields().0));
        let wish = TokenRequest { valid_for_seconds: None, login: !marathon.is_cluster_older() };
        let created = cluster
            .masters()
            .call(Method::POST, &format!("{account}/tokens/{label}"), serde_json::to_vec(&wish)?)
            .await;
        let created =
            created.context("cannot create a token; --with_token takes one that you have")?;
        token = Some(serde_json::from_slice::<NewToken>(&created)?.token);
    }
    Ok(Context { place: cluster.place.clone(), user, token, label })
}

/// Gives the cluster its login. Returns the token, if that is what the user has.
async fn credentials(flags: &LoginFlags, cluster: &mut Cluster) -> Result<Option<Redacted>> {
    if flags.with_token {
        let token = read_password("Token: ")?.0.trim_start_matches('\u{feff}').trim().to_owned();
        cluster.login = Login::token(&token).context("expected a token on standard input")?;
        return Ok(Some(Redacted(token)));
    }
    let is_open = match cluster.marathon().get::<Value>("/ekiden/v1/whoami").await {
        Err(error) if Failure::has_status(&error, StatusCode::UNAUTHORIZED) => false,
        answer => answer.map(|_| true)?,
    };
    let name = match flags.user.clone().or_else(|| variable("EKIDEN_USER")) {
        Some(name) => name,
        None if is_open => return Ok(None),
        None => ask("User:", "this cluster needs credentials; give --user or --with_token")?,
    };
    if !cluster.place.is_https {
        warn("without https://, others on the network can read the password and the token");
    }
    let password = match variable("EKIDEN_PASSWORD") {
        Some(password) => password,
        None => read_password(&format!("Password for {name}: "))?.0,
    };
    ensure!(
        !password.is_empty(),
        "the password is empty; type it, pipe it in, or set EKIDEN_PASSWORD"
    );
    cluster.login = Login::password(&name, &password);
    Ok(None)
}

/// Revokes the token that was created for a context, or says how to.
pub(crate) async fn revoke(cluster: &Cluster, old: &Context) {
    let (Some(user), Some(label)) = (&old.user, &old.label) else { return };
    let path = format!("{PATH}/{}/tokens/{}", escape(user), escape(label));
    if let Err(error) = cluster.masters().call(Method::DELETE, &path, Vec::new()).await
        && !Failure::has_status(&error, StatusCode::NOT_FOUND)
    {
        warn(&format!(
            "the old token may still be valid; `ekiden user token {user} {label} --revoke` ends it"
        ));
    }
}
