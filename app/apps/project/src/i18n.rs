//! The words of the page.

use console_data::GroupRow;
use console_data::project::{Counts, PartFate};
use kit::boot::Lang;
use kit::i18n::attention::roughly;
use kit::{format, say, words};

words! {
    /// Strings of the page of a group.
    ProjectWords {
        tabs: "Group", "应用组";
        overview: "Overview", "概览";
        list: "List", "列表";
        logs: "Logs", "日志";
        variables: "Variables", "变量";
        history: "History", "历史";
        file: "File", "文件";
        from: "from", "来自";
        add: "Add", "添加";
        add_app: "Application…", "应用…";
        add_database: "Database…", "数据库…";
        add_job: "Job…", "作业…";
        add_domain: "Domain…", "域名…";
        add_file: "Compose file…", "Compose 文件…";
        add_group: "Group…", "应用组…";
        edit_file: "Edit file", "编辑文件";
        restart: "Restart…", "重启…";

        parts: "The parts of the group", "应用组的组成";
        requests: "Requests", "请求";
        uses: "Uses", "使用";
        waits: "Waits for", "等待";
        only_groups: "It has only empty groups, which are in the list.", "其中只有空的应用组，可在列表中查看。";
        new_domain: "Add a domain…", "添加域名…";
        astray: "The name does not lead here", "域名未指向这里";
        no_certificate: "No valid certificate", "没有有效的证书";
        no_answer: "The application does not answer", "应用无法响应";
        no_balancer: "No balancer serves it", "没有负载均衡器提供服务";
        published: "Published", "已发布";
        unmounted: "Nothing here mounts it.", "此处没有应用挂载它。";
        no_snapshot: "No snapshot", "没有快照";
        paused: "Paused", "已暂停";
        never_run: "Has not run yet", "尚未运行";
        edited: "Edited", "已修改";

        open_page: "Open its page", "打开其页面";
        image: "Image", "镜像";
        instances: "Instances", "实例数";
        cpus: "CPUs", "CPU 数";
        memory: "Memory, MiB", "内存（MiB）";
        run: "Run a command…", "运行命令…";
        no_variables: "No variables.", "没有变量。";
        no_members: "The group has no application or job with variables.", "该应用组中没有可设置变量的应用或作业。";
        add_variables: "Add variables, or paste a .env file", "添加变量，或粘贴 .env 文件";

        file_help: "Edit the file here, or paste it again. Nothing changes before you have reviewed the difference.", "可在此编辑文件，或重新粘贴。在你确认差异之前，不会有任何更改。";
        no_file: "No file describes this group. Paste a compose file to deploy its services here; what the group has now stays.", "该应用组不是由文件部署的。粘贴 Compose 文件即可在此部署其中的服务，现有内容会保留。";
        not_compose: "This is the definition of a group, not a compose file. Change it with ekiden deploy.", "这是应用组的定义，不是 Compose 文件。请用 ekiden deploy 更改。";
        file_forbidden: "Only those who may deploy this group can read its files.", "只有可以部署该应用组的用户才能查看其文件。";
        drop_files: "Drop a newer compose file here, with its .env if it has one", "将新的 Compose 文件拖到这里，如有 .env 可一并拖入";
        download: "Download", "下载";

        discard: "Discard", "放弃";
        review: "Review and deploy…", "检查并部署…";
        deploy: "Deploy", "部署";
        deploy_forced: "Replace the running deployment", "替换正在进行的部署";
        comparing: "Comparing with what is deployed…", "正在与已部署的内容比较…";
        nothing_edited: "Nothing has been edited.", "没有任何修改。";
        nothing_differs: "This is what is deployed already.", "与已部署的内容相同。";
        asked: "The file needs these", "文件需要以下内容";
        as_deployed: "As deployed", "沿用已部署的值";
        overtaken: "Somebody has changed the group meanwhile, so nothing was deployed. Below is the difference from its present state.", "其间有人更改了该应用组，因此没有部署。以下是与当前状态的差异。";
        changed_meanwhile: "Somebody has changed these since you began. Your values would replace theirs.", "你开始修改之后，有人更改了以下内容。你的值将覆盖他们的值。";
        file_meanwhile: "Somebody has deployed another version of the file since you began. Yours would replace it, as shown below.", "你开始修改之后，有人部署了该文件的另一个版本。你的版本将替换它，差异如下。";
        no_longer_mounted: "A service would no longer see the data in these volumes. They stay, but a volume with a new name starts empty:", "服务将无法再访问以下卷中的数据。这些卷会保留，但改名后的卷是空的：";
        undoes: "This undoes edits that were made outside the file:", "这将撤销在文件之外所做的修改：";
        locked: "Another deployment is changing the group. Wait for it, or replace it.", "另一个部署正在更改该应用组。请等待其完成，或替换它。";
        is_new: "New", "新建";
        is_removed: "Is removed", "将被移除";
        from_next_run: "From its next run", "从下次运行起生效";
        new_value: "Gets another value", "将使用新的值";

        fates_in_general: "Its applications and jobs are removed. Named volumes stay unless you delete them, and its secrets stay while any volume does.", "其中的应用和作业将被移除。命名卷会保留，除非你选择删除；只要还有卷，密钥就会保留。";
        delete_volumes: "Delete its named volumes too", "同时删除其命名卷";
    }
}

