//! UI text for an app's addresses and for its strategy (upgrade, rebalancing and drain settings).

use kit::boot::Lang;
use kit::{say, words};
use wire::strategy::MAX_SECONDS;

use crate::strategy_form::Expected;

words! {
    /// Strings about an app's addresses and its strategy.
    TrafficWords {
        addresses: "Address", "访问地址";
        copy_address: "Copy address", "复制地址";
        through_balancer: "Through the balancer", "经由负载均衡器";
        endpoint: "Directly, until the instance is replaced", "直接访问（实例替换后会改变）";
        only_new: "Only the new version", "仅访问新版本";
        no_endpoint: "No instance is ready for requests.", "尚无可接收请求的实例。";
        service_port: "Service port", "服务端口";
        virtual_host: "By name", "通过域名";
        unserved_domain: "No balancer serves it.", "没有负载均衡器为其服务。";
        check_domain: "Checks and HTTPS", "检查结果和 HTTPS";
        add_domain: "Add a domain…", "添加域名…";
        other_addresses: "Other addresses", "其他地址";
        no_balancer: "No balancer runs. Start ekiden lb to get an address that stays the same.", "没有运行中的负载均衡器。启动 ekiden lb 即可获得固定地址。";
        unknown_balancer: "No balancer has said where it listens.", "还没有负载均衡器报告其地址。";
        blocked: "A balancer cannot serve this port. Its log says why.", "有负载均衡器无法提供此端口，原因见其日志。";
        network: "On the cluster's network", "集群网络";
        network_help: "For apps on the network ekiden. A name without a dot works within its group.", "供 ekiden 网络中的应用使用。不带点的名称仅在本应用组内有效。";
        dns_name: "Name in the cluster", "集群内域名";
        dns_help: "For clients of ekiden dns, in its default domain.", "供 ekiden dns 的客户端使用，此处为默认域。";
        no_name_server: "Resolves once ekiden dns runs.", "运行 ekiden dns 后即可解析。";
        draining: "Draining", "排空中";
        draining_help: "Stops once its open requests have finished", "请求处理完毕后停止";
        strategy: "Strategy", "策略";
        applies: "Saving does not restart any instances. An upgrade in progress keeps its current steps.",
            "保存不会重启任何实例。进行中的升级仍按原步骤执行。";
        upgrade: "Upgrades", "升级方式";
        rolling: "Rolling", "滚动升级";
        rolling_help: "Replaces instances within the limits of the definition's upgradeStrategy.", "在定义中 upgradeStrategy 的限度内逐步替换实例。";
        canary: "Canary", "金丝雀";
        canary_help: "Gives the new version a growing share of the traffic, and rolls back if it fails.",
            "逐步提高新版本的比例，失败时自动回滚。";
        blue_green: "Blue/green", "蓝绿";
        blue_green_help: "Runs both versions in full, then switches traffic. Needs ekiden lb and twice the resources.", "同时完整运行两个版本，再切换流量。需要 ekiden lb 和双倍资源。";
        share: "Share (%)", "比例（%）";
        add_step: "Add a step", "添加步骤";
        remove_step: "Remove step", "删除步骤";
        step_wait: "Wait (seconds)", "等待（秒）";
        manual: "Manual", "手动推进";
        steps_help: "Leave a wait empty to promote that step manually. The remaining instances are upgraded after the last step.", "等待时间留空则需手动推进该步骤。最后一步之后升级其余实例。";
        switch_wait: "Wait before the switch (seconds)", "切换前等待（秒）";
        switch_wait_help: "Leave empty to promote manually.", "留空则需手动推进。";
        keep: "Keep old instances (seconds)", "保留旧实例（秒）";
        keep_help: "How long they keep running after the switch.", "切换后旧实例继续运行的时间。";
        timeout: "Time to become ready (seconds)", "就绪时限（秒）";
        timeout_help: "The upgrade is rolled back if new instances take longer.", "新实例超时未就绪则回滚升级。";
        drain: "Drain time (seconds)", "排空时间（秒）";
        drain_help: "How long to wait for requests through ekiden lb to finish before killing an instance.", "终止实例前，等待经由 ekiden lb 的请求结束的最长时间。";
        rebalance: "Rebalance instances when a machine joins or returns", "有机器加入或恢复时重新均衡实例";
        save: "Save Strategy", "保存策略";
        discard: "Discard Changes", "放弃更改";
        in_effect: "This strategy is in effect.", "此策略已生效。";
        unsaved: "Not saved yet.", "尚未保存。";
    }
}

/// The heading for one of an app's ports. Ports are numbered from 0, as in the app's load balancer labels.
pub fn port(lang: Lang, index: usize) -> String {
    match lang {
        Lang::En => format!("Port {index}"),
        Lang::ZhCn => format!("端口 {index}"),
    }
}

/// Says how many further addresses are not listed.
pub fn more_addresses(lang: Lang, count: usize) -> String {
    say!(lang, "and {count} more", "另有 {count} 个")
}

/// Says how to get one of the balancers, which serve `groups`, to serve the app.
pub fn needs_group(lang: Lang, groups: &[String]) -> String {
    let groups = groups.join(if lang == Lang::En { " or " } else { " 或 " });
    say!(
        lang,
        "No balancer serves it. Set the label HAPROXY_GROUP to {groups}.",
        "没有负载均衡器为其服务。请将标签 HAPROXY_GROUP 设为 {groups}。"
    )
}

/// The heading of a canary step, counted from 1.
pub fn step(lang: Lang, number: usize) -> String {
    match lang {
        Lang::En => format!("Step {number}"),
        Lang::ZhCn => format!("第 {number} 步"),
    }
}

/// The notification shown after an app's strategy has been saved.
pub fn saved(lang: Lang, app: &str) -> String {
    match lang {
        Lang::En => format!("Saved the strategy of {app}."),
        Lang::ZhCn => format!("已保存 {app} 的策略。"),
    }
}

/// The validation message shown below an invalid field of the strategy form.
pub fn expected(lang: Lang, expected: Expected) -> String {
    match (lang, expected) {
        (Lang::En, Expected::Upgrade) => "Choose an upgrade type.".to_owned(),
        (Lang::En, Expected::PercentAbove(min)) => {
            format!("Enter a number above {min} and at most 100.")
        }
        (Lang::En, Expected::NoFurtherStep) => {
            "An earlier step reaches 100%. Remove this one.".to_owned()
        }
        (Lang::En, Expected::SecondsFrom(min)) => {
            format!("Enter a whole number from {min} to {MAX_SECONDS} (one week).")
        }
        (Lang::ZhCn, Expected::Upgrade) => "请选择升级方式。".to_owned(),
        (Lang::ZhCn, Expected::PercentAbove(min)) => {
            format!("请输入大于 {min} 且不超过 100 的数。")
        }
        (Lang::ZhCn, Expected::NoFurtherStep) => "前面的步骤已达到 100%，请删除此步骤。".to_owned(),
        (Lang::ZhCn, Expected::SecondsFrom(min)) => {
            format!("请输入 {min} 到 {MAX_SECONDS}（一周）之间的整数。")
        }
    }
}
