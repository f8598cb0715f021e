//! Applies the ACLs to the calls of frameworks.

use std::collections::BTreeSet;

use master_core::{Rules, Snapshot, roles_of};
use model::FrameworkId;
use model::users::launch_users;
use proto::mesos::v1::FrameworkInfo;
use proto::mesos::v1::offer::operation::Type;
use proto::mesos::v1::scheduler::Call;
use web::auth::policy::Action;
use web::auth::{Caller, Identity};

use crate::operations;

/// Checks the roles that a SUBSCRIBE or UPDATE_FRAMEWORK asks for.
pub(super) fn check_roles(caller: &Caller, call: &Call) -> Result<(), String> {
    if caller.identity == Identity::Cluster {
        return Ok(());
    }
    let subscribed = call.subscribe.iter().map(|it| &it.framework_info);
    for info in subscribed.chain(call.update_framework.iter().map(|it| &it.framework_info)) {
        let (subject, roles) = (subject(caller, info), roles_of(info));
        if roles.is_empty() {
            let outcome = subject.check(Action::RegisterFramework, None);
            outcome.map_err(|reason| format!("Not authorized to register: {reason}"))?;
        }
        for role in roles {
            let outcome = subject.check(Action::RegisterFramework, Some(role.as_str()));
            outcome.map_err(|reason| format!("Not authorized to use role '{role}': {reason}"))?;
        }
    }
    Ok(())
}

/// Checks that a caller may take over a framework that has no principal. The caller needs the teardown permission,
/// because after the takeover the caller could tear that framework down.
///
/// The check is skipped if the framework is disconnected, because the framework's own scheduler must be able to
/// reconnect with new credentials.
pub(super) fn check_takeover(
    caller: &Caller,
    call: &Call,
    snapshot: &Snapshot,
) -> Result<(), String> {
    let id = call.subscribe.as_ref().and_then(|it| it.framework_info.id.as_ref());
    let known = id.and_then(|id| snapshot.frameworks.get(id.value.as_str()));
    let is_takeover = known.is_some_and(|it| it.is_connected() && it.info.principal().is_empty());
    if !is_takeover || caller.name().is_none() {
        return Ok(());
    }
    let outcome = caller.check(Action::TeardownFramework, None);
    outcome.map_err(|reason| format!("Not authorized to take over a connected framework: {reason}"))
}

/// Works out which of the users and operations in an ACCEPT call the ACLs allow.
pub(super) fn rules(caller: &Caller, call: &Call, snapshot: &Snapshot) -> Rules {
    let Some(accept) = call.accept.as_ref().filter(|_| caller.acls.is_some()) else {
        return Rules::default();
    };
    let conversions = accept
        .operations
        .iter()
        .enumerate()
        .filter(|(_, it)| !matches!(it.r#type(), Type::Launch | Type::LaunchGroup));
    let id = call.framework_id.as_ref().and_then(|id| FrameworkId::named(&id.value));
    let Some(framework) = id.and_then(|id| snapshot.frameworks.get(&id)) else {
        let forbidden_operations =
            conversions.map(|(place, _)| (place, "Framework cannot be found".to_owned())).collect();
        return Rules { allowed_users: Some(BTreeSet::new()), forbidden_operations };
    };
    let subject = subject(caller, &framework.info);
    let launches = accept.operations.iter().flat_map(|operation| &operation.launch);
    let groups = accept.operations.iter().flat_map(|operation| &operation.launch_group);
    let users = launches
        .flat_map(|launch| &launch.task_infos)
        .chain(groups.flat_map(|group| &group.task_group.tasks))
        .flat_map(|task| launch_users(task, &framework.info))
        .filter(|&user| subject.check(Action::RunTask, Some(user)).is_ok());
    let forbidden = conversions.filter_map(|(place, it)| {
        Some((place, format!("Not authorized: {}", operations::check(&subject, it).err()?)))
    });
    Rules {
        allowed_users: Some(users.map(str::to_owned).collect()),
        forbidden_operations: forbidden.collect(),
    }
}

/// The identity for ACL checks. As in Mesos, a caller without a name (such as the built-in Marathon) is checked under
/// the framework's principal.
fn subject(caller: &Caller, info: &FrameworkInfo) -> Caller {
    let name = caller.name().or(info.principal.as_deref());
    let identity = name.map_or(Identity::Anonymous, |name| Identity::Principal(name.to_owned()));
    Caller { identity, acls: caller.acls.clone() }
}
