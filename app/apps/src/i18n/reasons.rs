//! Uses the launch queue's data to explain why no agent can run an app's next instance.

use kit::boot::Lang;
use serde_json::Value;
use wire::marathon::QueueItem;

use super::phrases::reject_reason;

/// Explains why an instance cannot be placed, such as "port 9 is outside 31000–32000". Falls back to the generic text
/// for `reason`.
pub fn unplaced(lang: Lang, item: &QueueItem, reason: &str) -> String {
    let exact = match reason {
        "UnfulfilledConstraint" => constraint(lang, &item.app.constraints),
        "InsufficientPorts" => port(lang, item),
        _ => None,
    };
    exact.unwrap_or_else(|| reject_reason(lang, reason))
}

fn constraint(lang: Lang, constraints: &[Vec<String>]) -> Option<String> {
    let to_text = |words: &Vec<String>| words.join(":").trim_end_matches(':').to_owned();
    let all: Vec<String> = constraints.iter().map(to_text).collect();
    let text = match (lang, constraints) {
        (_, []) => return None,
        (Lang::En, [only]) if is_unique_host(only) => "every agent already runs one",
        (Lang::ZhCn, [only]) if is_unique_host(only) => "每个 Agent 上都已有一个实例",
        (Lang::En, [_]) => "no agent meets the constraint",
        (Lang::En, _) => "no agent meets all constraints",
        (Lang::ZhCn, _) => "没有满足约束的 Agent",
    };
    Some(match lang {
        Lang::En => format!("{text} ({})", all.join(", ")),
        Lang::ZhCn => format!("{text}（{}）", all.join("，")),
    })
}

fn is_unique_host(constraint: &[String]) -> bool {
    matches!(constraint, [field, operator, ..] if field == "hostname" && operator == "UNIQUE")
}

fn port(lang: Lang, item: &QueueItem) -> Option<String> {
    let offered = offered_ports(item);
    let (first, last) =
        (offered.iter().map(|range| range.0).min()?, offered.iter().map(|range| range.1).max()?);
    let is_free = |port: &u64| offered.iter().any(|range| (range.0..=range.1).contains(port));
    let wanted = fixed_ports(item).into_iter().find(|port| !is_free(port))?;
    Some(match (lang, (first..=last).contains(&wanted)) {
        (Lang::En, false) => format!("port {wanted} is outside {first}–{last}"),
        (Lang::En, true) => format!("port {wanted} is in use on every agent"),
        (Lang::ZhCn, false) => format!("端口 {wanted} 不在 {first}–{last} 范围内"),
        (Lang::ZhCn, true) => format!("端口 {wanted} 在每个 Agent 上都已被占用"),
    })
}

/// The host ports that an instance requires.
fn fixed_ports(item: &QueueItem) -> Vec<u64> {
    let container = item.app.container.iter().flat_map(|container| &container.port_mappings);
    let mapped = container.flatten().filter_map(|mapping| mapping.host_port);
    let defined = item.app.port_definitions.iter().flatten().map(|definition| definition.port);
    let defined = defined.filter(|_| item.app.require_ports);
    mapped.chain(defined).filter(|port| *port > 0).map(u64::from).collect()
}

/// The port ranges in the agents' latest offers.
fn offered_ports(item: &QueueItem) -> Vec<(u64, u64)> {
    let offers = item.last_unused_offers.iter().flatten();
    let resources = offers.flat_map(|unused| &unused.offer.resources);
    let ports = resources.filter(|resource| resource["name"] == "ports");
    let ranges = ports.filter_map(|resource| resource["ranges"].as_array()).flatten();
    let ends = |range: &Value| Some((range["begin"].as_u64()?, range["end"].as_u64()?));
    ranges.filter_map(ends).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wire::marathon::{PortDefinition, UnusedOffer};

    use super::*;

    fn item_requiring_port(port: u16) -> QueueItem {
        let mut item = QueueItem::default();
        item.app.require_ports = true;
        item.app.port_definitions =
            Some(vec![PortDefinition { port, ..PortDefinition::default() }]);
        let mut offer = UnusedOffer::default();
        let ranges = json!([{"begin": 31000, "end": 31004}, {"begin": 31006, "end": 32000}]);
        offer.offer.resources = vec![json!({"name": "ports", "role": "*", "ranges": ranges})];
        item.last_unused_offers = Some(vec![offer]);
        item
    }

    #[test]
    fn port_explanations_name_the_port_and_why_it_is_unavailable() {
        let explain = |port| unplaced(Lang::En, &item_requiring_port(port), "InsufficientPorts");
        assert_eq!(explain(9), "port 9 is outside 31000–32000");
        assert_eq!(explain(31005), "port 31005 is in use on every agent");
        assert_eq!(explain(0), "too few ports are free");
    }

    #[test]
    fn constraint_explanations_include_the_constraint() {
        let explain = |words: &[&str]| {
            let mut item = QueueItem::default();
            item.app.constraints = vec![words.iter().map(ToString::to_string).collect()];
            unplaced(Lang::En, &item, "UnfulfilledConstraint")
        };
        assert_eq!(
            explain(&["hostname", "UNIQUE", ""]),
            "every agent already runs one (hostname:UNIQUE)"
        );
        assert_eq!(explain(&["rack", "LIKE", "b"]), "no agent meets the constraint (rack:LIKE:b)");
    }
}