fn joined(lang: Lang, all: &[String]) -> String {
    format::clipped(&all.join(if lang == Lang::En { ", " } else { "、" }), 200)
}

/// "5 applications, 2 jobs, 1 volume". What it has none of is left out.
pub(crate) fn contents(lang: Lang, group: &GroupRow, counts: Counts) -> String {
    let all = [
        (group.apps, "application", "应用"),
        (counts.jobs, "job", "作业"),
        (counts.volumes, "volume", "卷"),
        (counts.domains, "domain", "域名"),
        (group.groups, "subgroup", "子应用组"),
    ];
    let some = all.into_iter().filter(|it| it.0 > 0).map(|(count, en, zh)| {
        let (s, count) = (if count == 1 { "" } else { "s" }, format::count(count));
        if lang == Lang::En { format!("{count} {en}{s}") } else { format!("{count} 个{zh}") }
    });
    Vec::from_iter(some).join(if lang == Lang::En { ", " } else { "，" })
}

pub(crate) fn running(lang: Lang, running: u32, wanted: u32) -> String {
    say!(lang, "{running} of {wanted} running", "{running} / {wanted} 运行中")
}

/// "1.4 of 5.5 CPUs and 2.9 GiB of 6 GiB in use, on 4 agents".
pub(crate) fn totals(lang: Lang, group: &GroupRow, agents: u64) -> String {
    let (cpus, mem) = (format::number(group.cpus), format::mebibytes(group.mem));
    let used =
        group.used.as_ref().and_then(|it| it.cpus.now.zip(it.mem.now)).filter(|_| agents > 0);
    let Some((busy, held)) = used.map(|(cpus, mem)| (format::number(cpus), format::mebibytes(mem)))
    else {
        return say!(lang, "{cpus} CPUs and {mem} requested", "已申请 {cpus} 个 CPU 和 {mem} 内存");
    };
    let place = if agents == 1 { "1 agent".to_owned() } else { format!("{agents} agents") };
    match lang {
        Lang::En => format!("{busy} of {cpus} CPUs and {held} of {mem} in use, on {place}"),
        Lang::ZhCn => {
            format!("CPU 已用 {busy} / {cpus}，内存已用 {held} / {mem}，分布在 {agents} 个节点")
        }
    }
}

pub(crate) fn only_first(lang: Lang, shown: u64, all: u64) -> String {
    say!(
        lang,
        "These are the first {shown} of {all} applications and jobs. Open a subgroup or the list for the others.",
        "共有 {all} 个应用和作业，此处仅显示前 {shown} 个。其余请打开子应用组或列表查看。"
    )
}

/// The lines of a card in words: where its requests go, what it uses, and what it waits for.
pub(crate) fn lines(lang: Lang, [leads, uses, waits]: [Vec<String>; 3]) -> String {
    let [leads, uses, waits] =
        [leads, uses, waits].map(|it| (!it.is_empty()).then(|| joined(lang, &it)));
    let all = [
        leads.map(|it| say!(lang, "Leads to {it}", "转发到 {it}")),
        uses.map(|it| say!(lang, "Uses {it}", "使用 {it}")),
        waits.map(|it| say!(lang, "Waits for {it}", "等待 {it}")),
    ];
    Vec::from_iter(all.into_iter().flatten()).join(" · ")
}

