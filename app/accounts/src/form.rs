//! The forms that change accounts.

/// What a form does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Add,
    Role,
    Password,
    Remove,
    Token,
    Revoke,
}

impl Form {
    /// Its name below `/ui/do`, and in the address of its dialog.
    pub fn name(self) -> &'static str {
        match self {
            Self::Add => "user-add",
            Self::Role => "user-role",
            Self::Password => "user-password",
            Self::Remove => "user-remove",
            Self::Token => "user-token",
            Self::Revoke => "user-revoke",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        let all = [Self::Add, Self::Role, Self::Password, Self::Remove, Self::Token, Self::Revoke];
        all.into_iter().find(|form| form.name() == name)
    }
}
