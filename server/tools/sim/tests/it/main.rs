//! Tests of the simulation: runs with certain seeds must pass, and injected bugs must be detected.

mod bugs;
mod consensus;
mod seeds;
