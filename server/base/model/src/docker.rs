//! What definitions and agents agree on about containers, beyond the fields of Mesos.

/// The image of a container that only holds something. Each agent makes it itself.
pub const HOLDER_IMAGE: &str = "localhost/ekiden-holder:1";
/// The only file in that image.
pub const HOLDER_PROGRAM: &str = "/ekiden-executor";

/// With this label set to `true`, a task runs as under Docker where Marathon differs.
pub const DEFAULTS_LABEL: &str = "EKIDEN_DOCKER_DEFAULTS";

/// With this label, a task does not start while an earlier task of its app may still write to its named volumes.
pub const SOLE_WRITER_LABEL: &str = "EKIDEN_SOLE_WRITER";

/// A host path that begins so names a volume. `NAME` or `APP/NAME` follows in a definition, and the volume's id in a task.
pub const VOLUME_PREFIX: &str = "volume:";
