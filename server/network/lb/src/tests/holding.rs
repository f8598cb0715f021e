//! The requests to an app that sleeps, with a real HAProxy.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::json;
use tokio::sync::watch;

use super::haproxy::curl;
use super::settings::{Front, LOGIN, site};
use super::*;
use crate::admin::Status;
use crate::config::holding::SOCKET;
use crate::waiting;

/// Runs `visits` while `app` has no server, and `meanwhile` once one of them is held. Then the app gets its server.
async fn woken_by<T>(
    front: &Front,
    mut app: App,
    visits: impl Future<Output = T>,
    meanwhile: impl Future<Output = ()>,
) -> T {
    app.sleeps = true;
    let awake = front.plan(vec![app.clone()]);
    app.ports[0].targets.clear();
    let asleep = front.plan(vec![app]);
    let listener = front.haproxy.control.listen(SOCKET).unwrap();
    let status = watch::Sender::new(Status { plan: Arc::new(asleep.clone()), ..Status::default() });
    let (asked, heard) = (watch::Sender::new(None), status.subscribe());
    let wake = async {
        let app = asked.subscribe().wait_for(Option::is_some).await.unwrap().clone();
        assert_eq!(app.as_deref(), Some("/web"));
        meanwhile.await;
        let (commands, _) =
            Loaded::new(asleep).change_to(&front.settings, &awake).expect("waking needs no reload");
        front.haproxy.control.change(&commands).await.unwrap();
        status.send_modify(|it| it.plan = Arc::new(awake));
    };
    let both =
        tokio::time::timeout(Duration::from_secs(30), async { tokio::join!(visits, wake).0 });
    tokio::select! {
        () = waiting::answer(&listener, &heard, async |app| asked.send_modify(|it| *it = Some(app))) => unreachable!(),
        seen = both => seen.unwrap(),
    }
}

async fn serving_asleep(mut app: App) -> Front {
    let mut front = Front::new().await;
    app.sleeps = true;
    app.ports[0].targets.clear();
    front.serve(front.plan(vec![app])).await;
    front
}

#[tokio::test]
async fn held_requests_outlast_a_reload_and_a_stranger_is_not_held() {
    let app = site("/web", &[("a.test/shop", json!({"password": LOGIN, "strip_prefix": true}))]);
    let mut front = serving_asleep(app.clone()).await;
    assert_eq!(front.get("http://a.test/shop -u ann:lion").await.rsplit(' ').next(), Some("401"));
    let visits =
        join_all((0..10).map(|_| front.get("http://a.test/shop/shop/cart -u ann:tiger -d order")));
    let control = &front.haproxy.control;
    let reload = async {
        let before = control.serving_worker().await;
        let _dropped = control.master("reload").await;
        while control.serving_worker().await.is_none_or(|it| Some(it) == before) {
            tokio::task::yield_now().await;
        }
    };
    assert_eq!(
        woken_by(&front, app, visits, reload).await,
        ["/shop/cart 127.0.0.3 a.test /shop 200"; 10]
    );
    front.haproxy.stop().await;
}

#[tokio::test]
async fn connections_to_a_port_that_passes_bytes_are_held_too() {
    let app = app("/web", 10_001, &[("0_MODE", "tcp")]);
    let mut front = serving_asleep(app.clone()).await;
    let url = [&*format!("http://{}:10001/", front.settings.ips[0])];
    let visits = join_all((0..10).map(|_| curl(&url)));
    assert_eq!(woken_by(&front, app, visits, async {}).await, ["/ 200"; 10]);
    front.haproxy.stop().await;
}
