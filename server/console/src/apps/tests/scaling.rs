//! Apps that scale themselves: the real scaler beside the real core, and what the pages say about it.

use marathon_core::scaling::Order;
use observe_core::scaling::{Figures, Scaler};
use serde_json::{Value, json};
use wire::consumers::Balancer;

use super::attention::{concerns, create, only};
use super::*;
use crate::tests::usage::{Bench, container};

const WEB: &str = "/shop/web";

/// The app [`WEB`] under a load.
pub(super) struct Loaded {
    core: Arc<Core>,
    scaler: Scaler,
    looks: u64,
}

impl Loaded {
    pub(super) fn of(core: &Arc<Core>) -> Self {
        Self { core: Arc::clone(core), scaler: Scaler::default(), looks: 0 }
    }

    fn new(rule: Value) -> Self {
        let core = Core::new();
        create(&core, WEB, 2, json!({"autoscale": rule}));
        core.run_on("S0");
        Self::of(&core)
    }

    /// For each balancer, the requests in flight, or `None` if it is silent. Returns the number afterwards.
    pub(super) fn bear(
        &mut self,
        seconds: u64,
        requests: &[Option<u64>],
        millicpus: Option<u64>,
    ) -> u32 {
        let report = |count: u64| {
            let in_flight = Some([(WEB.to_owned(), count * 1_000)].into());
            Arc::new(Balancer { in_flight, ..Balancer::default() })
        };
        for _ in 0..seconds / 2 {
            self.looks += 1;
            let balancers =
                (0..).zip(requests).map(|(at, it): (u8, _)| (format!("b{at}"), it.map(report)));
            let figures = Figures {
                balancers: balancers.collect(),
                millicpus: &|_| millicpus,
                cpu_revision: self.looks / 7,
            };
            let orders: Vec<Order> =
                self.scaler.decide(self.core.now(), &self.core.snapshot().unwrap(), &figures);
            self.core.apply(Command::Autoscale { request: RequestId(9), orders });
        }
        self.core.snapshot().unwrap().apps[&AppId::parse(WEB).unwrap()].wanted()
    }
}

fn by_requests(max: u32) -> Value {
    json!({"max": max, "requestsInFlight": 10, "scaleDownAfterSeconds": 30})
}

#[tokio::test]
async fn a_step_has_its_reason_in_the_history_and_a_mark_in_the_chart() {
    let mut web = Loaded::new(by_requests(8));
    assert_eq!(web.bear(2, &[Some(20), Some(25)], None), 5);
    let (task, bench) = (web.core.run_on("S1").remove(0), Bench::new());
    for _ in 0..4 {
        bench.step(vec![container("F-0000", task.as_str(), 100, 20)]).await;
    }
    let console = Arc::new(web.core.console().with_usage(Some(bench.usage.clone())));
    let router = apps_router(console, ChangeFeed::new().1, config());
    let step =
        ["Scaled up from 2 to 5", "Each instance had 22.5 requests in flight; the target is 10."];
    for path in ["/ui/apps/shop/web", "/ui/apps/shop/web/-/history", "/ui/changes?scope=/shop"] {
        assert_has(&get(router.clone(), path, &[]).await, &step);
    }
    let page = get(router.clone(), "/ui/apps/shop/web", &[]).await;
    assert_has(
        &page,
        &["Scaled to 5", "Scales itself", "1 to 8 instances, at 10 requests in flight each"],
    );
    let chinese = get(router, "/ui/apps/shop/web", &[("accept-language", "zh-CN")]).await;
    assert_has(&chinese, &["从 2 个扩容到 5 个", "自动扩缩容"]);
}

