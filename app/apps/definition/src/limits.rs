//! The form has no fields for `resourceLimits`, so the limits follow the CPUs and the memory that it does have.

use crate::json::{set, text_at, value_at};

/// Moves each limit that the edit from `before` to `text` would exceed, or that was the same as its amount.
pub(crate) fn follow(mut text: String, before: &str) -> String {
    for name in ["cpus", "mem"] {
        let number = |text: &str, keys: &[&str]| value_at(text, keys)?.as_f64();
        let (keys, old) = (["resourceLimits", name], number(before, &[name]));
        let Some((amount, limit)) = number(&text, &[name]).zip(number(&text, &keys)) else {
            continue;
        };
        if old != Some(amount) && (limit < amount || old == Some(limit)) {
            text = text_at(&text, &[name]).and_then(|it| set(&text, &keys, it)).unwrap_or(text);
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_rises_with_its_amount_and_falls_only_if_both_were_the_same() {
        let app = |mem: u32, limit: u32| {
            format!(r#"{{"mem": {mem}, "resourceLimits": {{"mem": {limit}}}}}"#)
        };
        for (limit, mem, expected) in [(32, 64, 64), (32, 16, 16), (128, 64, 128), (128, 256, 256)]
        {
            assert_eq!(follow(app(mem, limit), &app(32, limit)), app(mem, expected));
        }
    }
}
