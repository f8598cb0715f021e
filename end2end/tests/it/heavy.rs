//! Journeys with other people's programs that take too long to install or to run in CI. `cargo xtask test --all` runs them.

mod adoption;
mod comparison;
mod compose_tutorial;
mod databases;
mod disaster;
mod java_drivers;
mod libprocess;
mod new_docker;
mod new_restic;
mod packages;
mod pinning;
mod schemathesis;
mod spark;
mod toil;
mod tutorial;
