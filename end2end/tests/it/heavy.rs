//! Journeys with several hosts, systemd, a second engine, or other people's programs that take long to install or to run.
//! `cargo xtask test --all` runs them, and CI has a cheaper test of each behaviour.

mod adding;
mod closed;
mod comparison;
mod compose_reading;
mod compose_tutorial;
mod databases;
mod disaster;
mod encryption;
mod java_drivers;
mod joining;
mod libprocess;
mod losses;
mod masters;
mod new_docker;
mod new_restic;
mod ordinary_user;
mod packages;
mod pinning;
mod release;
mod schemathesis;
mod spark;
mod toil;
mod tutorial;
