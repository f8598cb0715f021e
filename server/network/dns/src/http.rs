//! The read-only HTTP API of Mesos-DNS.
//!
//! Source: mesosphere/mesos-dns: docs/docs/http.md, resolver/resolver.go, models/models.go.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, Uri};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use host::address::MasterAddress;
use serde_json::{Value, json};
use web::operator::prometheus::{Exposition, Kind};
use wire::directory::Entry;

use super::answer::kind;
use super::names::{Data, NAME_SERVER, Records};
use super::{Server, Settings};

/// Maximum age of the DNS records, as long as a master is reachable.
const REFRESH_SECONDS: u32 = 1;

/// Where the server finds the masters and listens, as `/v1/config` shows it.
#[derive(Debug)]
pub struct Addresses {
    pub masters: MasterAddress,
    pub dns: SocketAddr,
    pub http_port: u16,
}

pub fn router(server: Arc<Server>, addresses: &Addresses) -> Router {
    let version =
        json!({ "Service": "Mesos-DNS", "Version": env!("CARGO_PKG_VERSION"), "URL": "" });
    Router::new()
        .route("/v1/hosts/{host}", get(hosts))
        .route("/v1/services/{service}", get(services))
        .route("/v1/enumerate", get(enumerate))
        .route("/v1/axfr", get(whole_zone))
        .route_layer(from_fn_with_state(Arc::clone(&server), require_loaded_zone))
        .route("/v1/version", get(Json(version)))
        .route("/health", get(health))
        .route("/metrics", get(metrics))
        .route("/v1/config", get(Json(config(&server.settings, addresses))))
        .fallback(unknown)
        .with_state(server)
}

async fn unknown(uri: Uri) -> Response {
    let message = format!("there is no endpoint {}", uri.path());
    (StatusCode::NOT_FOUND, Json(json!({ "message": message }))).into_response()
}

/// Whether clients should use this server. Masters or resolvers that are merely out of reach are the same for all.
fn is_healthy(server: &Server) -> bool {
    server.zone.load().is_loaded() && !server.health().is_unauthorized
}

async fn health(State(server): State<Arc<Server>>) -> (StatusCode, Json<Value>) {
    let status = if is_healthy(&server) { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let health = server.health();
    (
        status,
        Json(
            json!({ "master_problem": health.master_problem, "resolver_problems": server.forwarder.problems() }),
        ),
    )
}

async fn metrics(State(server): State<Arc<Server>>) -> Exposition {
    let (mut text, is_healthy) = (Exposition::default(), is_healthy(&server));
    let health = server.health();
    text.add(Kind::Gauge, "ekiden_dns_healthy", &[], u8::from(is_healthy));
    text.add(
        Kind::Gauge,
        "ekiden_dns_masters_reachable",
        &[],
        u8::from(health.master_problem.is_none()),
    );
    text.add(Kind::Gauge, "ekiden_dns_resolvers_failing", &[], server.forwarder.problems().len());
    text
}

async fn require_loaded_zone(
    State(server): State<Arc<Server>>,
    request: Request,
    next: Next,
) -> Response {
    if server.zone.load().is_loaded() {
        return next.run(request).await;
    }
    let message = "no leading master has answered yet; check --master";
    (StatusCode::SERVICE_UNAVAILABLE, Json(json!({ "message": message }))).into_response()
}

fn config(settings: &Settings, addresses: &Addresses) -> Value {
    let (mut general, mut by_domain) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
    for resolver in &settings.resolvers {
        match &resolver.domain {
            Some(domain) => by_domain.entry(domain.to_string()).or_default().push(resolver.address),
            None => general.push(resolver.address),
        }
    }
    json!({
        "Masters": addresses.masters.addresses(),
        "Zk": addresses.masters.url().map(ToString::to_string).unwrap_or_default(),
        "RefreshSeconds": REFRESH_SECONDS,
        "TTL": settings.ttl,
        "Domain": settings.domain.to_string(),
        "Resolvers": general,
        "ZoneResolvers": by_domain,
        "ExternalOn": !settings.resolvers.is_empty(),
        "Timeout": settings.timeout.as_secs(),
        "Listener": addresses.dns.ip(),
        "Port": addresses.dns.port(),
        "HttpPort": addresses.http_port,
        "DnsOn": true,
        "HttpOn": true,
    })
}

async fn hosts(State(server): State<Arc<Server>>, Path(host): Path<String>) -> Json<Vec<Value>> {
    let (zone, host) = (server.zone.load_full(), absolute(&host));
    let ips = zone.find(&host).into_iter().filter(|data| matches!(data, Data::Address(_)));
    let found = ips.map(|ip| json!({ "host": host, "ip": text(ip) }));
    or_blank(found.collect(), json!({ "host": "", "ip": "" }))
}

async fn services(State(server): State<Arc<Server>>, Path(name): Path<String>) -> Json<Vec<Value>> {
    let (zone, mut found) = (server.zone.load_full(), Vec::new());
    for data in zone.find(&absolute(&name)) {
        let Data::Service { target, port } = data else { continue };
        for ip in zone.find(target) {
            let (ip, port) = (text(ip), port.to_string());
            found.push(json!({ "service": name, "host": target, "ip": ip, "port": port }));
        }
    }
    or_blank(found, json!({ "service": "", "host": "", "ip": "", "port": "" }))
}

/// Compat: for an unknown name, Mesos-DNS returns a single record whose fields are empty strings.
fn or_blank(found: Vec<Value>, blank: Value) -> Json<Vec<Value>> {
    Json(if found.is_empty() { vec![blank] } else { found })
}

async fn enumerate(State(server): State<Arc<Server>>) -> Json<Value> {
    let zone = server.zone.load_full();
    let task = |entry: &Entry| {
        let Entry::Task(task) = entry else { return None };
        let records = Records::of(entry, &server.settings.domain).all.into_iter().map(|(name, data)| {
            json!({ "name": name, "host": text(&data), "rtype": kind(&data).to_string() })
        });
        Some(json!({ "name": task.name, "id": task.id, "records": Vec::from_iter(records) }))
    };
    let frameworks = zone.frameworks().map(|(id, name, _)| {
        let tasks: Vec<_> = zone.tasks_of(id).filter_map(task).collect();
        json!({ "name": name, "tasks": tasks })
    });
    Json(json!({ "frameworks": Vec::from_iter(frameworks) }))
}

async fn whole_zone(State(server): State<Arc<Server>>) -> Json<Value> {
    let (zone, Settings { domain, ttl, .. }) = (server.zone.load_full(), &server.settings);
    let mut records: BTreeMap<String, BTreeMap<String, Vec<String>>> =
        ["As", "AAAAs", "SRVs"].map(|kind| (kind.to_owned(), BTreeMap::new())).into();
    for (name, data) in zone.records() {
        let of_kind = records.entry(format!("{}s", kind(data))).or_default();
        of_kind.entry(name).or_default().push(text(data));
    }
    Json(json!({
        "TTL": ttl,
        "Serial": zone.serial(),
        "RefreshSeconds": REFRESH_SECONDS,
        "Mname": format!("{NAME_SERVER}.{domain}."),
        "Rname": format!("root.{NAME_SERVER}.{domain}."),
        "Domain": domain.to_string(),
        "Records": records,
    }))
}

fn absolute(name: &str) -> String {
    name.trim_end_matches('.').to_ascii_lowercase() + "."
}

fn text(data: &Data) -> String {
    match data {
        Data::Address(ip) => ip.to_string(),
        Data::Service { target, port } => format!("{target}:{port}"),
    }
}
