//! Warnings and errors. None quotes the value of a variable, which may be a password.

use std::fmt;
use std::sync::Arc;

use wording::Lang;

use crate::Way;

/// Where something is written.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: Arc<str>,
    /// From 1; 0 for the whole file.
    pub line: usize,
    /// Such as `services.web.ports`.
    pub key: Arc<str>,
}

/// A problem at a place.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Remark {
    pub place: Place,
    pub problem: Problem,
}

/// What is wrong, or works differently than under Docker. [`Problem::text`] explains each.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Problem {
    Syntax(String),
    /// With an example of what is right.
    Expected(&'static str),
    Twice(String),
    SameVolume {
        other: String,
        name: String,
    },
    TooLarge,
    TooManyServices(usize),
    TooManyDependencies(usize),
    TooDeep(usize),
    /// The project `other` has the group that the project `name` would get.
    GroupTaken {
        name: String,
        other: String,
        group: String,
    },
    Remote,
    NoServices,
    NoName,
    NoImage,
    NeedsBuild,
    Required {
        variable: String,
        message: String,
    },
    Unknown {
        name: String,
        list: &'static str,
    },
    /// With the key that is probably meant.
    Misspelt(&'static str),
    /// An undeclared volume would take the place of the one that has the data.
    UndeclaredInPlaceOf {
        name: String,
        present: String,
    },
    /// The same for an `external` one with the key of the project's own. `own` is what Docker calls that.
    ExternalInPlaceOf {
        name: String,
        own: String,
    },
    Cycle(String),
    Unreadable {
        path: String,
        reason: String,
    },
    MissingFile(String),
    NotText(String),
    /// A line of an env file is in another encoding.
    NotUtf8,
    /// This other key sets the same, to another value.
    Disagrees(&'static str),
    CodeFence,
    NoBreakSpace,
    SecretSize,
    Unsupported,
    UnknownOption(String),
    NeedsShell,
    NetworkOf(String),
    NoNetworkToShare(String),
    OpenQuote,
    ScheduleInSleep,
    /// A part of the project is to be deployed, but the file lacks this deployed service.
    PartBesideGone(String),
    /// The same, but the file gives `service`, which would stay as it is, a volume of that part.
    PartWithNewVolume {
        service: String,
        volume: String,
    },
    // The warnings.
    NoEffect,
    /// A key of the specification that has none, with what to do instead.
    OtherWay(Way),
    /// A key that the specification lacked when this version was made.
    UnknownKey,
    /// A command ends at this sign of the shell.
    EndsAtSign(char),
    /// This `cpu_percent` is one of the default reservation.
    ShareOfDefault(u32),
    /// `lines` are those of `x-ekiden` for the routers in a service's labels.
    NoTraefik {
        lines: String,
        has_middlewares: bool,
    },
    OptionIgnored(String),
    Unset(String),
    NotBuilt,
    UnseenVolumes(String),
    /// The name by which other projects find the volume.
    NotSharedByName(String),
    /// The id of the volume that a name means.
    SharedVolume(String),
    /// The same, in a group that other deployers may change.
    OtherTeamsVolume(String),
    OtherProfile,
    LeftOut(String),
    EmptyFolder(String),
    Writable(String),
    /// A writable path is missing, and has the name of a file.
    BecomesFolder(String),
    NoWritableFolder(String),
    /// A policy names the first path, which lies in the volume of the second.
    PartOfFolder(String, String),
    OnAgent(String),
    Undeclared(String),
    NoNames,
    NotPublished,
    /// Balancers have read the requests on this port of the container until now.
    PassesBytes(u16),
    /// This published port has been on the balancers until now.
    MovesToMachine(u16),
    /// The deploy removes a service to which this domain has been added.
    LeavesDomain {
        service: String,
        domain: String,
    },
    NotSecret(String),
    NotReserved,
    NoHealthCheck(String),
    // For callers that know the cluster.
    BadGroup,
    Exists(String),
    Replaces(String),
    NoSecret(String),
    /// The data in this `VOLUME` moves from the running container into a volume.
    VolumeComesAlong(String),
    Refused(String),
    /// The agents have this image, but from no registry.
    NoDigest(String),
    /// An image that is not found would replace one that runs.
    ImageStays {
        name: String,
        why: String,
    },
    /// No agent has found the image. `is_kept` says whether the deployed one of that name stays.
    ImageNotFound {
        name: String,
        why: String,
        is_kept: bool,
    },
}

impl Place {
    pub(crate) fn new(file: &str, line: usize) -> Self {
        Self { file: file.into(), line, key: Arc::default() }
    }

    pub(crate) fn has(&self, problem: Problem) -> Remark {
        Remark { place: self.clone(), problem }
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Place { file, line, key } = &self.place;
        let file = if *line > 0 { &format!("{file}:{line}") } else { &**file };
        [file, key].iter().filter(|it| !it.is_empty()).try_for_each(|it| write!(f, "{it}: "))?;
        f.write_str(&self.problem.text(Lang::En))
    }
}

impl std::error::Error for Remark {}
