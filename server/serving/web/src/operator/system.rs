//! Load and memory of this machine. Values that cannot be read are left out.

use std::collections::BTreeMap;

/// Response of `/system/stats.json`.
pub fn stats() -> BTreeMap<String, serde_json::Value> {
    let loads = loads().into_iter().map(|(name, load)| (format!("avg_{name}"), load.into()));
    loads.chain(sizes().map(|(name, size)| (name.to_owned(), size.into()))).collect()
}

/// The `system/…` metrics of `/metrics/snapshot`.
pub fn metrics() -> BTreeMap<String, f64> {
    let all = sizes().map(|(name, size)| (name, size as f64)).chain(loads());
    all.map(|(name, value)| (format!("system/{name}"), value)).collect()
}

fn loads() -> Vec<(&'static str, f64)> {
    let text = std::fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let named = ["load_1min", "load_5min", "load_15min"].into_iter().zip(text.split_whitespace());
    named.filter_map(|(name, value)| Some((name, value.parse().ok()?))).collect()
}

fn sizes() -> impl Iterator<Item = (&'static str, u64)> {
    let memory = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let bytes = |key: &str| {
        let line = memory.lines().find_map(|line| line.strip_prefix(key))?;
        Some(line.split_whitespace().next()?.parse::<u64>().ok()? * 1_024)
    };
    let sizes = [
        ("cpus_total", std::thread::available_parallelism().ok().map(|cpus| cpus.get() as u64)),
        ("mem_total_bytes", bytes("MemTotal:")),
        ("mem_free_bytes", bytes("MemFree:")),
    ];
    sizes.into_iter().filter_map(|(name, size)| Some((name, size?)))
}
