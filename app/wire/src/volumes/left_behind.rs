//! The data that a deploy would leave behind, and the user's choice about it.

use serde::{Deserialize, Serialize};

/// The query parameter with a [`DataChoice`].
pub const DATA_PARAMETER: &str = "data";

/// What a deploy does where a program would start empty beside the data that it has had.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DataChoice {
    /// It is refused, unless the data evidently belongs to the new place.
    #[default]
    Refuse,
    /// The data gets the new name.
    Keep,
    /// The program starts empty, and the data stays under its old name.
    Empty,
}

impl DataChoice {
    pub const ALL: [Self; 3] = [Self::Refuse, Self::Keep, Self::Empty];

    pub fn name(self) -> &'static str {
        match self {
            Self::Refuse => "refuse",
            Self::Keep => "keep",
            Self::Empty => "empty",
        }
    }

    /// Whether a deploy with this choice can go on in spite of `data`.
    pub fn settles(self, data: &LeftBehind) -> bool {
        self == Self::Empty || self.takes(data.transfer)
    }

    /// Whether such data comes along.
    pub fn takes(self, transfer: DataTransfer) -> bool {
        match transfer {
            DataTransfer::Automatic => self != Self::Empty,
            DataTransfer::OnRequest => self == Self::Keep,
            DataTransfer::Impossible(_) => false,
        }
    }
}

/// A place at which a program would start empty, although there is data that it may be meant to have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftBehind {
    /// The app or the job, under its new id.
    pub app: String,
    /// In its container.
    pub path: String,
    /// The named volume with the data, or the app whose instances have it.
    pub from: String,
    pub transfer: DataTransfer,
}

/// Whether the data can come along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DataTransfer {
    Automatic,
    /// With [`DataChoice::Keep`].
    OnRequest,
    #[serde(untagged)]
    Impossible(Obstacle),
}

/// Why data cannot come along.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// Several instances have data of their own, and would get one volume; or the two kinds of volumes do not match.
    OwnCopies,
    /// The new mount shows only deployed files.
    ReadOnly,
    /// The old or the new place is a path of a machine, whose files no deploy moves.
    HostPath,
    /// The data was mounted within or around the new place.
    OtherPath,
    /// It could go to several places, or other data could go to this one.
    Ambiguous,
    StillMounted,
    /// The new name has older data, from an earlier deploy.
    Occupied,
    /// It is being moved or restored, or may not be the newest.
    Busy,
}
