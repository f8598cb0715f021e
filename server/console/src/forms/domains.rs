//! Handles the forms of the Domains page. Each is checked as a whole, and then becomes requests to the public API.
//!
//! Invariant: no answer has a private key or a password that was submitted, so a refused form is never sent back.

use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::{Json, Router};
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use domain_pages::Form;
use domain_pages::i18n::{self, DomainWords};
use kit::boot::{Boot, Lang};
use marathon_core::run_spec::hashed_login;
use net::certificate::authority::{self, Invalid};
use net::certificate::{names, pem};
use serde_json::json;
use wire::certificates;
use wire::domains::{
    Addition, Authority, Https, Name, PAGE, PATH, RouteSettings, SETTINGS_PATH, Settings, covers,
};

use super::{Fields, exchange, is_scripted, reject};
use crate::Site;

/// Why a form has changed nothing.
type Failure = (StatusCode, Rejected);
/// A method, a path and a body.
type Call = (&'static str, String, Option<String>);

/// Handles a form whose origin has already been checked.
pub(super) async fn post(
    marathon: Router,
    site: Site,
    boot: Boot,
    head: Parts,
    form: Form,
    fields: Fields,
) -> Response {
    let now_ms = (site.config.wall_ms)().cast_signed();
    let sender = Sender { marathon, head: &head, lang: boot.lang, fields: &fields, now_ms };
    let next = match Name::parse(fields.get("name")) {
        Ok(name) if form != Form::Remove => format!("{PAGE}?domain={}", escape(name.as_str())),
        Ok(_) | Err(_) => PAGE.to_owned(),
    };
    match sender.run(form).await {
        Ok(()) if is_scripted(&head) => {
            let uploaded = (form == Form::Upload).then(|| pem::parse(fields.get("pem").as_bytes()));
            let notice = uploaded.and_then(Result::ok).map(|it| i18n::stored(boot.lang, &it.hosts));
            Json(Accepted { next: Some(next), notice, ..Accepted::default() }).into_response()
        }
        Ok(()) => Redirect::to(&next).into_response(),
        Err((status, why)) => {
            reject(site, Boot { refused_form: Some(PAGE.to_owned()), ..boot }, head, status, why)
                .await
        }
    }
}

/// An objection to one input.
fn fault(field: &str, message: impl Into<String>) -> Failure {
    (
        StatusCode::UNPROCESSABLE_ENTITY,
        Rejected { message: message.into(), field: Some(field.to_owned()) },
    )
}

/// Calls the API as the user who has submitted a form.
struct Sender<'a> {
    marathon: Router,
    head: &'a Parts,
    lang: Lang,
    fields: &'a Fields,
    now_ms: i64,
}

