//! UI text for an app's overview, and for an upgrade's two versions.

use console_data::{Cohort, PlannedStage, Rollout, StageSplit};
use kit::boot::Lang;
use kit::i18n::phrases::duration;
use kit::{format, say, words};
use wire::strategy::Upgrade;

words! {
    /// Strings of the overview.
    OverviewWords {
        no_check: "No health check", "未设置健康检查";
        overview: "Overview", "概览";
        rolling: "Rolling upgrade", "滚动升级";
        canary_upgrade: "Canary upgrade", "金丝雀发布";
        blue_green: "Blue/green upgrade", "蓝绿发布";
        old: "Old", "旧版本";
        new: "New", "新版本";
        canary: "Canary", "金丝雀";
        traffic: "Traffic", "流量";
        requests: "Requests", "请求";
        per_second: "/s", "/秒";
        errors: "Errors, 5 min", "错误率（5 分钟）";
        response_time: "Mean response", "平均响应时间";
        cpu: "CPU, highest", "CPU（最高）";
        memory: "Memory, highest", "内存（最高）";
        compare: "Compare", "比较";
        old_ones_stop: "old ones stop", "旧实例停止";
        until_promoted: "until promoted", "直到手动推进";
        traffic_on_old: "Traffic on old", "流量在旧版本";
        traffic_on_new: "Traffic on new", "流量在新版本";
        events: "Latest events", "最近事件";
        output: "Last log lines", "最新日志";
        no_output: "It has written nothing yet.", "尚无输出。";
        output_late: "Its agent has not answered yet.", "其节点尚未应答。";
        newest_instances: "Instances", "实例";
    }
}

/// The kind of an upgrade.
pub fn title(lang: Lang, rollout: &Rollout) -> &'static str {
    let words = OverviewWords::of(lang);
    match rollout.stages.first().map(|stage| &stage.split) {
        None => words.rolling,
        Some(StageSplit::Canary(_)) => words.canary_upgrade,
        Some(StageSplit::Blue | StageSplit::Green) => words.blue_green,
    }
}

/// What the instances of the old or the new definition are called.
pub fn side(lang: Lang, rollout: &Rollout, is_new: bool) -> &'static str {
    let words = OverviewWords::of(lang);
    match (is_new, rollout.is_canary()) {
        (false, _) => words.old,
        (true, false) => words.new,
        (true, true) => words.canary,
    }
}

/// "4 old, 1 canary with 10% of the traffic".
pub fn cohorts(lang: Lang, rollout: &Rollout) -> String {
    let (old, new) = (rollout.old.instances, rollout.new.instances);
    let noun = match (rollout.is_canary(), new) {
        (true, 1) => say!(lang, "canary", "金丝雀"),
        (true, _) => say!(lang, "canaries", "金丝雀"),
        (false, _) => say!(lang, "new", "新实例"),
    };
    match rollout.new.share.map(format::share) {
        Some(share) => say!(
            lang,
            "{old} old, {new} {noun} with {share} of the traffic",
            "{old} 个旧实例，{new} 个{noun}，承担 {share} 的流量"
        ),
        None => say!(lang, "{old} old, {new} {noun}", "{old} 个旧实例，{new} 个{noun}"),
    }
}

/// "4 of 4 healthy".
pub fn health(lang: Lang, cohort: &Cohort) -> String {
    let Cohort { healthy, instances, .. } = cohort;
    if cohort.has_health_checks {
        say!(lang, "{healthy} of {instances} healthy", "{healthy} / {instances} 健康")
    } else {
        say!(lang, "{healthy} of {instances} running", "{healthy} / {instances} 运行中")
    }
}

/// The name of a stage, and how long it lasts.
pub fn stage(lang: Lang, stage: &PlannedStage, is_last: bool) -> (String, String) {
    let words = OverviewWords::of(lang);
    let name = match &stage.split {
        StageSplit::Canary(share) => share,
        StageSplit::Blue => words.traffic_on_old,
        StageSplit::Green => words.traffic_on_new,
    };
    let length = match stage.wait_ms.map(|ms| (ms, duration(lang, ms))) {
        None => words.until_promoted.to_owned(),
        Some((0, _)) if is_last => words.old_ones_stop.to_owned(),
        Some((_, time)) => say!(lang, "for {time}", "持续 {time}"),
    };
    (name.to_owned(), length)
}

/// What a promotion leads to: "Promote to 50%".
pub fn promotion(lang: Lang, rollout: &Rollout) -> String {
    match rollout.stages.get(rollout.current + 1).map(|stage| &stage.split) {
        Some(StageSplit::Canary(share)) => say!(lang, "Promote to {share}", "推进到 {share}"),
        Some(StageSplit::Blue | StageSplit::Green) => {
            say!(lang, "Promote: switch traffic", "推进：切换流量")
        }
        None => say!(lang, "Promote: finish", "推进：完成升级"),
    }
}

/// Says in the review how the instances will be replaced; `None` for a rolling upgrade.
pub fn staging(lang: Lang, upgrade: &Upgrade) -> Option<String> {
    match upgrade {
        Upgrade::Rolling {} => None,
        Upgrade::Canary { steps, .. } => {
            let share = format::share(steps.first()?.share);
            Some(say!(
                lang,
                "This is a canary upgrade: it begins with {share} of the instances, and is rolled back if they fail.",
                "这是金丝雀发布：先更新 {share} 的实例，失败时自动回滚。"
            ))
        }
        Upgrade::BlueGreen { .. } => Some(say!(
            lang,
            "This is a blue/green upgrade: the new instances start beside the old ones before the traffic switches.",
            "这是蓝绿发布：新实例先与旧实例并行启动，再切换流量。"
        )),
    }
}

/// "3 running, no health check".
pub fn unchecked(lang: Lang, running: u32) -> String {
    say!(lang, "{running} running, no health check", "{running} 个运行中，未设置健康检查")
}

/// "All 300 instances".
pub fn all_instances(lang: Lang, count: u64) -> String {
    let count = format::count(count);
    say!(lang, "All instances ({count})", "全部实例（{count}）")
}
