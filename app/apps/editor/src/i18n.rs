//! Strings for a pasted compose file.

use kit::boot::Lang;
use kit::words;
use wording::say;

words! {
    /// Strings for a pasted compose file.
    ComposeWords {
        offer: "Paste a compose file or docker run", "粘贴 Compose 文件或 docker run";
        back: "Back to a single application", "返回单个应用";
        label: "Compose file or docker run line", "Compose 文件或 docker run 命令";
        empty: "Paste a compose file or a docker run line into the editor.", "请把 Compose 文件或 docker run 命令粘贴到编辑器中。";
        made: "Will be created, in this order", "将按此顺序创建";
        group: "Group", "分组";
        asked: "Not in the file", "文件中缺少的内容";
        content: "Paste the content of this file", "请粘贴此文件的内容";
        secret: "Secret", "密钥";
        volume: "Volume", "卷";
        ports: "Published ports", "发布的端口";
        lands: "Fits on", "可放在";
        step: "Job that the deployment waits for", "部署会等待的作业";
        on_demand: "Job that does not start by itself: run it under Jobs", "不会自行启动的作业，请在“作业”页面运行";
        scheduled: "Job with the schedule", "定时作业";
        differs: "Left out or different", "被忽略或有所不同";
        fits: "Where it fits", "能否容纳";
        create: "Create All", "全部创建";
    }
}

pub fn line(lang: Lang, number: usize) -> String {
    say!(lang, "Line {number}", "第 {number} 行")
}

pub fn warnings(lang: Lang, count: usize) -> String {
    say!(lang, "Warnings: {count}", "{count} 条警告")
}