impl Sender<'_> {
    async fn run(&self, form: Form) -> Result<(), Failure> {
        let calls = match form {
            Form::Add | Form::Change => self.addition(form == Form::Change).await?,
            Form::Remove => vec![("DELETE", path_of(&self.name()?), None)],
            Form::Upload => vec![self.upload(self.name().ok().as_ref().map(Name::host))?],
            Form::Order => {
                let name = names::of_issued(self.name()?.host());
                vec![("DELETE", format!("{}/{}", certificates::PATH, escape(&name)), None)]
            }
            Form::Settings => {
                let authority = self.is_on("terms").then(|| self.authority());
                let public_addresses =
                    self.items("addresses").map(str::parse).collect::<Result<_, _>>();
                let public_addresses =
                    public_addresses.map_err(|_| fault("addresses", self.words().bad_addresses))?;
                if authority.is_none() && self.is_on("orders") {
                    return Err(fault("terms", self.words().needs_terms));
                }
                let authority = authority.filter(|_| self.is_on("orders"));
                vec![self.storing(&Settings { authority, public_addresses })?]
            }
        };
        for call in calls {
            self.send(call).await?;
        }
        Ok(())
    }

    /// The domain comes first, because only it can still be refused.
    async fn addition(&self, force: bool) -> Result<Vec<Call>, Failure> {
        let (name, words) = (self.name()?, self.words());
        let (app, given) = self
            .fields
            .get("target")
            .rsplit_once(' ')
            .ok_or_else(|| fault("target", words.needs_target))?;
        let typed = self.given("port").map(|it| {
            it.parse().ok().filter(|it| *it != 0).ok_or_else(|| fault("port", words.bad_port))
        });
        let port = typed.transpose()?.or(given.strip_prefix(':').and_then(|it| it.parse().ok()));
        let port_index = given.parse().ok().filter(|_| port.is_none());
        if port.is_none() && port_index.is_none() {
            return Err(fault("port", words.bad_port));
        }
        let https = Https::named(self.fields.get("https")).unwrap_or_default();
        let (redirect, proxied, settings) =
            (self.is_on("redirect"), self.is_on("proxied"), self.route_settings(&name)?);
        let addition =
            Addition { app: app.to_owned(), port, port_index, https, redirect, proxied, settings };
        let path = format!("{}?force={force}", path_of(&name));
        let mut calls = vec![("PUT", path, Some(json!(addition).to_string()))];
        if https == Https::Auto && self.is_on("orders") {
            let present = self.send(("GET", SETTINGS_PATH.to_owned(), None)).await?;
            let present: Settings = serde_json::from_str(&present).unwrap_or_default();
            // Another operator may have chosen one since the form was shown.
            if present.authority.is_none() {
                calls.push(
                    self.storing(&Settings { authority: Some(self.authority()), ..present })?,
                );
            }
        } else if https == Https::Own && self.given("pem").is_some() {
            calls.push(self.upload(Some(name.host()))?);
        } else if https == Https::Own && self.is_on("uploads") && !self.is_covered(&name).await? {
            return Err(fault("pem", words.not_covered));
        }
        Ok(calls)
    }

    fn route_settings(&self, name: &Name) -> Result<RouteSettings, Failure> {
        let words = self.words();
        let aliases = self.items("aliases").map(Name::parse).collect::<Result<_, _>>();
        let rate_limit = self.given("rate_limit").map(|it| it.parse()).transpose();
        let password = self.given("user").map(|user| match self.fields.get("password") {
            // The form has only the hash of the present one.
            "" => self.given("login").filter(|it| it.starts_with(&format!("{user}:"))),
            typed => hashed_login(name, &user, typed),
        });
        if password == Some(None) || (password.is_none() && !self.fields.get("password").is_empty())
        {
            return Err(fault("password", words.bad_password));
        }
        let settings = RouteSettings {
            aliases: aliases.map_err(|_| fault("aliases", words.bad_aliases))?,
            password: password.flatten(),
            allow: self.items("allow").map(str::to_owned).collect(),
            strip_prefix: self.is_on("strip_prefix"),
            rate_limit: rate_limit.map_err(|_| fault("rate_limit", words.bad_rate_limit))?,
            maintenance: self.given("maintenance"),
            h2c: self.is_on("h2c"),
        };
        settings.check(name).map_err(|why| fault(why.name(), words.invalid_setting(why)))?;
        Ok(settings)
    }

    fn items(&self, field: &str) -> impl Iterator<Item = &str> {
        self.fields.get(field).split([',', ' ', '，']).filter(|it| !it.is_empty())
    }

    async fn is_covered(&self, name: &Name) -> Result<bool, Failure> {
        let all = self.send(("GET", certificates::PATH.to_owned(), None)).await?;
        let all = serde_json::from_str(&all).map(|it: certificates::List| it.certificates);
        let issued = all.into_iter().flatten().filter(|it| it.expires_at.is_some());
        Ok(issued.flat_map(|it| it.hosts).any(|it| covers(&it, name.host())))
    }

    fn authority(&self) -> Authority {
        Authority {
            directory: self.given("directory").unwrap_or_default(),
            email: self.given("email"),
            root: self.given("root").map(|it| it.replace("\r\n", "\n") + "\n"),
            agrees_to_terms: self.is_on("terms"),
        }
    }

    fn storing(&self, settings: &Settings) -> Result<Call, Failure> {
        let words = self.words();
        authority::check(settings).map_err(|why| match why {
            Invalid::Directory => fault("directory", words.bad_directory),
            Invalid::Email => fault("email", words.bad_email),
            Invalid::Root => fault("root", words.bad_root),
            Invalid::Terms => fault("terms", words.needs_terms),
            Invalid::Addresses => fault("addresses", words.bad_addresses),
        })?;
        Ok(("PUT", SETTINGS_PATH.to_owned(), Some(json!(settings).to_string())))
    }

    /// A certificate that is meant for `host` has to cover it.
    fn upload(&self, host: Option<&str>) -> Result<Call, Failure> {
        let (text, words) = (self.fields.get("pem"), self.words());
        let certificate = pem::parse(text.as_bytes()).map_err(|why| match why {
            pem::Invalid::Keys(_) | pem::Invalid::NoCertificate => fault("pem", words.needs_both),
            pem::Invalid::Mismatch => fault("pem", words.other_key),
            other => fault("pem", format!("{} {other}", words.bad_certificate)),
        })?;
        if certificate.not_after_ms <= self.now_ms {
            return Err(fault("pem", words.expired));
        }
        if let Some(host) = host.filter(|host| !certificate.hosts.iter().any(|it| covers(it, host)))
        {
            return Err(fault("pem", i18n::other_hosts(self.lang, host, &certificate.hosts)));
        }
        let path = format!("{}/{}", certificates::PATH, names::of_upload(&certificate));
        Ok(("PUT", path, Some(text.to_owned())))
    }

    fn name(&self) -> Result<Name, Failure> {
        Name::parse(self.fields.get("name"))
            .map_err(|why| fault("name", i18n::invalid(self.lang, why)))
    }

    fn given(&self, field: &str) -> Option<String> {
        let text = self.fields.get(field).trim_start_matches('\u{feff}').trim();
        (!text.is_empty()).then(|| text.to_owned())
    }

    fn is_on(&self, field: &str) -> bool {
        self.fields.get(field) == "true"
    }

    fn words(&self) -> &'static DomainWords {
        DomainWords::of(self.lang)
    }

    async fn send(&self, (method, path, body): Call) -> Result<String, Failure> {
        let is_domain = method == "PUT" && path.starts_with(PATH);
        exchange(self.marathon.clone(), method, path, body, self.head).await.map_err(|refusal| {
            let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
            let field =
                (is_domain && matches!(refusal.status, 403 | 409)).then(|| "name".to_owned());
            // The API words its refusals in English.
            let message = match (self.lang, refusal.status) {
                (Lang::ZhCn, 403 | 409) if is_domain => {
                    format!("此域名已被占用，或你无权使用：{}", refusal.message)
                }
                _ => refusal.message,
            };
            (status, Rejected { message, field })
        })
    }
}

fn path_of(name: &Name) -> String {
    format!("{PATH}/{name}")
}
