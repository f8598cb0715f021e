//! Strings for the instance list, the task page, the kill dialog and failure reasons.

use kit::boot::Lang;
use kit::words;

words! {
    /// Strings about instances.
    InstanceWords {
        select: "Select", "选择";
        select_all: "Select all instances on this page", "选择本页全部实例";
        kill: "Kill", "终止 Kill";
        kill_and_scale: "Kill & Scale", "终止并缩容 Kill & Scale";
        kill_title: "Kill Instances", "终止实例";
        kill_scale_title: "Kill Instances and Scale", "终止实例并缩容";
        kill_force: "Stop Current Deployment and Scale", "停止当前部署并缩容";
        none_found: "No instance matches your filter.", "没有符合筛选条件的实例。";
        task: "Task", "任务";
        task_unknown: "There is no record of this task", "没有此任务的记录";
        task_unknown_text: "It ended too long ago, or never ran.", "它早已结束，或从未运行。";
        back_to_app: "Return to the Application", "返回应用";
        state: "State", "状态";
        health: "Health", "健康状况";
        host: "Host", "主机";
        endpoints: "Endpoints", "访问地址";
        addresses: "IP Addresses", "IP 地址";
        role: "Role", "角色";
        region: "Region", "区域";
        zone: "Zone", "可用区";
        staged_at: "Staged", "开始准备";
        started_at: "Started", "开始运行";
        ended_at: "Ended", "结束";
        version: "Version", "版本";
        attempt: "Attempt", "第几次启动";
        mesos_details: "Mesos details", "Mesos 详情";
        sandbox: "Sandbox", "沙箱 Sandbox";
        message: "Message", "消息";
        failure: "Why it ended", "结束原因";
        earlier: "This instance has failed before:", "此实例之前失败过：";
        checks: "Health Check Results", "健康检查结果";
        last_success: "Last success", "上次成功";
        last_failure: "Last failure", "上次失败";
        failures_in_a_row: "Failures in a row", "连续失败次数";
        last_lines: "Last lines of its output", "输出的最后几行";
    }
}

/// "2 selected".
pub fn selected(lang: Lang, count: usize) -> String {
    match lang {
        Lang::En => format!("{count} selected"),
        Lang::ZhCn => format!("已选择 {count} 个"),
    }
}

/// Explains what a kill will do: the instances are replaced, or the app is scaled down.
pub fn kill_question(lang: Lang, count: usize, scales_to: Option<u32>) -> String {
    match (lang, scales_to) {
        (Lang::En, None) if count == 1 => {
            "Kill this instance? A new one takes its place.".to_owned()
        }
        (Lang::En, None) => format!("Kill these {count} instances? New ones take their place."),
        (Lang::En, Some(remaining)) if count == 1 => {
            format!("Kill this instance and scale the application to {remaining}?")
        }
        (Lang::En, Some(remaining)) => {
            format!("Kill these {count} instances and scale the application to {remaining}?")
        }
        (Lang::ZhCn, None) => format!("终止这 {count} 个实例？会启动新的实例来替代。"),
        (Lang::ZhCn, Some(remaining)) => {
            format!("终止这 {count} 个实例，并将应用缩容到 {remaining} 个？")
        }
    }
}

/// "Killing 2 instances."
pub fn killing(lang: Lang, count: usize) -> String {
    match lang {
        Lang::En if count == 1 => "Killing 1 instance.".to_owned(),
        Lang::En => format!("Killing {count} instances."),
        Lang::ZhCn => format!("正在终止 {count} 个实例。"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kill_prompt_says_whether_instances_are_replaced_or_scaled_down() {
        assert_eq!(
            kill_question(Lang::En, 2, Some(1)),
            "Kill these 2 instances and scale the application to 1?"
        );
        assert_eq!(
            kill_question(Lang::En, 1, None),
            "Kill this instance? A new one takes its place."
        );
    }
}
