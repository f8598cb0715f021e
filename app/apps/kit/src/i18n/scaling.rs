//! Strings for apps that scale themselves.

use kit::words;

words! {
    /// Strings for apps that scale themselves.
    ScalingWords {
        automatic: "Scale automatically", "自动扩缩容";
        scales_itself: "Scales itself", "自动扩缩容";
        min: "At least", "最少实例数";
        max: "At most", "最多实例数";
        metric: "By", "依据";
        cpu: "CPU (%)", "CPU（%）";
        requests: "Requests in flight", "并发请求数";
        target: "Target per instance", "每个实例的目标值";
        delay: "Scale down after (seconds)", "缩容前等待（秒）";
        help: "It rises at once, and falls when the load has stayed lower for that long. CPU is in percent of what an instance reserves; requests are counted at the load balancers. With at least 0, it sleeps after that long without a request, and the next one wakes it.", "负载升高时立即扩容，负载持续较低达到该时长后才缩容。CPU 按实例预留量的百分比计算；请求数由负载均衡器统计。最少实例数为 0 时，无请求达到该时长即休眠，下一个请求会唤醒它。";
    }
}
