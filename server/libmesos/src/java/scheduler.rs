//! The natives of `MesosSchedulerDriver`, and the callbacks of `Scheduler`.
//!
//! A method that is overloaded in any jar is exported only with its signature. The JVM prefers the short name, and would
//! take it for every overload.
#![expect(unreachable_pub, reason = "the JVM finds these functions by their names")]

use jni::errors::Result;
use jni::objects::JObject;
use jni::{Env, EnvUnowned, JValue, jni_mangle, jni_sig, jni_str};
use proto::mesos::v1::offer::{Operation, operation};
use proto::mesos::v1::scheduler::call;
use proto::mesos::v1::{FrameworkInfo, OfferId};

use super::callbacks::{Argument, JavaRole};
use super::drivers::Drivers;
use super::values::{bytes, each, message, text};
use super::{native, now};
use crate::driver::Driver;
use crate::endpoint::{Endpoint, Environment};
use crate::scheduler::{Callback, Description, Request, Scheduler};

static DRIVERS: Drivers<Scheduler> = Drivers::new();

impl JavaRole for Scheduler {
    const INTERFACE: &str = "Scheduler";

    fn prepare(callback: &Callback) -> (&'static str, Vec<Argument>) {
        let executor = |id| Argument::message("ExecutorID", id);
        let agent = |id| Argument::message("SlaveID", id);
        let master = |info| Argument::message("MasterInfo", info);
        match callback {
            Callback::Registered(id, info) => {
                ("registered", vec![Argument::message("FrameworkID", id), master(info)])
            }
            Callback::Reregistered(info) => ("reregistered", vec![master(info)]),
            Callback::Disconnected => ("disconnected", vec![]),
            Callback::ResourceOffers(offers) => {
                let offers = offers.iter().map(|offer| Argument::message("Offer", offer));
                ("resourceOffers", vec![Argument::List(offers.collect())])
            }
            Callback::OfferRescinded(id) => {
                ("offerRescinded", vec![Argument::message("OfferID", id)])
            }
            Callback::StatusUpdate(status) => {
                ("statusUpdate", vec![Argument::message("TaskStatus", status)])
            }
            Callback::FrameworkMessage(it) => (
                "frameworkMessage",
                vec![
                    executor(&it.executor_id),
                    agent(&it.agent_id),
                    Argument::Bytes(it.data.clone()),
                ],
            ),
            Callback::SlaveLost(id) => ("slaveLost", vec![agent(id)]),
            Callback::ExecutorLost(id, on, status) => {
                ("executorLost", vec![executor(id), agent(on), Argument::Number(*status)])
            }
            Callback::Error(message) => ("error", vec![Argument::Text(message.clone())]),
        }
    }
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn initialize<'a>(env: EnvUnowned<'a>, this: JObject<'a>) {
    native(env, |env| {
        let kind = jni_sig!("Lorg/apache/mesos/Protos$FrameworkInfo;");
        let info = env.get_field(&this, jni_str!("framework"), kind)?.l()?;
        let mut description =
            Description { framework: framework(env, &info)?, ..Description::default() };
        match env.get_field(&this, jni_str!("suppressedRoles"), jni_sig!("Ljava/util/Collection;"))
        {
            Ok(roles) if roles.is_null() => {}
            Ok(roles) => description.suppressed_roles.extend(each(env, &roles.l()?, text)?),
            // Jars before 1.9 do not have the field.
            Err(_) => env.exception_clear(),
        }
        let acknowledges =
            env.get_field(&this, jni_str!("implicitAcknowledgements"), jni_sig!("Z"))?.z()?;
        DRIVERS.initialize(env, &this, Scheduler::new(description, acknowledges, now))
    });
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn finalize<'a>(env: EnvUnowned<'a>, this: JObject<'a>) {
    DRIVERS.finalize(env, &this);
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn start<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.start(env, &this, |env| {
        let master =
            env.get_field(&this, jni_str!("master"), jni_sig!("Ljava/lang/String;"))?.l()?;
        let kind = jni_sig!("Lorg/apache/mesos/Protos$Credential;");
        let credential = env.get_field(&this, jni_str!("credential"), kind)?.l()?;
        let credential = (!credential.is_null()).then(|| message(env, &credential)).transpose()?;
        Ok(Endpoint::of_master(&text(env, &master)?, credential, &Environment::of_process()))
    })
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn stop<'a>(env: EnvUnowned<'a>, this: JObject<'a>, failover: bool) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.stop(failover)))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn abort<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.update(Driver::abort)))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn join<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.join()))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn request_resources<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    requests: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| each(env, &requests, message).map(Request::Resources))
}

#[jni_mangle(
    "org.apache.mesos.MesosSchedulerDriver",
    "launchTasks",
    "(Lorg/apache/mesos/Protos$OfferID;Ljava/util/Collection;Lorg/apache/mesos/Protos$Filters;)"
)]
pub fn launch_on_offer<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    offer: JObject<'a>,
    tasks: JObject<'a>,
    filters: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        let offers = vec![message(env, &offer)?];
        launch(env, offers, &tasks, &filters)
    })
}

