//! Recognises the lines of a log that report a warning or an error.

/// Severity of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Plain,
    Warning,
    Error,
}

impl Level {
    /// CSS class of the line.
    pub fn class(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Warning => "w",
            Self::Error => "e",
        }
    }
}

/// Guesses the severity of a line from words that servers commonly use.
pub fn level_of(text: &str) -> Level {
    let has = |words: &[&str]| {
        text.split(|c: char| !c.is_ascii_alphabetic()).any(|word| words.contains(&word))
    };
    let bracketed = |words: &[&str]| words.iter().any(|word| text.contains(&format!("[{word}]")));
    if has(&["ERROR", "FATAL", "SEVERE", "PANIC", "CRITICAL"])
        || bracketed(&["error", "crit", "alert", "emerg"])
    {
        Level::Error
    } else if has(&["WARN", "WARNING"]) || bracketed(&["warn"]) {
        Level::Warning
    } else {
        Level::Plain
    }
}
