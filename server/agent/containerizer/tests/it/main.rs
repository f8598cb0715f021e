//! Integration tests that use this machine's Docker engine, plain processes, and simulated engines.
//!
//! Each Docker test builds its own image from Debian's static busybox, and always removes the image and its
//! containers at the end.

mod command_output;
mod commands;
mod engine;
mod extra_commands;
mod faults;
mod heavy;
mod hung;
mod launch;
mod mock_engine;
mod options;
mod output;
mod recovery;
mod resized_commands;
mod resized_containers;
mod volumes;
mod warden;
