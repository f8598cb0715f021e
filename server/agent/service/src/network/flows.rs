//! Makes the kernel forget where it has led a flow, once that instance is no longer ready.
//!
//! A UDP flow would stay there for as long as its client sends, and a connection that a lost machine has not answered would
//! try it for two minutes. Their next packets meet the rules again. Open connections are left alone.

use anyhow::Result;
use overlay::rules::Rules;
use overlay::{Plan, Transport};
use tracing::debug;

use super::programs::CONNTRACK;

pub(super) async fn end_stale(rules: &Rules, before: Option<&Rules>, plan: &Plan) -> Result<()> {
    let mut kinds = vec![(Transport::Udp, "-p udp")];
    if before.is_some_and(|it| rules.withdraw_any_of(it)) {
        kinds.insert(0, (Transport::Tcp, "-p tcp --state SYN_SENT"));
    }
    for (by, kind) in kinds {
        let listing = CONNTRACK.run(&format!("-L {kind} --orig-src {}", plan.subnet)).await?;
        for [front, backend] in rules.stale_flows(by, before, plan, &listing) {
            let to = format!("--orig-dst {} --orig-port-dst {}", front.ip(), front.port());
            let from = format!("--reply-src {} --reply-port-src {}", backend.ip(), backend.port());
            if let Err(error) = CONNTRACK.run(&format!("-D {kind} {to} {from}")).await {
                debug!("a flow seems to have just expired: {error:#}");
            }
        }
    }
    Ok(())
}
