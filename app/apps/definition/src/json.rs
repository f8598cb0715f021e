//! Finds and edits values in JSON text in place, preserving the user's formatting.

mod edit;
mod highlight;
mod locate;
mod tree;

pub use edit::{pretty, remove, set};
pub use highlight::{Piece, highlight};
pub use locate::{line_of, problem, text_at, text_at_path, value_at};
pub use tree::{Kind, Member, Node, parse};
