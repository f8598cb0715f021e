use super::*;

const PROXY: &str = "ekiden.example.com";

fn access() -> Access {
    let names = Names::new(
        &Machine::default(),
        "10.0.0.1".parse().unwrap(),
        vec![PROXY.parse().unwrap(), "*.example.org".parse().unwrap()],
    );
    let origins = vec!["https://trusted.example".parse().unwrap()];
    Access { names, origins, ..Access::default() }.with_member("master1:5050")
}

fn check(method: &str, uri: &str, headers: &[(&str, &str)]) -> Result<(), Blocked> {
    let headers = headers.iter().map(|(name, value)| {
        (HeaderName::try_from(*name).unwrap(), header::HeaderValue::from_str(value).unwrap())
    });
    access().check(&method.parse().unwrap(), &uri.parse().unwrap(), &headers.collect())
}

#[test]
fn an_unknown_name_is_refused_with_the_flag_that_allows_it() {
    for host in ["master1:5050", "10.0.0.1:8080", "marathon.mesos", "[::1]:8080", "a.example.org"] {
        assert_eq!(check("GET", "/v2/apps", &[("host", host)]), Ok(()), "{host}");
    }
    let refusal = check("GET", "/ui/api/v1/apps", &[("host", "evil.example:8080")]).unwrap_err();
    assert!(refusal.to_string().ends_with("--allowed_hosts=evil.example"), "{refusal}");
    assert!(check("GET", "/", &[("host", "a b")]).is_err());
    assert_eq!(check("GET", "/", &[]), Ok(()), "HTTP/1.0");
}

#[test]
fn foreign_pages_may_read_but_not_change() {
    let host = ("host", "10.0.0.1:8080");
    let from = |origin| [host, ("origin", origin)];
    assert_eq!(check("GET", "/v2/apps", &from("http://evil.example")), Ok(()));
    for (method, path) in [("POST", "/v2/apps"), ("DELETE", "/v2/apps/a"), ("POST", "/teardown")] {
        for foreign in [
            "http://evil.example",
            "null",
            // A web page served by a task.
            "http://10.0.0.1:31030",
            "http://trusted.example",
        ] {
            assert!(check(method, path, &from(foreign)).is_err(), "{method} from {foreign}");
        }
        assert_eq!(check(method, path, &from("http://10.0.0.1:8080")), Ok(()));
        assert_eq!(check(method, path, &from("https://trusted.example")), Ok(()));
        assert_eq!(check(method, path, &[host]), Ok(()), "not a browser");
        assert!(check(method, path, &[host, ("referer", "http://evil.example/page")]).is_err());
        assert!(check(method, path, &[host, ("sec-fetch-site", "cross-site")]).is_err());
    }
    let upgrade = [host, ("upgrade", "websocket"), ("origin", "http://evil.example")];
    assert!(check("GET", "/ekiden/v1/agent-link", &upgrade).is_err());
}

#[test]
fn an_agent_link_may_use_any_host_name() {
    let host = ("host", "master1.dc.example.com:5050");
    let link = |protocol| check("GET", proto::link::PATH, &[host, ("upgrade", protocol)]);
    assert_eq!(link("ekiden-agent-link/1"), Ok(()));
    assert!(link("WebSocket").is_err(), "browsers open these");
    assert!(link("h2c").is_err(), "Java's HTTP client always sends this");
}

#[test]
fn streams_and_jsonp_are_limited_to_pages_inside_the_network() {
    let host = ("host", "10.0.0.1:5051");
    for path in ["/v2/events", "/ui/api/v1/events", "/state?jsonp=f"] {
        for inside in ["http://master1:5050/", "http://10.0.0.7:8080/ui/", "http://node7.mesos/x"] {
            assert_eq!(check("GET", path, &[host, ("referer", inside)]), Ok(()), "{inside}");
        }
        assert!(check("GET", path, &[host, ("referer", "http://evil.example/x")]).is_err());
        assert!(check("GET", path, &[host, ("referer", "http://203.0.113.7/x")]).is_err());
        assert!(check("GET", path, &[host, ("sec-fetch-site", "cross-site")]).is_err());
        assert_eq!(check("GET", path, &[host]), Ok(()), "not a browser");
    }
    // Imitate a browser that loads a `<script referrerpolicy="no-referrer">` over plain HTTP. Such a request has
    // neither `Referer` nor `Sec-Fetch-Site`.
    let browser = ("user-agent", "Mozilla/5.0 (X11; Linux x86_64)");
    assert!(check("GET", "/state?jsonp=f", &[host, browser]).is_err());
    let same = ("sec-fetch-site", "same-origin");
    assert_eq!(check("GET", "/state?jsonp=f", &[host, browser, same]), Ok(()));
}

/// Each case uses the headers that a common reverse proxy sends when it forwards a form submission from one of our
/// pages.
#[test]
fn our_own_pages_are_recognised_behind_a_reverse_proxy() {
    let post = |headers: &[(&str, &str)]| check("POST", "/v2/apps", headers);
    let backend = ("host", "10.0.0.1:8080");
    let page = ("origin", "https://ekiden.example.com");
    // HAProxy and Traefik do not change the Host header.
    assert_eq!(post(&[("host", PROXY), page, ("x-forwarded-proto", "https")]), Ok(()));
    // Apache replaces the Host header, and sends the original as `X-Forwarded-Host`.
    assert_eq!(post(&[backend, page, ("x-forwarded-host", PROXY)]), Ok(()));
    let with_port = ("origin", "http://ekiden.example.com:8000");
    let proxy_headers = [("x-forwarded-host", PROXY), ("x-forwarded-port", "8000")];
    assert_eq!(post(&[backend, with_port, proxy_headers[0], proxy_headers[1]]), Ok(()));
    assert!(post(&[backend, with_port, proxy_headers[0]]).is_err(), "a page on another port");
    // nginx replaces the Host header, and drops the original.
    assert_eq!(post(&[backend, page]), Ok(()));
    // Over TLS, the browser sends `Sec-Fetch-Site`, which says whether the page has the same origin as the server.
    let same = ("sec-fetch-site", "same-origin");
    assert_eq!(post(&[backend, ("origin", "https://a.example.org"), same]), Ok(()));
    // A malicious site may point its own host name at the proxy (DNS rebinding). Its request is refused, even though
    // `X-Forwarded-Host` and `Sec-Fetch-Site` make it look like a same-origin request.
    let evil = ("origin", "http://evil.example");
    assert!(post(&[backend, evil, ("x-forwarded-host", "evil.example"), same]).is_err());
    // No page may pretend to be a proxy.
    let forged = ("access-control-request-headers", "content-type,x-forwarded-host");
    assert!(check("OPTIONS", "/v2/apps", &[backend, evil, forged]).is_err());
}

#[test]
fn the_scheme_and_host_that_the_browser_used_are_found_behind_proxies() {
    let headers = |pairs: &[(&'static str, &'static str)]| {
        let pairs = pairs.iter().map(|(name, value)| {
            (HeaderName::from_static(name), header::HeaderValue::from_static(value))
        });
        pairs.collect::<HeaderMap>()
    };
    let direct = headers(&[("host", "node1:8080")]);
    assert_eq!(forwarded(&direct), ("http", "node1:8080"));
    let proxied = headers(&[
        ("host", "node1:8080"),
        ("x-forwarded-host", "ekiden.example.com, inner"),
        ("x-forwarded-proto", "https"),
    ]);
    assert_eq!(forwarded(&proxied), ("https", "ekiden.example.com"));
}