pub(crate) fn before(lang: Lang, apps: &[String]) -> String {
    let apps = joined(lang, apps);
    say!(lang, "Before each change of {apps}", "在 {apps} 每次更改之前")
}

pub(crate) fn exit_status(lang: Lang, status: i32) -> String {
    say!(lang, "exit status {status}", "退出状态 {status}")
}

pub(crate) fn port(lang: Lang, number: &str) -> String {
    say!(lang, "Port {number}", "端口 {number}")
}

pub(crate) fn snapshot(lang: Lang, ago: &str) -> String {
    say!(lang, "Snapshot {ago}", "快照：{ago}")
}

pub(crate) fn was(lang: Lang, value: &str) -> String {
    say!(lang, "was {value}", "原为 {value}")
}

pub(crate) fn remove_or_keep(lang: Lang, name: &str, is_removed: bool) -> String {
    if is_removed {
        say!(lang, "Keep {name}", "保留 {name}")
    } else {
        say!(lang, "Remove {name}", "移除 {name}")
    }
}

pub(crate) fn not_deployed(lang: Lang, count: usize) -> String {
    match count {
        1 => say!(lang, "1 change is not deployed yet.", "有 1 处修改尚未部署。"),
        _ => say!(lang, "{count} changes are not deployed yet.", "有 {count} 处修改尚未部署。"),
    }
}

pub(crate) fn review_title(lang: Lang, group: &str) -> String {
    say!(lang, "Review the change of {group}", "检查对 {group} 的更改")
}

pub(crate) fn deploying(lang: Lang, group: &str) -> String {
    say!(lang, "Deploying {group}.", "正在部署 {group}。")
}

pub(crate) fn warnings(lang: Lang, count: usize) -> String {
    match count {
        1 => say!(lang, "1 warning", "1 条警告"),
        _ => say!(lang, "{count} warnings", "{count} 条警告"),
    }
}

pub(crate) fn runs(lang: Lang, jobs: &[String]) -> String {
    let jobs = joined(lang, jobs);
    say!(lang, "The deployment runs {jobs}.", "部署时将运行 {jobs}。")
}

pub(crate) fn volumes_go(lang: Lang, owners: &[String]) -> String {
    let owners = joined(lang, owners);
    say!(lang, "The volumes of {owners} begin their days of grace.", "{owners} 的卷将进入保留期。")
}

pub(crate) fn staying(lang: Lang, apps: &[String]) -> String {
    let apps = joined(lang, apps);
    say!(lang, "Not in the file, and left alone: {apps}.", "以下应用不在文件中，保持不变：{apps}。")
}

pub(crate) fn fate(lang: Lang, fate: PartFate, keep_ms: u64) -> String {
    let time = roughly(lang, keep_ms);
    match fate {
        PartFate::AppStops => {
            say!(lang, "Applications: stopped and removed.", "应用：停止并移除。")
        }
        PartFate::JobGoes => say!(
            lang,
            "Jobs: removed, with their schedules and runs.",
            "作业：连同其计划和运行一并移除。"
        ),
        PartFate::DomainGoes => say!(lang, "Domains: removed.", "域名：移除。"),
        PartFate::DomainStays => say!(
            lang,
            "Domains: stay with their settings, and answer nothing until you deploy again or remove them.",
            "域名：连同其设置一并保留，在重新部署或移除之前不会响应。"
        ),
        PartFate::VolumeGoes => {
            say!(lang, "Volumes: kept for {time}, then deleted.", "卷：保留 {time}后删除。")
        }
        PartFate::VolumeStays => {
            say!(lang, "Volumes: stay, with their data.", "卷：连同数据一并保留。")
        }
        PartFate::VolumeIsShared => say!(
            lang,
            "Volumes: stay, since they are external or others mount them.",
            "卷：属于外部或被其他应用挂载，因此保留。"
        ),
        PartFate::SecretGoes => say!(lang, "Secrets: removed.", "密钥：移除。"),
        PartFate::SecretStaysWithData => say!(
            lang,
            "Secrets: stay while the group has a volume, whose data may need them.",
            "密钥：只要应用组还有卷就会保留，因为其中的数据可能需要它们。"
        ),
        PartFate::SecretStays => say!(
            lang,
            "Secrets: stay, since no compose file has set them.",
            "密钥：并非由 Compose 文件设置，因此保留。"
        ),
    }
}
