//! Loading, and the natives of `MesosNativeLibrary`.
#![expect(unreachable_pub, reason = "the JVM finds these functions by their names")]

use std::collections::BTreeMap;
use std::ffi::c_void;
use std::panic::catch_unwind;
use std::sync::OnceLock;

use jni::errors::{Error, Result};
use jni::objects::{JClass, JObject};
use jni::refs::Global;
use jni::strings::JNIString;
use jni::sys::{self, JNI_ERR, JNI_VERSION_1_6, jint};
use jni::{Env, EnvUnowned, JValue, JavaVM, jni_mangle, jni_sig, jni_str};

use super::native;
use crate::log;

/// The version of Mesos whose drivers this library stands in for.
const VERSION: [i64; 3] = [1, 11, 0];

/// The classes inside `Protos` of which the library makes objects.
const PROTOS: [&str; 13] = [
    "ExecutorID",
    "ExecutorInfo",
    "FrameworkID",
    "FrameworkInfo",
    "MasterInfo",
    "Offer",
    "OfferID",
    "SlaveID",
    "SlaveInfo",
    "Status",
    "TaskID",
    "TaskInfo",
    "TaskStatus",
];

/// The library's own threads cannot find the jar's classes, because they do not know its class loader.
static CLASSES: OnceLock<BTreeMap<&str, Global<JClass<'static>>>> = OnceLock::new();

/// One of [`PROTOS`].
pub(super) fn class(name: &'static str) -> Result<&'static Global<JClass<'static>>> {
    CLASSES.get().and_then(|classes| classes.get(name)).ok_or(Error::NullPtr(name))
}

/// How signatures name a class inside `Protos`.
pub(super) fn descriptor(name: &str) -> String {
    format!("Lorg/apache/mesos/Protos${name};")
}

/// # Safety
/// `vm` must be the JVM that is loading the library.
#[expect(unsafe_code, reason = "the JVM calls this with a raw pointer")]
#[unsafe(export_name = "JNI_OnLoad")]
unsafe extern "system" fn on_load(vm: *mut sys::JavaVM, _: *mut c_void) -> jint {
    let loaded = catch_unwind(|| {
        // SAFETY: the JVM passes itself, and outlives its libraries.
        let vm = unsafe { JavaVM::from_raw(vm) };
        vm.attach_current_thread(find_classes)
            .inspect_err(|error| {
                log::warn(format_args!("the Mesos jar must be on the class path: {error}"));
            })
            .is_ok()
    });
    if loaded.unwrap_or(false) { JNI_VERSION_1_6 } else { JNI_ERR }
}

fn find_classes(env: &mut Env<'_>) -> Result<()> {
    let mut classes = BTreeMap::new();
    for name in PROTOS {
        let class = env.find_class(JNIString::from(format!("org/apache/mesos/Protos${name}")))?;
        classes.insert(name, env.new_global_ref(&class)?);
    }
    CLASSES.get_or_init(|| classes);
    let library = jni_str!("org/apache/mesos/MesosNativeLibrary");
    env.set_static_field(library, jni_str!("loaded"), jni_sig!("Z"), JValue::Bool(true))
}

#[jni_mangle("org.apache.mesos.MesosNativeLibrary", "_version")]
pub fn version<'a>(env: EnvUnowned<'a>, _: JClass<'a>) -> JObject<'a> {
    native(env, |env| {
        let class = jni_str!("org/apache/mesos/MesosNativeLibrary$Version");
        env.new_object(class, jni_sig!("(JJJ)V"), &VERSION.map(JValue::Long))
    })
}
