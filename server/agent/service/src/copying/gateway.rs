//! Leads restic to a repository at another agent, for as long as an errand needs that.
//!
//! restic knows nothing of the cluster's TLS, and retries a dead machine for minutes. So it talks to a port on loopback,
//! below a path that only it knows, and the agent passes each request on.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use axum::body::Body;
use futures_util::stream::unfold;
use futures_util::{StreamExt as _, TryStreamExt as _};
use host::tasks::{self, Tasks};
use http::header::{CONNECTION, HOST};
use http::{HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use model::copying::{AUTOMATIC, Job, TOKEN};
use net::client;
use net::tls::{self, Role};
use subtle::ConstantTimeEq as _;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use web::auth::REPOSITORIES;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For a request with a file of 16 MiB, and between two pieces of a response.
const STALL: Duration = Duration::from_secs(120);

pub(super) struct Gateway {
    /// In restic's notation.
    pub(super) location: String,
    problem: watch::Receiver<Option<String>>,
    _server: AbortOnDropHandle<()>,
}

struct Route {
    prefix: String,
    address: String,
    job: Job,
    problem: watch::Sender<Option<String>>,
}

impl Gateway {
    pub(super) async fn open(address: &str, job: &Job) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (prefix, (sender, problem)) =
            (format!("/{:032x}", rand::random::<u128>()), watch::channel(None));
        let location = format!("rest:http://{}{prefix}/", listener.local_addr()?);
        let route = Arc::new(Route {
            prefix,
            address: address.to_owned(),
            job: job.clone(),
            problem: sender,
        });
        let serve =
            async move {
                let connections = Tasks::default();
                while let Ok((stream, _)) = listener.accept().await {
                    let (route, _) = (Arc::clone(&route), stream.set_nodelay(true));
                    let service = service_fn(move |request| Arc::clone(&route).answer(request));
                    drop(connections.spawn(
                        http1::Builder::new().serve_connection(TokioIo::new(stream), service),
                    ));
                }
            };
        Ok(Self { location, problem, _server: tasks::owned(serve) })
    }

    /// Resolves once the other agent has failed in a way that retrying will not mend.
    pub(super) async fn broken(&self) -> String {
        let mut problem = self.problem.clone();
        let found = problem.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
        found.unwrap_or_else(|| "the agent cannot accept restic's connections".to_owned())
    }
}

impl Route {
    async fn answer(self: Arc<Self>, request: Request<Incoming>) -> Result<Response<Body>> {
        let whole = request.uri().path_and_query().map_or("", |it| it.as_str());
        let (prefix, rest) = whole.split_at_checked(self.prefix.len()).unwrap_or_default();
        ensure!(bool::from(prefix.as_bytes().ct_eq(self.prefix.as_bytes())), "this is not restic");
        let uri = format!("{REPOSITORIES}{}{rest}", self.job.repository);
        let passed = Box::pin(self.pass_on(&uri, request)).await;
        passed.inspect_err(|error| drop(self.problem.send_replace(Some(format!("{error:#}")))))
    }

    async fn pass_on(&self, uri: &str, mut request: Request<Incoming>) -> Result<Response<Body>> {
        *request.uri_mut() = uri.parse()?;
        request.headers_mut().remove(HOST);
        request.headers_mut().insert(TOKEN, self.job.keys.token.parse()?);
        if self.job.automatic_bytes.is_some() {
            request.headers_mut().insert(AUTOMATIC, HeaderValue::from_static("true"));
        }
        let connected =
            timeout(CONNECT_TIMEOUT, tls::connect_with(tls::cluster(), &self.address, Role::Agent));
        let sent = async {
            anyhow::Ok(timeout(STALL, client::send_streamed(connected.await??, request)).await??)
        };
        let (mut head, body) = sent.await.context("no answer")?.into_parts();
        head.headers.remove(CONNECTION);
        let body = Body::new(body);
        if matches!(head.status, StatusCode::FORBIDDEN | StatusCode::INSUFFICIENT_STORAGE) {
            let reason = timeout(STALL, axum::body::to_bytes(body, 1_024)).await??;
            let reason = Some(String::from_utf8_lossy(&reason)).filter(|it| !it.is_empty());
            return Err(anyhow!("{}", reason.as_deref().unwrap_or(super::repositories::UNKNOWN)));
        }
        let pieces = unfold(
            body.into_data_stream().map_err(anyhow::Error::from).fuse(),
            async |mut pieces| {
                let piece = timeout(STALL, pieces.next())
                    .await
                    .unwrap_or_else(|late| Some(Err(late.into())));
                piece.map(|it| (it, pieces))
            },
        );
        Ok(Response::from_parts(head, Body::from_stream(pieces)))
    }
}
