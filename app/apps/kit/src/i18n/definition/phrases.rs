//! Parameterised messages about app definitions, such as validation errors.

use console_data::Effect;
use kit::boot::Lang;
use kit::format;
use wire::json_text::MistakeKind;
use wire::marathon::RefusalCode;

use app_definition::{Kind, Place, Problem, Unknown};

fn translate(lang: Lang, en: &str, zh: &str) -> String {
    match lang {
        Lang::En => en,
        Lang::ZhCn => zh,
    }
    .to_owned()
}

/// Says that Marathon would ignore a member.
pub fn unknown_member(lang: Lang, Unknown { path, meant }: &Unknown) -> String {
    match (lang, meant) {
        (Lang::En, Some(meant)) => {
            format!("“{path}” is unknown and would be ignored. Did you mean “{meant}”?")
        }
        (Lang::En, None) => format!("“{path}” is unknown and would be ignored."),
        (Lang::ZhCn, Some(meant)) => format!("“{path}”是未知字段，将被忽略。是否想写“{meant}”？"),
        (Lang::ZhCn, None) => format!("“{path}”是未知字段，将被忽略。"),
    }
}

/// The warning about a setting of Docker in a container of type MESOS.
pub fn dropped_member(lang: Lang, name: &str) -> String {
    match lang {
        Lang::En => format!("“{name}” needs the container type DOCKER and would be ignored."),
        Lang::ZhCn => format!("“{name}”仅适用于 DOCKER 类型的容器，将被忽略。"),
    }
}

/// The validation message for a problem. The message tells the user how to correct the value.
pub fn problem(lang: Lang, problem: Problem) -> String {
    match problem {
        Problem::Missing => translate(lang, "Enter a value.", "请填写此项。"),
        Problem::Id => translate(
            lang,
            "Use lowercase letters, digits, hyphens and dots, with a slash after each group.",
            "请使用小写字母、数字、连字符和点，每个组后加斜杠。",
        ),
        Problem::Constraint => translate(
            lang,
            "Write field:OPERATOR or field:OPERATOR:value. Operators are UNIQUE, CLUSTER, GROUP_BY, LIKE, UNLIKE, MAX_PER and IS.",
            "请写成 字段:操作符 或 字段:操作符:值。操作符有 UNIQUE、CLUSTER、GROUP_BY、LIKE、UNLIKE、MAX_PER 和 IS。",
        ),
        Problem::Name => translate(
            lang,
            "Enter a name such as data, without /, #, : or \\.",
            "请输入类似 data 的名称，不能含有 /、#、: 或 \\。",
        ),
        Problem::Relative => {
            translate(lang, "Enter a path that begins with /.", "请输入以 / 开头的路径。")
        }
        Problem::File => translate(
            lang,
            "Enter the path of a file, such as /etc/app.conf, without ., .., // or a final slash.",
            "请输入文件的路径，例如 /etc/app.conf，不能含有 .、.. 或 //，也不能以斜杠结尾。",
        ),
        Problem::Executor => translate(
            lang,
            "Enter the path of a program, without // or a final slash. Leave this blank to use the built-in executor.",
            "请输入程序的路径，不能含有 //，也不能以斜杠结尾。留空则使用内置执行器。",
        ),
        Problem::Duplicate => {
            translate(lang, "Another row has the same key.", "另一行已使用相同的键。")
        }
        Problem::Number { min, max, is_whole } => range(lang, min, max, is_whole),
    }
}

fn range(lang: Lang, min: f64, max: f64, is_whole: bool) -> String {
    let min = format::number(min);
    // Omit very large maximums: they are implementation limits and would not help the user.
    let max = (max < 1e9).then(|| format!("{max}"));
    match (lang, max) {
        (Lang::En, max) => {
            let kind = if is_whole { "Enter a whole number" } else { "Enter a number" };
            match max {
                Some(max) => format!("{kind} from {min} to {max}."),
                None => format!("{kind}, {min} or more."),
            }
        }
        (Lang::ZhCn, max) => {
            let kind = if is_whole { "整数" } else { "数字" };
            match max {
                Some(max) => format!("请输入 {min} 到 {max} 之间的{kind}。"),
                None => format!("请输入不小于 {min} 的{kind}。"),
            }
        }
    }
}

