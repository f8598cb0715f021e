//! What the server says to a form that it refuses, and at which input.

use console_data::accounts::{MAX_GROUPS, MAX_TOKEN_DAYS, MAX_TOKENS, MAX_USERS, Problem};
use console_data::forms::Rejected;
use console_data::shortened;
use kit::boot::Lang;
use kit::say;

pub fn passwords_differ(lang: Lang) -> Rejected {
    let message = say!(lang, "The two passwords differ.", "两次输入的密码不一致。");
    Rejected { message, field: Some("repeated".to_owned()) }
}

pub fn unconfirmed(lang: Lang, name: &str) -> Rejected {
    let message = say!(lang, "Type {name} to remove this user.", "请输入 {name} 以删除此用户。");
    Rejected { message, field: Some("typed".to_owned()) }
}

pub fn to_problem(lang: Lang, problem: &Problem) -> Rejected {
    let field = match problem {
        Problem::Name(_) | Problem::UserExists(_) => Some("user"),
        Problem::Label(_) | Problem::TokenExists { .. } => Some("label"),
        Problem::PasswordLength => Some("password"),
        Problem::NoOldPassword | Problem::WrongOldPassword => Some("old_password"),
        Problem::Group(_) | Problem::GroupCount => Some("groups"),
        _ => None,
    };
    Rejected { message: sentence(lang, problem), field: field.map(str::to_owned) }
}

#[rustfmt::skip]
fn sentence(lang: Lang, problem: &Problem) -> String {
    match problem {
        Problem::Name(_) | Problem::Label(_) => say!(lang, "Use 1 to 64 letters (A to Z), digits or . _ @ - and begin with a letter or digit.", "名称须为 1 到 64 个英文字母、数字或 . _ @ -，并以字母或数字开头。"),
        Problem::PasswordLength => say!(lang, "A password has 8 to 256 characters.", "密码须为 8 到 256 个字符。"),
        Problem::NoOldPassword => say!(lang, "Enter your current password.", "请输入当前密码。"),
        Problem::WrongOldPassword => say!(lang, "This is not your current password.", "当前密码不正确。"),
        Problem::Role(_) => say!(lang, "Choose a role.", "请选择角色。"),
        Problem::NeedlessGroups => say!(lang, "Only a deployer has groups.", "只有部署人员可以指定应用组。"),
        Problem::Group(group) => {
            let group = shortened(group);
            say!(lang, "“{group}” is not the id of a group. Begin with a slash, and use lower-case letters, digits and hyphens, as in /shop.", "“{group}”不是有效的应用组 ID。请以斜杠开头，并使用小写字母、数字和连字符，例如 /shop。")
        }
        Problem::GroupCount => say!(lang, "A deployer needs 1 to {MAX_GROUPS} groups, such as /shop.", "部署人员需要 1 到 {MAX_GROUPS} 个应用组，例如 /shop。"),
        Problem::NoUser(name) => say!(lang, "The user {name} no longer exists.", "用户 {name} 已不存在。"),
        Problem::UserExists(name) => say!(lang, "The user {name} exists. Choose another name.", "用户 {name} 已存在，请换一个用户名。"),
        Problem::TooManyUsers => say!(lang, "There can be at most {MAX_USERS} users. Remove one first.", "最多只能有 {MAX_USERS} 个用户，请先删除一个。"),
        Problem::FirstIsNoOperator => say!(lang, "The first user must be an operator.", "第一个用户必须是运维人员。"),
        Problem::DemotesLastOperator(name) | Problem::RemovesLastOperator(name) => say!(lang, "The user {name} is the last operator. Make somebody else an operator first.", "{name} 是最后一位运维人员，请先将其他用户设为运维人员。"),
        Problem::NoToken { label, .. } => say!(lang, "The token {label} has already been revoked.", "令牌 {label} 已被吊销。"),
        Problem::TokenExists { label, .. } => say!(lang, "The token {label} exists. Revoke it, or choose another label.", "令牌 {label} 已存在，请先吊销它，或换一个名称。"),
        Problem::Validity => say!(lang, "A token can be valid for at most {MAX_TOKEN_DAYS} days.", "令牌最长有效 {MAX_TOKEN_DAYS} 天。"),
        Problem::TooManyTokens => say!(lang, "A user can have at most {MAX_TOKENS} tokens. Revoke one first.", "每个用户最多只能有 {MAX_TOKENS} 个令牌，请先吊销一个。"),
    }
}