#[tokio::test]
async fn the_maximum_needs_attention_and_the_fix_opens_the_dialog_with_a_higher_one() {
    let mut web = Loaded::new(by_requests(2));
    web.bear(20, &[Some(70)], None);
    assert_eq!(concerns(&web.core).await, [] as [Value; 0]);
    web.bear(20, &[Some(70)], None);
    let concern = only(&web.core).await;
    assert_eq!(concern["cause"], json!({"kind": "at_maximum", "needed": 7}));
    let page = get(web.core.router(), "/ui/apps", &[]).await;
    assert_has(&page, &["is held at its maximum", "modal=scale&amp;max=7"]);
    for path in [
        "/ui/apps/shop/web?modal=scale&max=7",
        "/ui/apps?group=/shop&modal=scale&max=7&app=/shop/web",
    ] {
        let dialog = get(web.core.router(), path, &[]).await;
        assert_has(&dialog, &["Scale automatically", "value=\"7\"", "\"requestsInFlight\":10"]);
    }
    web.bear(40, &[Some(15)], None);
    assert_eq!(concerns(&web.core).await, [] as [Value; 0]);
}

#[tokio::test]
async fn without_room_it_needs_attention_and_asks_for_no_more() {
    let mut web = Loaded::new(by_requests(100));
    assert_eq!(web.bear(2, &[Some(120)], None), 12);
    assert_eq!(web.core.run_on("S1").len(), 5);
    assert_eq!(web.bear(120, &[Some(900)], None), 12);
    let concern = only(&web.core).await;
    assert_eq!(
        (&concern["cause"]["kind"], &concern["cause"]["instances"]),
        (&json!("no_place"), &json!(5))
    );
    assert!(!concern["fixes"].to_string().contains("scale"), "{concern}");
}

#[tokio::test]
async fn missing_figures_never_scale_down_and_need_attention_when_that_lasts() {
    let by_cpu = json!({"max": 8, "cpuPercent": 50, "scaleDownAfterSeconds": 30});
    for (rule, requests, words) in [
        (by_requests(8), &[Some(0), None][..], "The balancer b1 does not report them."),
        (by_requests(8), &[], "No balancer serves it."),
        (by_cpu, &[], "Its CPU is not measured."),
    ] {
        let mut web = Loaded::new(rule);
        assert_eq!(web.bear(300, requests, None), 2);
        assert_has(
            &get(web.core.router(), "/ui/apps", &[]).await,
            &["lacks figures to scale by", words],
        );
        assert_eq!(web.bear(20, &[Some(0), Some(0)], Some(0)), 2);
        web.scaler = Scaler::default();
        assert_eq!(web.bear(28, &[Some(0), Some(0)], Some(0)), 2, "a new leader waits again");
        assert_eq!(web.bear(30, &[Some(0), Some(0)], Some(0)), 1);
        assert_eq!(concerns(&web.core).await, [] as [Value; 0]);
    }
}

#[tokio::test]
async fn the_cpu_of_an_instance_that_is_starting_starts_no_others() {
    let mut web = Loaded::new(json!({"max": 20, "cpuPercent": 50}));
    assert_eq!(web.bear(50, &[], Some(500)), 2);
    assert_eq!(web.bear(30, &[], Some(500)), 4);
}

#[tokio::test]
async fn a_review_keeps_the_number_and_new_bounds_restart_nothing() {
    let mut web = Loaded::new(by_requests(8));
    web.bear(2, &[Some(60)], None);
    let state = web.core.snapshot().unwrap();
    let effect = |update: Value| {
        let body = update.to_string();
        let review = crate::apps::review::review(
            &state,
            crate::apps::review::Rules::of(&Settings::default(), false),
            WEB,
            body.as_bytes(),
            false,
        );
        review.ok().map(|it| it.effect(6)).map(|it| [it.restarted, it.started, it.stopped])
    };
    assert_eq!(effect(json!({"cmd": "y", "instances": 1})), Some([6, 0, 0]));
    assert_eq!(effect(json!({"autoscale": by_requests(4)})), Some([0, 0, 2]));
    assert_eq!([7, 9].map(|it| effect(json!({"instances": it}))), [Some([0, 1, 0]), None]);
}
