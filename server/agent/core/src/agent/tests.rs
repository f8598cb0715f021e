//! Tests that send commands to the agent, as the driver does.
#![allow(clippy::wildcard_enum_match_arm, reason = "tests match only the effects they are about")]

mod causes;
mod checking;
mod commands;
mod cost;
mod crashing;
mod custom;
mod errands;
mod gpus;
mod groups;
mod harness;
mod time_limits;

mod launching;
mod linking;
mod namespaces;
mod network;
mod property;
mod restarting;
mod secrets;
mod steps;
mod volumes;
