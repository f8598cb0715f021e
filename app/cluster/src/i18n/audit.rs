//! Strings of the audit page.

kit::words! {
    /// Strings for the audit page.
    AuditWords {
        title: "Audit trail", "审计日志";
        when: "When", "时间";
        user: "User", "用户";
        address: "Address", "来源地址";
        what: "What", "操作";
        search: "App, agent or other name", "应用、节点或其他名称";
        outcome: "Outcome", "结果";
        any: "Any", "全部";
        done: "Done", "成功";
        refused: "Refused", "已拒绝";
        failed: "Failed", "失败";
        unknown: "Unknown", "未知";
        filter: "Filter", "筛选";
        change: "View change", "查看变更";
        newest: "Newest", "最新";
        older: "Older", "更早";
        empty: "No entries found. User and address have to be typed in full.", "没有找到记录。用户和来源地址需要完整输入。";
        incomplete: "This master could not store some of its history, so entries may be missing.", "此 Master 未能保存部分历史，记录可能不完整。";
    }
}
