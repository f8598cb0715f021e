//! Tests of the simulation: seeds that must pass, and bugs that must be found.

mod bugs;
mod consensus;
mod seeds;