/// Words a refusal that has a code.
pub fn coded(lang: Lang, code: &str) -> Option<String> {
    Some(match RefusalCode::parse(code)? {
        RefusalCode::InvalidId => problem(lang, Problem::Id),
        RefusalCode::Missing(_) => problem(lang, Problem::Missing),
        RefusalCode::NoCommand => translate(
            lang,
            "Enter a command or a container image. In JSON, cmd and args exclude each other.",
            "请填写命令或容器镜像。JSON 中的 cmd 与 args 不能并存。",
        ),
        RefusalCode::VolumesChanged => translate(
            lang,
            "Persistent volumes cannot be added, removed, renamed or made smaller, and a whole disk cannot grow. Undo that, or create a new application.",
            "持久卷不能增加、删除、改名或缩小，独占的磁盘也不能扩大。请撤销该修改，或创建新应用。",
        ),
        RefusalCode::SecretUnknown(path) => kit::say!(
            lang,
            "The secret {path} does not exist. Set it under Secrets.",
            "密钥 {path} 不存在，请先在“密钥”页面设置。"
        ),
        RefusalCode::AppExists(id) => kit::say!(
            lang,
            "{id} exists. Edit it, or choose another id.",
            "{id} 已存在。请编辑它，或换一个 ID。"
        ),
    })
}

/// Translates a validation error that is one of Marathon's keys. For any other, returns the explanation.
pub fn refused(lang: Lang, place: Option<Place>, error: &str, explanation: &str) -> String {
    let Some(key) = error.strip_prefix("error.") else { return explanation.to_owned() };
    match (place.map(Place::kind), key) {
        (_, "minLength") => problem(lang, Problem::Missing),
        (Some(Kind::Number { min, max, is_whole }), _) => range(lang, min, max, is_whole),
        (Some(Kind::Id), _) => problem(lang, Problem::Id),
        (Some(Kind::Executor), _) => problem(lang, Problem::Executor),
        (_, "min") => translate(lang, "The number is too small.", "数字过小。"),
        (_, "max") => translate(lang, "The number is too large.", "数字过大。"),
        (_, "pattern") => translate(
            lang,
            "It contains characters that are not allowed.",
            "包含此处不允许的字符。",
        ),
        (_, "unknown.enum.literal") => {
            translate(lang, "This is not one of the allowed values.", "不是可用的值。")
        }
        (_, "expected.jsnumber") => translate(lang, "A number is expected.", "应为数字。"),
        (_, "expected.int") => translate(lang, "A whole number is expected.", "应为整数。"),
        (_, "expected.jsstring") => {
            translate(lang, "Text in quotes is expected.", "应为带引号的文本。")
        }
        (_, "expected.jsboolean") => {
            translate(lang, "true or false is expected.", "应为 true 或 false。")
        }
        (_, "expected.jsarray") => {
            translate(lang, "A list in [ ] is expected.", "应为 [ ] 中的列表。")
        }
        (_, "expected.jsobject") => {
            translate(lang, "An object in { } is expected.", "应为 { } 中的对象。")
        }
        _ => explanation.to_owned(),
    }
}

