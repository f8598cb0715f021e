//! Strings for files that are chosen, read and uploaded.

use app_definition::dotenv::{MAX_BYTES, Mistake};
use kit::boot::Lang;
use kit::{format, say, words};

words! {
    /// Strings for files that are chosen, read and uploaded.
    FileWords {
        choose_file: "Choose a file", "选择文件";
        choose_files: "Choose files", "选择文件";
        choose_folder: "Choose a folder", "选择文件夹";
        no_files: "There is no file in what you have chosen.", "所选内容中没有文件。";
        only_one: "Choose one file, and no folder.", "请只选择一个文件，不要选择文件夹。";
        drop_secret: "Or drop a file. It is stored byte for byte.", "也可以拖入文件，它将被原样保存。";
        type_instead: "Type instead", "改为输入";
        reading: "Reading", "正在读取";
        uploading: "Uploading", "正在上传";
        stalled: "The upload makes no progress. Try again; only the rest is sent.", "上传没有进展。请重试，届时只会发送剩余部分。";
    }
}

pub fn bytes(size: u64) -> String {
    format::bytes(size as f64)
}

pub fn too_many(lang: Lang, most: usize) -> String {
    let most = format::count(most as u64);
    say!(
        lang,
        "These are more than {most} files. Leave out what is not needed, or use the command line.",
        "文件超过 {most} 个。请去掉不需要的文件，或改用命令行。"
    )
}

pub fn too_large(lang: Lang, path: &str, size: u64, most: u64) -> String {
    let (size, most) = (bytes(size), bytes(most));
    say!(
        lang,
        "{path} has {size}, but the limit is {most}.",
        "{path} 有 {size}，超过了 {most} 的上限。"
    )
}

pub fn unreadable(lang: Lang, path: &str) -> String {
    say!(
        lang,
        "{path} cannot be read. If it has changed or moved, choose it again.",
        "无法读取 {path}。如果它已被修改或移动，请重新选择。"
    )
}

pub fn not_text(lang: Lang, path: &str) -> String {
    say!(lang, "{path} is not text in UTF-8 or UTF-16.", "{path} 不是 UTF-8 或 UTF-16 文本。")
}

/// "3 files, 1.2 MiB"
pub fn amount(lang: Lang, files: usize, size: u64) -> String {
    let size = bytes(size);
    match files {
        1 => say!(lang, "1 file, {size}", "1 个文件，{size}"),
        _ => say!(lang, "{files} files, {size}", "{files} 个文件，{size}"),
    }
}

pub fn dotenv_mistake(lang: Lang, mistake: &Mistake) -> String {
    match mistake {
        Mistake::Malformed(line) => say!(
            lang,
            "Line {line} is not NAME=value, or leaves a quote or a brace open.",
            "第 {line} 行不是 NAME=value 的形式，或者引号、花括号没有闭合。"
        ),
        Mistake::Unset(line, name) => say!(
            lang,
            "Line {line} needs the variable {name}, which no earlier line sets. To keep a $, put the value in single quotes.",
            "第 {line} 行需要变量 {name}，但前面的行没有设置它。如需保留 $，请给值加上单引号。"
        ),
        Mistake::TooLarge => {
            let most = bytes(MAX_BYTES as u64);
            say!(lang, "The variables have more than {most}.", "变量总大小超过了 {most}。")
        }
    }
}
