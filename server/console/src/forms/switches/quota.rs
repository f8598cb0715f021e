//! The form for a role's quota. It has the fields `guarantee-RESOURCE` and `limit-RESOURCE`.

use std::collections::BTreeMap;

use cluster_pages::resource_label;
use kit::boot::Lang;
use kit::say;
use master_core::{InvalidSwitch, Switch};
use model::{Role, Scalar};
use proto::mesos::v1::master::call::UpdateQuota;
use proto::mesos::v1::quota::QuotaConfig;
use proto::mesos::v1::value;

use crate::forms::Fields;

pub(super) fn read(lang: Lang, fields: &Fields) -> Result<UpdateQuota, String> {
    let role = fields.get("role").trim().to_owned();
    if !Role::checked(&role).is_ok_and(|it| it != Role::any() && it.top() == role) {
        return Err(say!(
            lang,
            "Name a top-level role, such as web. Its quota covers the roles below it.",
            "请填写顶层角色，例如 web。其配额也涵盖下级角色。"
        ));
    }
    let (guarantees, limits) =
        (amounts(lang, fields, "guarantee-")?, amounts(lang, fields, "limit-")?);
    if let Some((name, _)) = guarantees
        .iter()
        .find(|(name, it)| limits.get(*name).is_some_and(|limit| limit.value < it.value))
    {
        let name = resource_label(lang, name);
        return Err(say!(
            lang,
            "{name}: the guarantee must not be above the limit.",
            "{name}：保障量不能高于上限。"
        ));
    }
    Ok(UpdateQuota {
        force: Some(fields.get("force") == "true"),
        quota_configs: vec![QuotaConfig { role, guarantees, limits }],
    })
}

/// Refuses to replace a quota that the form has not shown, which it says with the field `edits`.
pub(super) fn unless_blind(
    lang: Lang,
    switch: Switch,
    fields: &Fields,
    has_quota: impl Fn(&str) -> bool,
) -> Result<Switch, String> {
    let Switch::UpdateQuota(update) = &switch else { return Ok(switch) };
    match update.quota_configs.first().filter(|_| fields.get("edits") != "true") {
        Some(QuotaConfig { role, .. }) if has_quota(role) => Err(say!(
            lang,
            "{role} already has a quota. Change it with Set Quota in its row.",
            "{role} 已有配额，请使用该角色所在行的“设置配额”进行修改。"
        )),
        Some(new) if new.guarantees.is_empty() && new.limits.is_empty() => {
            Err(say!(lang, "Give at least one guarantee or limit.", "请至少填写一项保障量或上限。"))
        }
        Some(_) | None => Ok(switch),
    }
}

fn amounts(
    lang: Lang,
    fields: &Fields,
    prefix: &str,
) -> Result<BTreeMap<String, value::Scalar>, String> {
    let given =
        fields.0.iter().filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, text.trim())));
    let amount = |(name, text): (&str, &str)| {
        let value =
            text.parse().ok().filter(|it| Scalar::from_f64(*it).is_ok()).ok_or_else(|| {
                let name = resource_label(lang, name);
                say!(
                    lang,
                    "{name}: give a number without a unit, 0 or more, such as 1.5 or 4096.",
                    "{name}：请填写不带单位且不小于 0 的数字，例如 1.5 或 4096。"
                )
            })?;
        Ok((name.to_owned(), value::Scalar { value }))
    };
    given.filter(|(_, text)| !text.is_empty()).map(amount).collect()
}

/// Words the master's refusal for somebody who has the form in front of them.
pub(super) fn explain(lang: Lang, refusal: &InvalidSwitch) -> String {
    match refusal {
        InvalidSwitch::Overpromised { resource, sum, total } => {
            let name = resource_label(lang, resource);
            say!(
                lang,
                "{name}: all guarantees would add up to {sum}, but the cluster has {total}. Lower this one, or tick “Save anyway”.",
                "{name}：保障量合计将达到 {sum}，但集群只有 {total}。请调低，或勾选“仍然保存”。"
            )
        }
        InvalidSwitch::Exceeded { resource, consumed, .. } => {
            let name = resource_label(lang, resource);
            say!(
                lang,
                "{name}: the role already consumes {consumed}. Raise the limit, or tick “Save anyway”.",
                "{name}：该角色已占用 {consumed}。请调高上限，或勾选“仍然保存”。"
            )
        }
        other => other.to_string(),
    }
}
