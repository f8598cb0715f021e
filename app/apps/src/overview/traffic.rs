//! Names the charts of an app's traffic, which come before those of its use.

use kit::components::{Measure, Traffic};
use kit::words;

words! {
    /// The names of the charts.
    ChartWords {
        requests: "Requests", "请求";
        errors: "Errors (5xx)", "错误（5xx）";
        time: "Response time", "响应时间";
        connections: "Connections", "连接";
        failures: "Failed connections", "连接失败";
        no_requests: "No requests", "没有请求";
        folded: "Disk and network", "磁盘和网络";
        note: "The traffic of all instances; CPU and memory of the busiest", "流量为全部实例之和，CPU 和内存为最繁忙的实例";
    }
}

/// For so many of [`console_data::Charts::traffic`].
pub(super) fn charts(count: usize) -> Traffic {
    let words = ChartWords::here();
    let [rate, errors] = if count == 3 {
        [words.requests, words.errors]
    } else {
        [words.connections, words.failures]
    };
    let all = [
        (rate, "traffic-requests", "/s", 1),
        (errors, "traffic-errors", " %", 1),
        (words.time, "traffic-time", " ms", 10),
    ];
    let measures =
        all.into_iter().take(count).enumerate().map(|(at, (name, hook, unit, least))| Measure {
            at,
            name,
            hook,
            unit,
            least,
            excuse: words.no_requests,
        });
    Traffic { measures: measures.collect(), folded: words.folded, note: words.note }
}
