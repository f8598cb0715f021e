//! The forms of the page.

/// What a form does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    /// Adds a domain, with its certificate or the first authority.
    Add,
    /// The same for one that was added, which may also go to another app.
    Change,
    Remove,
    Upload,
    /// Ends the wait after a failed order.
    Order,
    Settings,
}

impl Form {
    /// Its name below `/ui/do`, and in the address of its dialog.
    pub fn name(self) -> &'static str {
        match self {
            Self::Add => "domain-add",
            Self::Change => "domain-change",
            Self::Remove => "domain-remove",
            Self::Upload => "certificate-upload",
            Self::Order => "certificate-order",
            Self::Settings => "domain-settings",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        let all =
            [Self::Add, Self::Change, Self::Remove, Self::Upload, Self::Order, Self::Settings];
        all.into_iter().find(|form| form.name() == name)
    }
}