/// Explains why the entered JSON is not a valid definition.
pub fn not_json(lang: Lang, mistake: &MistakeKind) -> String {
    match (lang, mistake) {
        (_, MistakeKind::Syntax(message)) => syntax(lang, message),
        (Lang::En, MistakeKind::Comment(text)) => format!("JSON does not allow comments: {text}"),
        (Lang::ZhCn, MistakeKind::Comment(text)) => format!("JSON 不支持注释：{text}"),
        (Lang::En, MistakeKind::TrailingComma(bracket)) => {
            format!("Remove the comma before the closing {bracket}.")
        }
        (Lang::ZhCn, MistakeKind::TrailingComma(bracket)) => {
            format!("结尾的 {bracket} 前多了一个逗号。")
        }
        (Lang::En, MistakeKind::MarkdownFence) => {
            "The lines with ``` are Markdown, not JSON.".to_owned()
        }
        (Lang::ZhCn, MistakeKind::MarkdownFence) => {
            "带有 ``` 的行是 Markdown，不是 JSON。".to_owned()
        }
        (Lang::En, MistakeKind::Mark { instead: ' ', .. }) => {
            "This is a special space character. JSON allows only ordinary spaces.".to_owned()
        }
        (Lang::ZhCn, MistakeKind::Mark { instead: ' ', .. }) => {
            "此处是特殊空格，JSON 只接受普通空格。".to_owned()
        }
        (Lang::En, MistakeKind::Mark { found, instead }) => {
            format!("Write {instead} instead of {found}")
        }
        (Lang::ZhCn, MistakeKind::Mark { found, instead }) => {
            format!("请将 {found} 改为 {instead}")
        }
        (_, MistakeKind::Utf16 | MistakeKind::Gbk | MistakeKind::OtherEncoding) => {
            translate(lang, "The text is not UTF-8.", "文本不是 UTF-8 编码。")
        }
    }
}

/// Translates messages of the JSON parser. Unknown ones are returned unchanged.
fn syntax(lang: Lang, message: &str) -> String {
    let message = message.split(" at line ").next().unwrap_or_default();
    let (en, zh) = match message {
        "expected an object" => {
            ("A definition is one object in { }.", "定义应为 { } 中的一个对象。")
        }
        "key must be a string" => {
            ("A name in double quotes is expected here.", "此处应为双引号中的名称。")
        }
        "expected value" | "expected ident" => (
            "A value is expected here: text in double quotes, a number, true, false or null.",
            "此处应为值：双引号中的文本、数字、true、false 或 null。",
        ),
        "expected `:`" => ("A colon is missing here.", "此处缺少冒号。"),
        "expected `,` or `}`" => {
            ("A comma or a closing } is missing before this.", "此前缺少逗号，或缺少 }。")
        }
        "expected `,` or `]`" => {
            ("A comma or a closing ] is missing before this.", "此前缺少逗号，或缺少 ]。")
        }
        "trailing characters" => {
            ("There is more text after the end of the definition.", "定义结束后还有多余的文本。")
        }
        message if message.starts_with("EOF") => (
            "The text is incomplete: a closing quote or bracket is missing.",
            "文本过早结束：缺少结束引号或括号。",
        ),
        message if message.starts_with("control character") => {
            ("The quoted text contains a line break or a tab.", "引号内出现了换行或制表符。")
        }
        other => return other.to_owned(),
    };
    translate(lang, en, zh)
}

/// Describes how many instances a change restarts, starts and stops.
pub fn effect(lang: Lang, effect: Effect) -> String {
    let instances = |count: u32| {
        if count == 1 { "1 instance".to_owned() } else { format!("{count} instances") }
    };
    let s = |count: u32| if count == 1 { "s" } else { "" };
    let parts = [
        (effect.restarted, "restart", "重启"),
        (effect.started, "start", "启动"),
        (effect.stopped, "stop", "停止"),
    ];
    let parts: Vec<String> = parts
        .into_iter()
        .filter(|(count, ..)| *count > 0)
        .map(|(count, en, zh)| match lang {
            Lang::En => format!("{} {en}{}", instances(count), s(count)),
            Lang::ZhCn => format!("{count} 个实例将{zh}"),
        })
        .collect();
    match lang {
        _ if parts.is_empty() => translate(lang, "No instance restarts.", "不会重启任何实例。"),
        Lang::En => format!("{}.", parts.join(", ")),
        Lang::ZhCn => format!("{}。", parts.join("，")),
    }
}

