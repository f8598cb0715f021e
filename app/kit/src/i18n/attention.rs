//! The panel "Needs attention". Its sentences are shared with the command line.

pub use wording::attention::*;

crate::words! {
    /// Strings for the panel "Needs attention".
    AttentionWords {
        title: "Needs attention", "需要关注";
        nothing: "Nothing needs attention", "没有需要关注的问题";
        no_app: "No application needs attention", "没有需要关注的应用";
        no_machine: "No machine needs attention", "没有需要关注的机器";
        of_apps: "More about applications: ", "其他应用问题：";
        of_machines: "More about machines: ", "其他机器问题：";
        muted: "Muted: ", "已静音：";
        mute: "Mute…", "静音…";
        details: "Details", "详情";
        see_agent: "See the agent", "查看节点";
        last_lines: "Last lines of output", "最后几行输出";
        instance: "Instance", "实例";
        all_reasons: "All reasons", "全部原因";
    }
}
