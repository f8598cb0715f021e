//! Where a cluster tells how its apps fare.
//!
//! **Invariant:** only this file names a route of the consoles, and only for a cluster that has no public one.

use anyhow::Result;
use console_data::AppList;
use http::{Method, StatusCode};
use wire::status;

use crate::Client;
use crate::client::Failure;

/// The paths of [`wire::status`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Routes {
    pub(crate) apps: &'static str,
    pub(crate) app: &'static str,
    pub(crate) jobs: &'static str,
    pub(crate) review: &'static str,
    pub(crate) fit: &'static str,
    pub(crate) tasks: &'static str,
}

const PUBLIC: Routes = Routes {
    apps: status::APPS_PATH,
    app: status::APP_PATH,
    jobs: status::JOBS_PATH,
    review: status::REVIEW_PATH,
    fit: status::FIT_PATH,
    tasks: status::TASKS_PATH,
};

/// Compat: a cluster before 0.29.0 gives the same answers only to its console.
const EARLIER: Routes = Routes {
    apps: "/ui/api/v1/apps",
    app: "/ui/api/v1/app",
    jobs: "/ui/api/v1/jobs",
    review: "/ui/api/v1/app/review",
    fit: "/ui/api/v1/fit",
    tasks: "/ui/tasks",
};

impl Routes {
    /// Those that Marathon's leader serves, and its totals and masters.
    pub(crate) async fn find(marathon: &Client) -> Result<(&'static Self, AppList)> {
        let overview = async |routes: &'static Self| -> Result<_> {
            let path = format!("{}?size=1", routes.apps);
            Ok((routes, marathon.read(Method::GET, &path, Vec::new()).await?))
        };
        // Only operators are told that a path is unknown.
        let is_unknown = |error: &anyhow::Error| {
            [StatusCode::NOT_FOUND, StatusCode::FORBIDDEN]
                .into_iter()
                .any(|it| Failure::has_status(error, it))
        };
        match Box::pin(overview(&PUBLIC)).await {
            Err(error) if is_unknown(&error) => Box::pin(overview(&EARLIER)).await,
            found => found,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;
    use web::auth::Login;

    use super::*;

    /// Answers `path` with a list of apps, and any other with `refusal`.
    async fn serve(listener: &TcpListener, path: &str, refusal: u16) {
        let list = serde_json::to_string(&AppList::default()).unwrap();
        loop {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            let status = if head.starts_with(&format!("GET {path}?")) { 200 } else { refusal };
            let answer =
                format!("HTTP/1.1 {status} -\r\ncontent-length: {}\r\n\r\n{list}", list.len());
            stream.write_all(answer.as_bytes()).await.unwrap();
        }
    }

    #[tokio::test]
    async fn the_console_is_asked_only_if_the_cluster_has_no_public_route() {
        for (routes, refusal) in [(&PUBLIC, 404), (&EARLIER, 404), (&EARLIER, 403)] {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address = listener.local_addr().unwrap().to_string();
            let client = Client::new(vec![address], "/ping", Login::None);
            tokio::select! {
                found = Routes::find(&client) => assert_eq!(found.unwrap().0, routes),
                () = serve(&listener, routes.apps, refusal) => {}
            }
        }
    }
}
