//! Checks that a framework's principal matches the credentials that the framework authenticated with.

use master_core::Snapshot;
use model::FrameworkId;
use proto::mesos::v1::scheduler::Call;

/// Checks that the call's framework belongs to the principal `name`, and fills in the principal if the call omits it.
///
/// A framework's principal cannot change. A framework may have registered without a principal, before credentials were
/// required; its principal then stays unset.
pub(super) fn bind(call: &mut Call, name: &str, snapshot: &Snapshot) -> Result<(), String> {
    let id = call.framework_id.as_ref().and_then(|id| FrameworkId::named(&id.value));
    let known = id.and_then(|id| snapshot.frameworks.get(&id)).map(|it| &it.info.principal);
    let check = |principal: Option<&str>| match principal {
        Some(principal) if !principal.is_empty() && principal != name => Err(format!(
            "Authenticated principal '{name}' does not match principal '{principal}' set in `FrameworkInfo`"
        )),
        Some(_) | None => Ok(()),
    };
    check(known.and_then(Option::as_deref))?;
    let subscribed = call.subscribe.iter_mut().map(|it| &mut it.framework_info);
    for info in subscribed.chain(call.update_framework.iter_mut().map(|it| &mut it.framework_info))
    {
        check(info.principal.as_deref())?;
        info.principal = known.cloned().unwrap_or_else(|| Some(name.to_owned()));
    }
    Ok(())
}
