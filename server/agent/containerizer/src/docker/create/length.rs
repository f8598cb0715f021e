//! Detects commands and environments that are too long for Linux. Without this check, the container would fail and its
//! exit code would be the only explanation.

use bollard::models::ContainerCreateBody;

/// The largest possible memory page size on this architecture.
const PAGE: usize = if cfg!(target_arch = "x86_64") { 4 << 10 } else { 64 << 10 };

/// The maximum length of one argument or variable in bytes, without the terminating zero.
///
/// Source: Linux: include/uapi/linux/binfmts.h (`MAX_ARG_STRLEN`).
const MAX_ARG_BYTES: usize = 32 * PAGE - 1;

/// The maximum combined length of all arguments and variables. The actual maximum is lower if the process has a small
/// stack limit.
///
/// Source: Linux: fs/exec.c (`bprm_stack_limits`).
const MAX_TOTAL_BYTES: usize = 6 << 20;

/// Explains which length limit would prevent the container's program from starting; `None` if nothing is too long.
pub(super) fn problem(container: &ContainerCreateBody) -> Option<String> {
    let all = |list: &Option<Vec<String>>| list.clone().unwrap_or_default();
    let (variables, arguments) =
        (all(&container.env), [all(&container.entrypoint), all(&container.cmd)].concat());
    let too_long = |text: &&String| text.len() > MAX_ARG_BYTES;
    if let Some(variable) = variables.iter().find(too_long) {
        let name = variable.split('=').next().unwrap_or_default();
        let length = variable.len();
        return Some(format!(
            "the environment variable `{name}` is too long: including its name, it has {length} bytes, \
             but Linux allows at most {MAX_ARG_BYTES}"
        ));
    }
    if let Some(argument) = arguments.iter().find(too_long) {
        let length = argument.len();
        return Some(format!(
            "an argument of the command is too long: it has {length} bytes, but Linux allows at most {MAX_ARG_BYTES}"
        ));
    }
    let sum: usize = variables.iter().chain(&arguments).map(|text| text.len() + 1).sum();
    (sum > MAX_TOTAL_BYTES).then(|| {
        format!(
            "the environment and the command are too long: together they have {sum} bytes, \
             but Linux allows at most {MAX_TOTAL_BYTES}"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_says_which_part_is_too_long() {
        let with = |env: Vec<String>, cmd: Vec<String>| {
            problem(&ContainerCreateBody {
                env: Some(env),
                cmd: Some(cmd),
                ..ContainerCreateBody::default()
            })
        };
        let long = "x".repeat(MAX_ARG_BYTES + 1);
        assert_eq!(with(vec![format!("A={}", &long[3..])], vec![long[1..].to_owned()]), None);
        let message = with(vec![format!("A={long}")], Vec::new()).unwrap();
        assert!(message.starts_with("the environment variable `A` is too long"), "{message}");
        let message = with(Vec::new(), vec![long.clone()]).unwrap();
        assert!(message.starts_with("an argument of the command is too long"), "{message}");
        let many = vec![long[1..].to_owned(); MAX_TOTAL_BYTES / long.len() + 1];
        assert!(with(many, Vec::new()).unwrap().starts_with("the environment and the command"));
    }
}
