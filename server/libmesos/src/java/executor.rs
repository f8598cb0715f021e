//! The natives of `MesosExecutorDriver`, and the callbacks of `Executor`.
#![expect(unreachable_pub, reason = "the JVM finds these functions by their names")]

use std::time::Duration;

use bytes::Bytes;
use jni::objects::JObject;
use jni::{EnvUnowned, jni_mangle};
use rustix::process::{Signal, kill_current_process_group};

use super::callbacks::{Argument, JavaRole};
use super::drivers::Drivers;
use super::values::{bytes, message};
use super::{native, now};
use crate::driver::Driver;
use crate::endpoint::{Endpoint, Environment};
use crate::executor::{Callback, Executor, Request};
use crate::log;

static DRIVERS: Drivers<Executor> = Drivers::new();

impl JavaRole for Executor {
    const INTERFACE: &str = "Executor";

    fn prepare(callback: &Callback) -> (&'static str, Vec<Argument>) {
        match callback {
            Callback::Registered(it) => (
                "registered",
                vec![
                    Argument::message("ExecutorInfo", &it.executor_info),
                    Argument::message("FrameworkInfo", &it.framework_info),
                    Argument::message("SlaveInfo", &it.agent_info),
                ],
            ),
            Callback::Reregistered(agent) => {
                ("reregistered", vec![Argument::message("SlaveInfo", agent)])
            }
            Callback::Disconnected => ("disconnected", vec![]),
            Callback::LaunchTask(task) => ("launchTask", vec![Argument::message("TaskInfo", task)]),
            Callback::KillTask(task) => ("killTask", vec![Argument::message("TaskID", task)]),
            Callback::FrameworkMessage(data) => {
                ("frameworkMessage", vec![Argument::Bytes(data.clone())])
            }
            Callback::Shutdown(grace) => {
                kill_process_group_after(*grace);
                ("shutdown", vec![])
            }
            Callback::Error(message) => ("error", vec![Argument::Text(message.clone())]),
        }
    }
}

/// Executors such as Spark's do nothing in `shutdown`, and the agent that would kill them may be gone.
fn kill_process_group_after(grace: Duration) {
    log::info(format_args!("the executor is shutting down, and will be killed in {grace:?}"));
    let kill = move || {
        #[expect(
            clippy::disallowed_methods,
            reason = "it has to outlive the driver and its runtime"
        )]
        std::thread::sleep(grace);
        kill_current_process_group(Signal::KILL)
    };
    if let Err(error) = std::thread::Builder::new().name("mesos-shutdown".into()).spawn(kill) {
        log::warn(format_args!("cannot start the thread that kills the executor: {error}"));
    }
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn initialize<'a>(env: EnvUnowned<'a>, this: JObject<'a>) {
    native(env, |env| {
        // What is wrong with the environment is for `start` to report.
        let settings = Environment::of_process().executor().unwrap_or_default();
        DRIVERS.initialize(env, &this, Executor::new(settings))
    });
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn finalize<'a>(env: EnvUnowned<'a>, this: JObject<'a>) {
    DRIVERS.finalize(env, &this);
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn start<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.start(env, &this, |_| Ok(Endpoint::of_agent(&Environment::of_process())))
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn stop<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.stop(false)))
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn abort<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.update(Driver::abort)))
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn join<'a>(env: EnvUnowned<'a>, this: JObject<'a>) -> JObject<'a> {
    DRIVERS.with(env, &this, |_, shared| Ok(shared.join()))
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn send_status_update<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    status: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| {
        let uuid = Bytes::copy_from_slice(uuid::Uuid::new_v4().as_bytes());
        Ok(Request::Update { status: message(env, &status)?, timestamp: now(), uuid })
    })
}

#[jni_mangle("org.apache.mesos.MesosExecutorDriver")]
pub fn send_framework_message<'a>(
    env: EnvUnowned<'a>,
    this: JObject<'a>,
    data: JObject<'a>,
) -> JObject<'a> {
    DRIVERS.request(env, &this, |env| bytes(env, &data).map(Request::Message))
}