/// Placeholder for a folded block of unchanged lines.
pub fn folded(lang: Lang, lines: usize) -> String {
    match (lang, lines) {
        (Lang::En, 1) => "1 unchanged line".to_owned(),
        (Lang::En, _) => format!("{lines} unchanged lines"),
        (Lang::ZhCn, _) => format!("{lines} 行未更改"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use app_definition::{Field, Form, List};

    #[test]
    fn error_codes_are_translated_into_messages() {
        let cpus = Some(Place::Field(Field::Cpus));
        assert_eq!(refused(Lang::En, cpus, "error.min", ""), "Enter a number, 0.001 or more.");
        let id = Some(Place::Field(Field::Id));
        assert!(refused(Lang::En, id, "error.pattern", "").starts_with("Use lowercase"));
        let executor = Some(Place::Field(Field::Executor));
        assert!(refused(Lang::ZhCn, executor, "error.pattern", "").starts_with("请输入程序的路径"));
        let mut form = Form::read("{}").unwrap();
        let port = Place::Cell(List::Mappings, form.add(List::Mappings), 1);
        assert_eq!(
            refused(Lang::En, Some(port), "error.max", ""),
            "Enter a whole number from 0 to 65535."
        );
        let message = "operator must be one of the following UNIQUE";
        assert_eq!(refused(Lang::ZhCn, None, "error.unknown", message), message);
        for code in ["min", "max", "pattern", "minLength", "expected.jsobject"] {
            assert!(!refused(Lang::ZhCn, None, &format!("error.{code}"), "").contains("error"));
        }
    }

    #[test]
    fn a_taken_id_is_refused_with_a_way_out() {
        let text = coded(Lang::En, "app_exists:/nginx").unwrap();
        assert_eq!(text, "/nginx exists. Edit it, or choose another id.");
    }

    #[test]
    fn an_effect_counts_instances() {
        let describe =
            |restarted, started, stopped| effect(Lang::En, Effect { restarted, started, stopped });
        assert_eq!(describe(0, 0, 0), "No instance restarts.");
        assert_eq!(describe(2, 1, 0), "2 instances restart, 1 instance starts.");
        assert_eq!(
            effect(Lang::ZhCn, Effect { restarted: 2, ..Effect::default() }),
            "2 个实例将重启。"
        );
    }

    #[test]
    fn json_syntax_errors_are_reworded_for_users() {
        for text in [
            "{a: 1}",
            "{\"a\" 1}",
            "{\"a\": 1 \"b\": 2}",
            "{\"a\": [1 2]}",
            "{\"a\": }",
            "{",
            "",
            "[]",
            "{} x",
            "{\"a\": \"\n\"}",
        ] {
            let mistake = app_definition::json::problem(text).unwrap();
            let MistakeKind::Syntax(parser_message) = &mistake.kind else {
                panic!("{text}: {mistake}")
            };
            let explanation = not_json(Lang::En, &mistake.kind);
            assert!(!parser_message.starts_with(&explanation), "{text}: {explanation}");
        }
    }

    #[test]
    fn common_copy_and_paste_mistakes_get_specific_messages() {
        for (text, expected) in [
            ("{\"id\": 1 # one\n}", "JSON does not allow comments: # one"),
            ("{\"id\": 1,}", "Remove the comma before the closing }."),
            ("```json\n{}\n```", "The lines with ``` are Markdown, not JSON."),
            ("{“id”: 1}", "Write \" instead of “"),
            ("{\u{a0}}", "This is a special space character. JSON allows only ordinary spaces."),
        ] {
            let mistake = app_definition::json::problem(text).unwrap();
            assert_eq!(not_json(Lang::En, &mistake.kind), expected);
        }
        assert_eq!(app_definition::json::problem("\u{feff}{}"), None);
    }
}
