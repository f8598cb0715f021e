//! What definitions and agents agree on about containers, beyond the fields of Mesos.

/// The image of a container that only holds something. Each agent makes it itself.
pub const HOLDER_IMAGE: &str = "localhost/ekiden-holder:1";
/// The only file in that image.
pub const HOLDER_PROGRAM: &str = "/ekiden-executor";

/// With this label set to `true`, a task runs as under Docker where Marathon differs.
pub const DEFAULTS_LABEL: &str = "EKIDEN_DOCKER_DEFAULTS";

/// A host path that begins so is the persistent volume of another app. `APP/NAME` follows in a definition, and the
/// volume's id in a task.
pub const BORROWED: &str = "volume:";
