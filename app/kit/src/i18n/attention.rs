//! The panel "Needs attention". Its sentences are shared with the command line.

pub use wording::attention::*;

crate::words! {
    /// Strings for the panel "Needs attention".
    AttentionWords {
        title: "Needs attention", "需要关注";
        nothing: "Nothing needs attention", "没有需要关注的问题";
        details: "Details", "详情";
        last_lines: "Last lines of output", "最后几行输出";
        instance: "Instance", "实例";
        all_reasons: "All reasons", "全部原因";
    }
}
