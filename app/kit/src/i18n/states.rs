//! The names of task states, which are the same on every page of both consoles.

use crate::boot::Lang;
use crate::format::short_state;

/// "Running" for `TASK_RUNNING`. A state of a later version keeps its spelling.
pub fn task_state(lang: Lang, state: &str) -> String {
    let (en, zh) = match short_state(state) {
        "STAGING" => ("Staging", "准备中"),
        "STARTING" => ("Starting", "启动中"),
        "RUNNING" => ("Running", "运行中"),
        "KILLING" => ("Killing", "终止中"),
        "FINISHED" => ("Finished", "已完成"),
        "FAILED" => ("Failed", "失败"),
        "KILLED" => ("Killed", "已终止"),
        "ERROR" => ("Error", "错误"),
        "LOST" => ("Lost", "丢失"),
        "DROPPED" => ("Dropped", "已丢弃"),
        "UNREACHABLE" => ("Unreachable", "失联"),
        "GONE" => ("Gone", "已移除"),
        "GONE_BY_OPERATOR" => ("Marked gone", "已永久移除"),
        "UNKNOWN" => ("Unknown", "未知"),
        other => (other, other),
    };
    if lang == Lang::En { en } else { zh }.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_state_is_translated_and_an_unknown_one_is_kept() {
        assert_eq!(task_state(Lang::En, "TASK_RUNNING"), "Running");
        assert_eq!(task_state(Lang::ZhCn, "TASK_FAILED"), "失败");
        assert_eq!(task_state(Lang::ZhCn, "TASK_FROZEN"), "FROZEN");
    }
}
