//! Strings for the ways to add something.

use kit::boot::Lang;
use kit::words;
use wording::say;

pub(crate) use self::add::AddWords;
pub(crate) use self::editor::EditorWords;

/// Apart from the others, since the start page has these.
mod add {
    kit::words! {
        /// The buttons beside "Create Application".
        AddWords {
            add: "Add", "添加";
            compose: "Compose", "Compose";
            job: "Job", "作业";
            database: "Database", "数据库";
        }
    }
}

mod editor {
    kit::words! {
        /// What only the editor says.
        EditorWords {
            new_job: "New Job", "新建作业";
            edit_job: "Edit Job", "编辑作业";
            create_job: "Create Job", "创建作业";
            save_job: "Save Job", "保存作业";
            paste_env: "Paste a .env file", "粘贴 .env 文件";
            drop_env: "Or drop the file here.", "也可以把文件拖到这里。";
            take_env: "Add These Variables", "添加这些变量";
            drop_files: "Drop text files or a folder here.", "请把文本文件或文件夹拖到这里。";
            new_secret_help: "It is stored when you go on, and never shown again", "继续后即被保存，此后不再显示";
        }
    }
}

words! {
    /// Strings for a pasted compose file.
    ComposeWords {
        title: "New from a Compose File", "通过 Compose 文件新建";
        drop: "Drop the project's folder, a compose file or a .env here.", "请把项目文件夹、Compose 文件或 .env 拖到这里。";
        no_file: "The folder has no compose.yaml or docker-compose.yml at its top.", "文件夹的顶层没有 compose.yaml 或 docker-compose.yml。";
        forget: "Remove the folder", "移除文件夹";
        review: "Review as a Change", "作为更改来查看";
        label: "Compose file or docker run line", "Compose 文件或 docker run 命令";
        empty: "Paste a compose file or a docker run line into the editor.", "请把 Compose 文件或 docker run 命令粘贴到编辑器中。";
        made: "Will be created, in this order", "将按此顺序创建";
        group: "Group", "应用组";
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

pub fn has_project(lang: Lang, group: &str) -> String {
    say!(
        lang,
        "{group} is a project already, so this file would replace its own. For a new project, enter another group.",
        "{group} 已经是一个项目，此文件将替换它现有的文件。如需新建项目，请填写另一个应用组。"
    )
}

pub fn new_secret(lang: Lang, path: &str) -> String {
    say!(lang, "Value of the new secret {path}", "新密钥 {path} 的值")
}
