//! The border to the JVM: the native methods of the package `org.apache.mesos`, and the callbacks.
//!
//! Messages cross it as bytes. Those of v0, which the jars have, and of v1 have the same field numbers, and so it does
//! not matter whether a jar has shaded its protobuf library.
//!
//! Invariant: every native runs inside [`native`], which turns errors and panics into exceptions. Java objects hold a
//! number in place of a pointer, so no order of calls can reach freed memory.

mod callbacks;
mod drivers;
mod executor;
mod library;
mod scheduler;
mod values;

use jni::errors::{Error, Result, ThrowRuntimeExAndDefault};
use jni::strings::{JNIStr, JNIString};
use jni::{Env, EnvUnowned};

/// Runs the body of a native method.
fn native<'a, T: Default>(
    mut env: EnvUnowned<'a>,
    body: impl FnOnce(&mut Env<'a>) -> Result<T>,
) -> T {
    env.with_env(body).resolve::<ThrowRuntimeExAndDefault>()
}

/// Throws an exception of this class, and returns the error that leaves the native.
fn throw(env: &mut Env<'_>, class: &JNIStr, message: &str) -> Error {
    env.throw_new(class, JNIString::from(message)).err().unwrap_or(Error::JavaException)
}

/// The seconds since 1970.
fn now() -> f64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64()
}

#[cfg(test)]
mod tests {
    use jni::objects::JObject;
    use jni::{InitArgsBuilder, JavaVM};

    use super::*;

    #[test]
    fn a_panic_in_a_native_becomes_an_exception() {
        let vm = JavaVM::new(InitArgsBuilder::new().build().unwrap()).unwrap();
        let outcome = vm.attach_current_thread(|env| {
            #[expect(unsafe_code, reason = "this test plays the JVM's part in a native call")]
            // SAFETY: the pointer belongs to this thread, which stays attached for as long as it is used.
            let unowned = unsafe { EnvUnowned::from_raw(env.get_raw()) };
            let returned: JObject<'_> = native(unowned, |_| panic!("a bug"));
            assert!(returned.is_null());
            env.exception_catch()
        });
        let Err(Error::CaughtJavaException { name, msg, .. }) = outcome else {
            panic!("{outcome:?}")
        };
        assert_eq!(name, "java.lang.RuntimeException");
        assert!(msg.contains("a bug"), "{msg}");
    }
}
