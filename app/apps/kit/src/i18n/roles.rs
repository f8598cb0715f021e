//! The sentences about the role of a top-level group.

use console_data::{GroupRole, QuotaRow};
use kit::boot::Lang;
use kit::i18n::attention::named_amount;
use kit::{format, say};

/// "Role shop is enforced: whatever is new here runs in it. Applications with this role: 3." `None` if it is not.
pub fn role(lang: Lang, GroupRole { name, is_enforced, apps, .. }: &GroupRole) -> Option<String> {
    let apps = format::count(*apps);
    is_enforced.then(|| {
        say!(
            lang,
            "Role {name} is enforced: whatever is new here runs in it. Applications with this role: {apps}.",
            "已强制使用角色 {name}：此处新建的应用都在该角色下运行。使用该角色的应用：{apps} 个。"
        )
    })
}

/// "Uses 1 CPU; guarantee 2 CPUs, limit –".
pub fn quota(lang: Lang, row: &QuotaRow) -> String {
    let [used, guarantee, limit] = [Some(row.consumed), row.guarantee, row.limit]
        .map(|it| it.map_or_else(|| "–".to_owned(), |it| named_amount(lang, &row.resource, it)));
    say!(
        lang,
        "Uses {used}; guarantee {guarantee}, limit {limit}",
        "已用 {used}；保障量 {guarantee}，上限 {limit}"
    )
}
