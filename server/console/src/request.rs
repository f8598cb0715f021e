//! Reads the language, theme and requested host name from a request.

use axum::extract::{RawQuery, Request};
use axum::http::header::{ACCEPT_LANGUAGE, COOKIE, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Redirect, Response};
use console_data::query_pairs;
use kit::boot::{Boot, ConsoleKind, Lang, Theme};
use kit::viewer::User;
use net::tls;
use web::auth::Caller;
use web::forwarded;

use super::Site;

/// The context available to a page before any data is loaded.
pub(super) fn boot(site: &Site, headers: &HeaderMap) -> Boot {
    let text = |name| {
        headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok()).unwrap_or_default()
    };
    let cookies = text(COOKIE);
    let lang = cookie(cookies, "lang").and_then(Lang::from_tag);
    let kind = site.kind;
    let (scheme, host_header) = forwarded(headers);
    let host = host_name(host_header);
    // Normally both consoles use the same URL scheme, so a link from one console to the other can omit the scheme. If
    // Marathon has its own HTTPS port, the schemes may differ, so the link must include the scheme.
    let other_console_url = |scheme: &str, port: u16, path: &str| match tls::marathon_https() {
        Some(_) => format!("{scheme}://{host}:{port}{path}"),
        None => format!("//{host}:{port}{path}"),
    };
    Boot {
        kind,
        lang: lang.unwrap_or_else(|| Lang::from_accept_language(text(ACCEPT_LANGUAGE))),
        theme: cookie(cookies, "theme").and_then(Theme::from_name).unwrap_or_default(),
        cluster_url: match kind {
            ConsoleKind::Cluster => "/".to_owned(),
            ConsoleKind::Apps => other_console_url(tls::scheme(), site.config.cluster_port, "/"),
        },
        apps_url: match kind {
            ConsoleKind::Apps => "/ui/apps".to_owned(),
            ConsoleKind::Cluster => {
                other_console_url(tls::marathon_scheme(), site.config.apps_port, "/ui/apps")
            }
        },
        origin: format!("{scheme}://{}", authority(host_header)),
        now_ms: (site.config.wall_ms)(),
        deployments: 0,
        alerts: None,
        has_script: site.bundle.program.is_some(),
        form_token: site.config.form_token.to_string(),
        refused: None,
        refused_form: None,
        accepted: None,
        accounts_in: if site.config.registrar.is_some() { kind } else { ConsoleKind::Cluster },
        serves_both: site.config.serves_both,
        user: None,
        trusts_deployers: site.config.trusts_deployers,
        masters: Vec::new(),
        quorum: console_data::Quorum::default(),
        lock_command: site.config.exposure.lock_command().map(str::to_owned),
    }
}

/// The user who has sent the request, if they have an account.
pub(super) fn user(request: &Request) -> Option<User> {
    let caller = request.extensions().get::<Caller>()?;
    Some(User { name: caller.name()?.to_owned(), role: caller.role()?.clone() })
}

/// The name with which signing in has just failed.
pub(super) fn typed_name(headers: &HeaderMap) -> Option<String> {
    let cookies = headers.get(COOKIE)?.to_str().ok()?;
    cookie(cookies, wire::accounts::TYPED_NAME_COOKIE).map(console_data::unescape)
}

/// Value of a cookie.
fn cookie<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    header
        .split(';')
        .filter_map(|pair| pair.trim().split_once('='))
        .find(|(key, _)| *key == name)
        .map(|(_, value)| value)
}

/// Host name in a `Host` header, without its port; `localhost` if the header contains anything other than a host name.
pub(super) fn host_name(header: &str) -> &str {
    let name = match header.strip_prefix('[') {
        Some(rest) => rest.find(']').map_or("", |end| &header[..end + 2]),
        None => header.split(':').next().unwrap_or_default(),
    };
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-_:[]".contains(c);
    if name.is_empty() || !name.chars().all(is_plain) { "localhost" } else { name }
}

/// The `Host` header, with the port removed if it is not numeric.
fn authority(header: &str) -> String {
    let host = host_name(header);
    match header.strip_prefix(host).and_then(|rest| rest.strip_prefix(':')?.parse::<u16>().ok()) {
        Some(port) => format!("{host}:{port}"),
        None => host.to_owned(),
    }
}

/// `GET /ui/preferences?lang=&theme=&back=`: stores a preference in a cookie and redirects back. Used by pages without
/// JavaScript.
pub(super) async fn preferences(RawQuery(query): RawQuery) -> Response {
    let (mut cookies, mut back) = (Vec::new(), "/ui/".to_owned());
    for (key, value) in query_pairs(query.as_deref().unwrap_or_default()) {
        match key.as_str() {
            "lang" => cookies.extend(Lang::from_tag(&value).map(|lang| ("lang", lang.tag()))),
            "theme" => {
                cookies.extend(Theme::from_name(&value).map(|theme| ("theme", theme.name())))
            }
            "back" if is_own_path(&value) => back = value,
            _ => {}
        }
    }
    if cookies.is_empty() {
        return (StatusCode::BAD_REQUEST, "set `lang` or `theme` to a supported value")
            .into_response();
    }
    let mut response = Redirect::to(&back).into_response();
    for (name, value) in cookies {
        let cookie = format!("{name}={value}; Path=/; Max-Age=31536000; SameSite=Lax");
        if let Ok(cookie) = HeaderValue::from_str(&cookie) {
            response.headers_mut().append(SET_COOKIE, cookie);
        }
    }
    response
}

/// Whether `path` is a same-origin path that no browser could interpret as a URL on another host.
fn is_own_path(path: &str) -> bool {
    let mut chars = path.chars();
    let has_single_leading_slash =
        chars.next() == Some('/') && !matches!(chars.next(), Some('/' | '\\'));
    has_single_leading_slash && path.bytes().all(|byte| byte.is_ascii_graphic())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_host_header_is_not_echoed() {
        assert_eq!(host_name("127.0.0.1:5050"), "127.0.0.1");
        assert_eq!(host_name("[::1]:5050"), "[::1]");
        assert_eq!(host_name("master-1"), "master-1");
        assert_eq!(host_name("evil\"><script>"), "localhost");
        assert_eq!(host_name(""), "localhost");
    }

    #[test]
    fn redirects_stay_on_the_same_origin() {
        assert!(is_own_path("/ui/agents?q=a"));
        for path in
            ["//evil.example", "/\\evil.example", "https://evil.example", "", "/a\r\nSet-Cookie: x"]
        {
            assert!(!is_own_path(path), "{path}");
        }
    }

    #[test]
    fn cookies_are_found_by_their_whole_name() {
        assert_eq!(cookie("xlang=en; lang=zh-CN", "lang"), Some("zh-CN"));
        assert_eq!(cookie("", "lang"), None);
    }
}
