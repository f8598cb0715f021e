//! Reads the arguments of natives. A `null` among them throws `NullPointerException`.

use bytes::Bytes;
use jni::errors::Result;
use jni::objects::{JByteArray, JObject, JObjectArray, JString};
use jni::{Env, jni_sig, jni_str};
use prost::Message;

use super::throw;

pub(super) fn bytes(env: &mut Env<'_>, array: &JObject<'_>) -> Result<Bytes> {
    not_null(env, array)?;
    let array = env.as_cast::<JByteArray<'_>>(array)?;
    Ok(env.convert_byte_array(&*array)?.into())
}

pub(super) fn text(env: &mut Env<'_>, string: &JObject<'_>) -> Result<String> {
    not_null(env, string)?;
    env.as_cast::<JString<'_>>(string)?.try_to_string(env)
}

pub(super) fn message<M: Message + Default>(env: &mut Env<'_>, message: &JObject<'_>) -> Result<M> {
    not_null(env, message)?;
    let array = env.call_method(message, jni_str!("toByteArray"), jni_sig!("()[B"), &[])?.l()?;
    M::decode(bytes(env, &array)?).map_err(|error| {
        throw(env, jni_str!("java/lang/IllegalArgumentException"), &error.to_string())
    })
}

/// Reads each element of a `Collection`.
pub(super) fn each<T>(
    env: &mut Env<'_>,
    collection: &JObject<'_>,
    read: impl Fn(&mut Env<'_>, &JObject<'_>) -> Result<T>,
) -> Result<Vec<T>> {
    not_null(env, collection)?;
    let array = env
        .call_method(collection, jni_str!("toArray"), jni_sig!("()[Ljava/lang/Object;"), &[])?
        .l()?;
    let array = env.cast_local::<JObjectArray<'_>>(array)?;
    let element = |index| {
        // Without a frame of their own, the references to all elements would pile up.
        env.with_local_frame(8, |env| {
            let element = array.get_element(env, index)?;
            read(env, &element)
        })
    };
    (0..array.len(env)?).map(element).collect()
}

fn not_null(env: &mut Env<'_>, object: &JObject<'_>) -> Result<()> {
    if object.is_null() {
        let message = "the driver takes no null, neither as an argument nor in a collection";
        return Err(throw(env, jni_str!("java/lang/NullPointerException"), message));
    }
    Ok(())
}
