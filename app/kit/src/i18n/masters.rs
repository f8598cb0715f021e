//! Strings for the list of masters, and for their failures.

use console_data::Quorum;

use super::phrases::duration;
use crate::boot::Lang;

crate::words! {
    /// Strings for the list of masters.
    MasterWords {
        masters: "Masters", "主节点 Masters";
        leader: "Leader", "当前主节点";
        in_service: "In service:", "正常：";
        member_address: "Address", "地址";
        member_role: "Role", "角色";
        member_leads: "Leads", "主导的服务";
        member_lag: "Log lag", "日志延迟";
        member_version: "Ekiden version", "Ekiden 版本";
        role_leader: "Log leader", "日志领导者";
        role_follower: "Log follower", "日志跟随者";
        role_observer: "Observer (no vote)", "观察者（不参与投票）";
        role_learner: "Copying data", "正在同步数据";
        role_invited: "Not started yet", "尚未启动";
        member_disk_full: "Disk full", "磁盘已满";
        member_lacks_session: "No session", "没有会话";
        new_leader: "Another master has taken over: ", "已由另一个主节点接管：";
        unreachable: "Unreachable", "失联";
        no_answer: "This master does not answer.", "此主节点没有响应。";
        other_masters: "Unless a form is open, the page moves to a master that does:", "若没有打开的表单，本页将转到有响应的主节点：";
        reconnected: "Reconnected.", "已重新连接。";
        no_quorum: "No quorum", "未达法定数量";
        runs: "Runs", "运行中";
        silent: "Does not answer", "无响应";
        no_quorum_effect: "Tasks keep running, but nothing can be changed, and tasks that fail are not replaced.", "任务继续运行，但无法进行任何更改，失败的任务也不会被替换。";
        no_quorum_cure: "Start the masters that do not answer, or repair the network between them. If they are gone for good, stop this one and run ekiden recover.", "请启动无响应的主节点，或修复它们之间的网络。如果它们已永久丢失，请停止本节点并运行 ekiden recover。";
    }
}

/// "The data shown is 12 s old."
pub fn age(lang: Lang, ms: u64) -> String {
    let age = duration(lang, ms);
    match lang {
        Lang::En => format!("The data shown is {age} old."),
        Lang::ZhCn => format!("显示的是 {age}前的数据。"),
    }
}

/// "1 of 3 masters runs, 2 are needed."
pub fn too_few(lang: Lang, quorum: &Quorum) -> String {
    let (running, all, needed) = (quorum.running(), quorum.voters.len(), quorum.needed());
    match lang {
        Lang::En if running == 1 => format!("1 of {all} masters runs, {needed} are needed."),
        Lang::En => format!("{running} of {all} masters run, {needed} are needed."),
        Lang::ZhCn => format!("{all} 个主节点中只有 {running} 个在运行，至少需要 {needed} 个。"),
    }
}
