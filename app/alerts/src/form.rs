//! The forms that change mutes and receivers.

/// What a form does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Mute,
    Unmute,
    /// Adds a receiver, or changes the one in the field `existing`.
    Set,
    /// Takes the same fields, and stores none. With only `existing`, it tries that receiver as it is.
    Test,
    Remove,
}

impl Form {
    /// Its name below `/ui/do`, and in the address of its dialog.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mute => "alert-mute",
            Self::Unmute => "alert-unmute",
            Self::Set => "receiver-set",
            Self::Test => "receiver-test",
            Self::Remove => "receiver-remove",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        let all = [Self::Mute, Self::Unmute, Self::Set, Self::Test, Self::Remove];
        all.into_iter().find(|form| form.name() == name)
    }
}
