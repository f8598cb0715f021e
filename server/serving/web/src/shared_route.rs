//! Keeps the cost of a request proportional to the number of layers around its route.
//!
//! For each request, a middleware of axum clones the service below it several times, and each clone copies every layer
//! beneath. A [`SharedRoute`] below the middleware makes those clones cheap.

use std::sync::Arc;
use std::task::{Context, Poll};

use axum::extract::Request;
use axum::response::Response;
use axum::routing::Route;
use axum::routing::future::RouteFuture;
use tower::Service;
use tower::layer::{LayerFn, layer_fn};

/// A route that is copied when it is called, and not when it is cloned.
#[derive(Debug, Clone)]
pub(crate) struct SharedRoute(Arc<Route>);

type Sharing = LayerFn<fn(Route) -> SharedRoute>;

/// Makes a layer that puts `middleware` around a [`SharedRoute`].
pub(crate) fn shared<L>(middleware: L) -> (L, Sharing) {
    (middleware, layer_fn(|route| SharedRoute(Arc::new(route))))
}

impl Service<Request> for SharedRoute {
    type Response = Response;
    type Error = !;
    type Future = RouteFuture<!>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), !>> {
        // A route waits for its service in the future that it returns.
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request) -> Self::Future {
        Route::clone(&self.0).call(request)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::Router;
    use axum::body::Body;
    use axum::http::StatusCode;
    use tower::ServiceExt as _;

    use super::*;
    use crate::{Access, Site};

    struct CountsClones(Arc<AtomicUsize>);

    impl Clone for CountsClones {
        fn clone(&self) -> Self {
            self.0.fetch_add(1, Ordering::Relaxed);
            Self(Arc::clone(&self.0))
        }
    }

    async fn clones_for_one_request(wrap: impl FnOnce(Router) -> Router) -> usize {
        let clones = Arc::<AtomicUsize>::default();
        let counter = CountsClones(Arc::clone(&clones));
        let service = tower::service_fn(move |_: Request| {
            let _captured = &counter;
            std::future::ready(Ok::<_, !>(StatusCode::NO_CONTENT))
        });
        let router = wrap(Router::new().route_service("/ping", service));
        clones.store(0, Ordering::Relaxed);
        let request = Request::get("/ping").header("host", "localhost").body(Body::empty());
        let response = router.oneshot(request.unwrap()).await.unwrap();
        assert_eq!(response.status(), StatusCode::NO_CONTENT);
        clones.load(Ordering::Relaxed)
    }

    #[tokio::test]
    async fn the_layers_of_a_site_do_not_each_copy_the_route() {
        let bare = clones_for_one_request(|router| router).await;
        let in_site =
            clones_for_one_request(|router| Site::new(router, Access::default()).router).await;
        assert!(in_site <= bare + 2, "{in_site} clones in a site, {bare} without one");
    }
}
