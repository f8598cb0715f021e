//! What definitions and agents agree on about containers, beyond the fields of Mesos.

/// The image of a container that only holds something. Each agent makes it itself.
pub const HOLDER_IMAGE: &str = "localhost/ekiden-holder:1";
/// The only file in that image.
pub const HOLDER_PROGRAM: &str = "/ekiden-executor";

/// A host path that begins so names a volume. `NAME` or `APP/NAME` follows in a definition, and the volume's id in a task.
pub const VOLUME_PREFIX: &str = "volume:";
/// Tells a volume with the compose `name` `data` from one that only has that key.
pub const SHARED_NAME_PREFIX: &str = "name.";