#[jni_mangle(
    "org.apache.mesos.MesosSchedulerDriver",
    "launchTasks",
    "(Ljava/util/Collection;Ljava/util/Collection;Lorg/apache/mesos/Protos$Filters;)"
)]
pub fn launch_on_offers<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    offers: JObject<'a>,
    tasks: JObject<'a>,
    filters: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        let offers = each(env, &offers, message)?;
        launch(env, offers, &tasks, &filters)
    })
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn accept_offers<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    offers: JObject<'a>,
    operations: JObject<'a>,
    filters: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        Ok(Request::Accept(call::Accept {
            offer_ids: each(env, &offers, message)?,
            operations: each(env, &operations, message)?,
            filters: Some(message(env, &filters)?),
        }))
    })
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn decline_offer<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    offer: JObject<'a>,
    filters: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        let (offer_ids, filters) = (vec![message(env, &offer)?], Some(message(env, &filters)?));
        Ok(Request::Decline(call::Decline { offer_ids, filters }))
    })
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn kill_task<'a>(env: EnvUnowned<'a>, this: JObject<'a>, task: JObject<'a>) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| message(env, &task).map(Request::Kill))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver", "reviveOffers", "()")]
pub fn revive_all<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.request(env, &this, |_| Ok(Request::Revive(Vec::new())))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver", "reviveOffers", "(Ljava/util/Collection;)")]
pub fn revive_roles<'a>(env: EnvUnowned<'a>, this: JObject<'a>, roles: JObject<'a>) -> JObject<'a> {
    for_roles(env, &this, &roles, Request::Revive)
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver", "suppressOffers", "()")]
pub fn suppress_all<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.request(env, &this, |_| Ok(Request::Suppress(Vec::new())))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver", "suppressOffers", "(Ljava/util/Collection;)")]
pub fn suppress_roles<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    roles: JObject<'a>,
) -> JObject<'a> {
    for_roles(env, &this, &roles, Request::Suppress)
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn acknowledge_status_update<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    status: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| message(env, &status).map(Request::Acknowledge))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn send_framework_message<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    executor: JObject<'a>,
    agent: JObject<'a>,
    data: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        Ok(Request::Message(call::Message {
            executor_id: message(env, &executor)?,
            agent_id: message(env, &agent)?,
            data: bytes(env, &data)?,
        }))
    })
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn reconcile_tasks<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    statuses: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| each(env, &statuses, message).map(Request::Reconcile))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn update_framework<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    info: JObject<'a>,
    suppressed: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| description(env, &info, &suppressed).map(Request::Update))
}

#[jni_mangle("org.apache.mesos.MesosSchedulerDriver")]
pub fn update_framework_with_constraints<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    info: JObject<'a>,
    suppressed: JObject<'a>,
    constraints: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        let mut description = description(env, &info, &suppressed)?;
        description.constraints = Some(message(env, &constraints)?);
        Ok(Request::Update(description))
    })
}

fn launch(
    env: &mut Env<'_>,
    offer_ids: Vec<OfferId>,
    tasks: &JObject<'_>,
    filters: &JObject<'_>,
) -> Result<Request> {
    let operations = vec![Operation {
        r#type: Some(operation::Type::Launch.into()),
        launch: Some(operation::Launch { task_infos: each(env, tasks, message)? }),
        ..Operation::default()
    }];
    Ok(Request::Accept(call::Accept {
        offer_ids,
        operations,
        filters: Some(message(env, filters)?),
    }))
}

/// Compat: an empty collection means no role here, but all of them in a call.
fn for_roles<'a>(
    env: EnvUnowned<'a>,
    this: &JObject<'_>,
    roles: &JObject<'_>,
    request: fn(Vec<String>) -> Request,
) -> JObject<'a> {
    DRIVERS.with(env, this, |env, shared| {
        let roles = each(env, roles, text)?;
        Ok(shared.update(|driver| {
            let outcome = (!roles.is_empty()).then(|| driver.request(request(roles)));
            outcome.and_then(std::result::Result::ok).unwrap_or(driver.status())
        }))
    })
}

fn description(
    env: &mut Env<'_>,
    info: &JObject<'_>,
    suppressed: &JObject<'_>,
) -> Result<Box<Description>> {
    let suppressed_roles = each(env, suppressed, text)?.into_iter().collect();
    Ok(Box::new(Description {
        framework: framework(env, info)?,
        suppressed_roles,
        constraints: None,
    }))
}

/// Compat: an empty `user` or `hostname` stands for that of this process.
fn framework(env: &mut Env<'_>, info: &JObject<'_>) -> Result<FrameworkInfo> {
    let mut framework: FrameworkInfo = message(env, info)?;
    if framework.user.is_empty() {
        let (name, get) =
            (env.new_string("user.name")?, jni_sig!("(Ljava/lang/String;)Ljava/lang/String;"));
        let user = env
            .call_static_method(
                jni_str!("java/lang/System"),
                jni_str!("getProperty"),
                get,
                &[JValue::Object(&name)],
            )?
            .l()?;
        framework.user = text(env, &user)?;
    }
    if framework.hostname().is_empty() {
        let found = std::fs::read_to_string("/proc/sys/kernel/hostname");
        framework.hostname = found.ok().map(|name| name.trim().to_owned());
    }
    Ok(framework)
}
