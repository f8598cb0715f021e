//! Strings for the list of masters.

crate::words! {
    /// Strings for the list of masters.
    MasterWords {
        masters: "Masters", "主节点 Masters";
        in_service: "In service:", "正常：";
        member_address: "Address", "地址";
        member_role: "Role", "角色";
        member_leads: "Leads", "主导的服务";
        member_lag: "Log lag", "日志延迟";
        member_version: "Version", "版本";
        role_leader: "Log leader", "日志 Leader";
        role_follower: "Follower", "Follower";
        role_observer: "Observer (no vote)", "Observer（不参与投票）";
        role_learner: "Copying data", "正在同步数据";
        role_invited: "Not started yet", "尚未启动";
        member_disk_full: "Disk full", "磁盘已满";
        new_leader: "Another master has taken over: ", "已由另一个主节点接管：";
        unreachable: "Unreachable", "失联";
    }
}
