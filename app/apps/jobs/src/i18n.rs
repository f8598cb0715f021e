//! Strings for the Jobs page.

use kit::boot::Lang;
use kit::i18n::phrases::duration;
use kit::{format, say, words};
use wire::jobs::{Definition, Overlap, Run, State, Trigger};
pub use wording::jobs::{state, when};

words! {
    /// Strings for the Jobs page.
    JobWords {
        job: "Job", "作业";
        schedule: "Schedule", "计划";
        next_run: "Next run", "下次运行";
        last_runs: "Last 20 runs", "最近 20 次";
        last_run: "Last run", "上次运行";
        height: "Height is duration", "高度表示耗时";
        output_withheld: "A viewer cannot read what a job prints, since that may be a dump of data.", "只读用户不能读取作业的输出，因为其中可能有导出的数据。";
        paused: "Paused", "已暂停";
        idle: "Idle", "空闲";
        active: "Active", "进行中";
        none: "No jobs yet", "还没有作业";
        none_found: "No job matches", "没有符合条件的作业";
        gone: "There is no such job", "此作业不存在";
        about: "A job runs a command until it ends: once, on a schedule, or after other jobs.", "作业会把一条命令运行到结束：可以运行一次、按计划运行，或在其他作业之后运行。";
        runs: "Runs", "运行记录";
        run: "Run", "运行";
        due: "Due", "时间";
        result: "Result", "结果";
        took: "Took", "耗时";
        never_run: "It has not run yet", "尚未运行过";
        run_gone: "This run is not kept any more", "此次运行的记录已不再保留";
        both: "Both", "全部";
        sandbox: "Sandbox", "沙箱";
        download: "Download", "下载";
        definition: "Definition", "定义";
        run_now: "Run now", "立即运行";
        stop: "Stop", "停止";
        pause: "Pause schedule", "暂停计划";
        resume: "Resume schedule", "恢复计划";
        edit: "Edit", "编辑";
        remove: "Remove", "删除";
        create: "Create Job", "创建作业";
        remove_title: "Remove Job", "删除作业";
        remove_help: "Its active runs are stopped, and the record of all its runs is lost.", "进行中的运行将被停止，全部运行记录也将丢失。";
        changed: "Somebody has changed this job meanwhile. Close this dialog and open it again.", "此作业已被他人更改。请关闭此对话框后重新打开。";
        taken: "A job or an application has this ID. Choose another.", "已有作业或应用使用此 ID，请换一个。";
    }
}

/// The word for one of the list's states.
pub fn standing(lang: Lang, name: &str) -> &'static str {
    let words = JobWords::of(lang);
    match name {
        "failed" => state(lang, State::Failed),
        "active" => words.active,
        "paused" => words.paused,
        _ => words.idle,
    }
}

pub fn overlap(lang: Lang, overlap: Overlap) -> String {
    match overlap {
        Overlap::Skip => say!(lang, "Overlapping runs are skipped", "跳过重叠的运行"),
        Overlap::Queue => say!(lang, "Overlapping runs wait", "重叠的运行排队等待"),
        Overlap::Replace => say!(lang, "A new run replaces the old", "新的运行替换旧的运行"),
        Overlap::Allow => say!(lang, "Runs may overlap", "允许同时运行"),
    }
}

/// "2 attempts · At most 10 min · Runs may overlap"
pub fn rules(lang: Lang, job: &Definition) -> String {
    let attempts = match job.retries.unwrap_or(0).saturating_add(1) {
        0 => say!(lang, "Any number of attempts", "尝试次数不限"),
        1 => say!(lang, "1 attempt", "尝试 1 次"),
        count => say!(lang, "{count} attempts", "最多尝试 {count} 次"),
    };
    let deadline = job.deadline_seconds.map(|it| duration(lang, u64::from(it) * 1_000));
    let deadline =
        deadline.map(|it| say!(lang, " · At most {it}", " · 最长 {it}")).unwrap_or_default();
    let rule = job.schedules.first().and_then(|it| it.overlap).or(job.overlap).unwrap_or_default();
    format!("{attempts}{deadline} · {}", overlap(lang, rule))
}

/// "in 58 min"
pub fn until(lang: Lang, ms: u64) -> String {
    let left = wording::attention::roughly(lang, ms);
    if ms < 60_000 {
        say!(lang, "within a minute", "一分钟内")
    } else {
        say!(lang, "in {left}", "{left}后")
    }
}

/// "18 succeeded, 2 failed"
pub fn tally(lang: Lang, runs: &[Run]) -> String {
    let good = runs.iter().filter(|it| it.state == State::Succeeded).count();
    let bad = runs.iter().filter(|it| it.state.is_failure()).count();
    say!(lang, "{good} succeeded, {bad} failed", "{good} 次成功，{bad} 次失败")
}

/// "by ann"; nothing for the run of a schedule.
pub fn trigger(lang: Lang, run: &Run) -> String {
    match (run.trigger, run.by.as_ref().map(|it| format::clipped(it, 40))) {
        (Trigger::Schedule, _) => String::new(),
        (Trigger::Deployment, _) => say!(lang, "for a deployment", "由部署触发"),
        (_, None) => say!(lang, "by hand", "手动触发"),
        (Trigger::User, Some(name)) => say!(lang, "by {name}", "由 {name} 触发"),
        (Trigger::Job, Some(id)) => say!(lang, "after {id}", "在 {id} 之后"),
    }
}

/// Why a run waits, or has not succeeded.
pub fn reason(lang: Lang, run: &Run) -> Option<String> {
    wording::jobs::reason(lang, run.state, run.obstacle.as_deref())
        .or_else(|| run.exit_status.map(|it| say!(lang, "Exit status {it}", "退出状态码 {it}")))
        .or_else(|| run.reason.clone())
}

pub fn attempt(lang: Lang, number: u64, has_ended: bool) -> String {
    if has_ended {
        say!(lang, "End of attempt {number}", "第 {number} 次尝试结束")
    } else {
        say!(lang, "Attempt {number}", "第 {number} 次尝试")
    }
}
