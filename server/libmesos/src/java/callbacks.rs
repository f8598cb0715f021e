//! Calls the program's `Scheduler` or `Executor`.

use bytes::Bytes;
use jni::errors::Result;
use jni::objects::JObject;
use jni::signature::{RuntimeFieldSignature, RuntimeMethodSignature};
use jni::strings::JNIString;
use jni::{Env, JValue, JValueOwned, jni_sig, jni_str};
use prost::Message;

use super::library::{class, descriptor};
use crate::driver::Role;
use crate::log;

/// A role as the jar has it.
pub(super) trait JavaRole: Role {
    /// The interface that the program implements. The driver's field for it has the same name in lower case.
    const INTERFACE: &str;

    /// Does what has to precede a callback, and returns its method with the arguments that follow the driver.
    fn prepare(callback: &Self::Callback) -> (&'static str, Vec<Argument>);
}

pub(super) enum Argument {
    /// An encoded message, and its class inside `Protos`.
    Message(&'static str, Vec<u8>),
    List(Vec<Self>),
    Bytes(Bytes),
    Text(String),
    Number(i32),
}

impl Argument {
    pub(super) fn message(class: &'static str, message: &impl Message) -> Self {
        Self::Message(class, message.encode_to_vec())
    }

    fn descriptor(&self) -> String {
        match self {
            Self::Message(class, _) => descriptor(class),
            Self::List(_) => "Ljava/util/List;".into(),
            Self::Bytes(_) => "[B".into(),
            Self::Text(_) => "Ljava/lang/String;".into(),
            Self::Number(_) => "I".into(),
        }
    }

    fn to_java<'a>(&self, env: &mut Env<'a>) -> Result<JValueOwned<'a>> {
        let object = match self {
            Self::Message(name, encoded) => {
                let array = env.byte_array_from_slice(encoded)?;
                let parse = RuntimeMethodSignature::from_str(format!("([B){}", descriptor(name)))?;
                let (class, parse) = (class(name)?, parse.method_signature());
                return env.call_static_method(
                    class,
                    jni_str!("parseFrom"),
                    parse,
                    &[JValue::Object(&array)],
                );
            }
            Self::List(elements) => {
                let list = env.new_object(jni_str!("java/util/ArrayList"), jni_sig!("()V"), &[])?;
                for element in elements {
                    env.with_local_frame(8, |env| {
                        let element = element.to_java(env)?;
                        let add = jni_sig!("(Ljava/lang/Object;)Z");
                        env.call_method(&list, jni_str!("add"), add, &[element.borrow()]).map(drop)
                    })?;
                }
                list
            }
            Self::Bytes(bytes) => env.byte_array_from_slice(bytes)?.into(),
            Self::Text(text) => env.new_string(text)?.into(),
            Self::Number(number) => return Ok(JValueOwned::Int(*number)),
        };
        Ok(JValueOwned::Object(object))
    }
}

/// Runs a callback, and returns whether it has ended without an exception.
pub(super) fn run<R: JavaRole>(
    env: &mut Env<'_>,
    driver: &JObject<'_>,
    callback: &R::Callback,
) -> bool {
    let (method, arguments) = R::prepare(callback);
    let outcome =
        env.with_local_frame(32, |env| call(env, driver, R::INTERFACE, method, &arguments));
    if let Err(error) = &outcome {
        let what =
            if env.exception_check() { "has thrown".into() } else { format!("failed: {error}") };
        log::warn(format_args!("the driver is aborted; the callback `{method}` {what}"));
        env.exception_describe();
        env.exception_clear();
    }
    outcome.is_ok()
}

fn call(
    env: &mut Env<'_>,
    driver: &JObject<'_>,
    interface: &str,
    method: &str,
    arguments: &[Argument],
) -> Result<()> {
    let field = RuntimeFieldSignature::from_str(format!("Lorg/apache/mesos/{interface};"))?;
    let name = JNIString::from(interface.to_lowercase());
    let program = env.get_field(driver, name, field.field_signature())?.l()?;

    let types: String = arguments.iter().map(Argument::descriptor).collect();
    let signature = RuntimeMethodSignature::from_str(format!(
        "(Lorg/apache/mesos/{interface}Driver;{types})V"
    ))?;
    let objects = arguments.iter().map(|it| it.to_java(env)).collect::<Result<Vec<_>>>()?;
    let values: Vec<_> = [JValue::Object(driver)]
        .into_iter()
        .chain(objects.iter().map(JValueOwned::borrow))
        .collect();
    env.call_method(program, JNIString::from(method), signature.method_signature(), &values)
        .map(drop)
}
