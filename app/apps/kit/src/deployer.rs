//! Tells a deployer about the limits of that role before they run into them.

use kit::boot::Boot;
use kit::components::Icon;
use kit::{format, viewer};
use leptos::prelude::*;

use crate::i18n::deployer;

/// The groups of the current user, if that is a deployer.
fn groups(boot: &Boot) -> Option<String> {
    let groups = boot.user.as_ref()?.role.groups();
    (!groups.is_empty()).then(|| format::clipped(&groups.join(", "), 60))
}

/// Stands at the top of the editor.
pub fn limits() -> Option<AnyView> {
    let boot = Boot::here();
    let text = deployer::limits(boot.lang, &groups(&boot)?, boot.trusts_deployers);
    Some(view! { <p class="strip" data-testid="deployer-limits"><Icon name="info"/><span>{text}</span></p> }.into_any())
}

/// The title and text for an app or group that is not to be seen. Outside a deployer's groups they replace `usual`, and
/// are the same whether or not it exists.
pub fn absence(id: &str, usual: [&str; 2]) -> [String; 2] {
    let boot = Boot::here();
    match groups(&boot).filter(|_| !viewer::may_deploy(id)) {
        Some(groups) => deployer::outside(boot.lang, &groups),
        None => usual.map(str::to_owned),
    }
}
