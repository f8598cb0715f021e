//! Strings of the palette. Its commands and pages are found by their names in both languages, whichever is shown.

use crate::boot::Lang;
use crate::say;
use crate::{format, words};

words! {
    /// Strings of the palette.
    PaletteWords {
        results: "Results", "搜索结果";
        example: "Try a name, a task id, or “scale web 3”.", "可输入名称、任务 ID，或“扩缩容 web 3”。";
        nothing: "Nothing found.", "没有找到任何内容。";
        similar: "Nothing matches exactly. These are similar.", "没有完全匹配的结果，以下是相近的内容。";
        needs_name: "Now type the name.", "请继续输入名称。";
        not_allowed: "Your role does not allow this command.", "你的角色不能使用此命令。";
        failed: "The cluster cannot be searched right now.", "暂时无法搜索集群。";
        narrow: "Type more to find them", "请输入更多内容以缩小范围";
        show: "Show", "显示";
        page: "Page", "页面";
        command: "Command", "命令";
        app: "Application", "应用";
        group: "Group", "应用组";
        job: "Job", "作业";
        domain: "Domain", "域名";
        volume: "Volume", "卷";
        secret: "Secret", "密钥";
        section: "Manual", "手册";
        agent: "Agent", "节点";
        task: "Task", "任务";
        ended_task: "Ended task", "已结束的任务";
        more_apps: "More applications", "更多应用";
        more_groups: "More groups", "更多应用组";
        more_jobs: "More jobs", "更多作业";
        more_domains: "More domains", "更多域名";
        more_volumes: "More volumes", "更多卷";
        more_secrets: "More secrets", "更多密钥";
        more_sections: "More in the manual", "手册中的更多内容";
        more_agents: "More agents", "更多节点";
        more_tasks: "More tasks", "更多任务";
        scale: "Scale", "扩缩容";
        logs: "Logs", "日志";
        edit: "Edit", "编辑";
        restart: "Restart", "重启";
        suspend: "Suspend", "停用";
        destroy: "Destroy", "销毁";
        history: "History", "历史";
        terminal: "Terminal", "终端";
        kill: "Kill", "终止";
        drain: "Drain", "排空";
        deactivate: "Deactivate", "停用";
        reactivate: "Reactivate", "重新启用";
        create: "Create Application…", "创建应用…";
        create_json: "Create application from JSON…", "从 JSON 创建应用…";
        set_secret: "Set Secret…", "设置密钥…";
        add_user: "Add User…", "添加用户…";
        set_password: "Change Password…", "修改密码…";
        add_token: "Create Token…", "创建令牌…";
        manual: "Help and Manual", "帮助与手册";
        light: "Switch to the light theme", "切换到浅色主题";
        dark: "Switch to the dark theme", "切换到深色主题";
        system: "Switch to the system's theme", "切换到系统主题";
        other_language: "切换到中文 (Chinese language)", "Switch to English（语言）";
    }
}

/// "Scale /web to 3".
pub(crate) fn scale_to(lang: Lang, app: &str, instances: u32) -> String {
    let instances = format::count(instances.into());
    say!(lang, "Scale {app} to {instances}", "扩缩容 {app} 到 {instances} 个实例")
}
