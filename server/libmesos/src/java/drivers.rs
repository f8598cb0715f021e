//! The drivers that belong to Java objects, and the natives that both kinds share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jni::errors::Result;
use jni::objects::JObject;
use jni::refs::Weak;
use jni::vm::AttachConfig;
use jni::{Env, EnvUnowned, JValue, JavaVM, jni_sig, jni_str};

use super::callbacks::{self, JavaRole};
use super::{library, native, throw};
use crate::driver::{Driver, Misuse, Status};
use crate::endpoint::Endpoint;
use crate::shared::Shared;

static NEXT_NUMBER: AtomicI64 = AtomicI64::new(1);

/// The drivers of one role, by the number in their object's field `__driver`.
pub(super) struct Drivers<R: JavaRole>(Mutex<BTreeMap<i64, Arc<Shared<R>>>>);

impl<R: JavaRole> Drivers<R> {
    pub(super) const fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    pub(super) fn initialize(&self, env: &mut Env<'_>, this: &JObject<'_>, role: R) -> Result<()> {
        let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
        env.set_field(this, jni_str!("__driver"), jni_sig!("J"), JValue::Long(number))?;
        self.lock().insert(number, Shared::new(role));
        Ok(())
    }

    /// The framework stays, as if its process had died.
    pub(super) fn finalize(&self, env: EnvUnowned<'_>, this: &JObject<'_>) {
        native(env, |env| {
            let number = number(env, this)?;
            let removed = self.lock().remove(&number);
            removed.map(|shared| shared.update(|driver| driver.stop(true)));
            Ok(())
        });
    }

    /// Runs a native that returns the driver's status.
    pub(super) fn with<'a>(
        &self,
        env: EnvUnowned<'a>,
        this: &JObject<'_>,
        body: impl FnOnce(&mut Env<'a>, &Arc<Shared<R>>) -> Result<Status>,
    ) -> JObject<'a> {
        native(env, |env| {
            let number = number(env, this)?;
            let found = self.lock().get(&number).cloned();
            let status = found.map_or(Ok(Status::Stopped), |shared| body(env, &shared))?;
            let (class, value_of) =
                (library::class("Status")?, jni_sig!("(I)Lorg/apache/mesos/Protos$Status;"));
            env.call_static_method(
                class,
                jni_str!("valueOf"),
                value_of,
                &[JValue::Int(status as i32)],
            )?
            .l()
        })
    }

    pub(super) fn request<'a>(
        &self,
        env: EnvUnowned<'a>,
        this: &JObject<'_>,
        read: impl FnOnce(&mut Env<'a>) -> Result<R::Request>,
    ) -> JObject<'a> {
        self.with(env, this, |env, shared| {
            let request = read(env)?;
            shared.update(|driver| driver.request(request)).map_err(|misuse| {
                let class = match misuse {
                    Misuse::ImplicitAcknowledgements => jni_str!("java/lang/IllegalStateException"),
                    Misuse::OperationId => jni_str!("java/lang/IllegalArgumentException"),
                };
                throw(env, class, &misuse.to_string())
            })
        })
    }

    /// Compat: if the settings are invalid, `error` is called before this returns.
    pub(super) fn start<'a>(
        &self,
        env: EnvUnowned<'a>,
        this: &JObject<'_>,
        endpoint: impl FnOnce(&mut Env<'a>) -> Result<std::result::Result<Endpoint, String>>,
    ) -> JObject<'a> {
        self.with(env, this, |env, shared| {
            // A strong reference would keep the object from ever being finalized.
            let (vm, object, endpoint) =
                (env.get_java_vm()?, env.new_weak_ref(this)?, endpoint(env)?);
            if !shared.update(Driver::start) {
                return Ok(shared.read(Driver::status));
            }
            let started = endpoint.and_then(|endpoint| {
                let deliver = move |shared: &Shared<R>| deliver(&vm, &object, shared);
                shared
                    .spawn(endpoint, deliver)
                    .map_err(|error| format!("cannot start a thread: {error}"))
            });
            let Err(message) = started else { return Ok(Status::Running) };
            shared.update(|driver| driver.fail(message));
            shared.run_callbacks(|callback| callbacks::run::<R>(env, this, callback));
            Ok(Status::Aborted)
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<i64, Arc<Shared<R>>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn number(env: &mut Env<'_>, this: &JObject<'_>) -> Result<i64> {
    env.get_field(this, jni_str!("__driver"), jni_sig!("J"))?.j()
}

/// Runs the callbacks that are due. The thread is attached only meanwhile, because the JVM would not exit before it.
fn deliver<R: JavaRole>(vm: &JavaVM, object: &Weak<JObject<'static>>, shared: &Shared<R>) {
    let config = || AttachConfig::new().scoped(true).thread_name(jni_str!("mesos-callbacks"));
    let delivered = vm.attach_current_thread_with_config(config, Some(8), |env| -> Result<_> {
        let object = object.upgrade_local(env)?;
        Ok(object.map(|object| shared.run_callbacks(|it| callbacks::run::<R>(env, &object, it))))
    });
    if !matches!(delivered, Ok(Some(()))) {
        // The object or the JVM is gone.
        shared.run_callbacks(|_| false);
    }
}
