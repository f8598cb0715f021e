//! What depends on the behaviour of Cargo, tried with the real one on small projects.

mod install;
mod linting;
mod project;
