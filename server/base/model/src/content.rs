//! How definitions name what is in the content store: images, and trees of files.
//!
//! | written | means |
//! |---|---|
//! | `ekiden.invalid/shop/web@sha256:…` as an image | that image |
//! | `files:NAME@sha256:…` as a host path | that tree, read-only |
//! | `files:NAME@sha256:…` as a URI | that tree, copied into the sandbox |
//! | `volume:NAME@sha256:…` as a host path | the named volume, brought up to date with that tree |
//! | `copy:NAME@sha256:…` as a host path | a volume for each instance, likewise; without a digest, the image fills it |

pub mod calls;
pub mod messages;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::PathId;

/// Stands in the place of a registry. No name server knows this domain, so no registry can ever have the name.
pub const IMAGE_HOST: &str = "ekiden.invalid";
/// Begins the name of a tree that is mounted read-only, or fetched.
pub const FILES_PREFIX: &str = "files:";
/// Begins the name of a folder that each instance has for itself. In a task, the app's safe path and a `/` follow first.
pub const COPY_PREFIX: &str = "copy:";
/// The most bytes of one image or tree.
pub const MAX_BYTES: u64 = 100 << 30;

const ALGORITHM: &str = "sha256:";
const MAX_TAG: usize = 128;

/// The SHA-256 of a blob. That of a manifest or a list of files is a *root*, and stands for the whole image or tree.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Digest(pub [u8; 32]);

/// Why a text is not a [`Digest`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a digest must be `sha256:` and 64 lower-case hexadecimal digits, got {0:?}")]
pub struct InvalidDigest(String);

impl Digest {
    /// Reads what [`Self::hex`] writes.
    pub fn from_hex(text: &str) -> Option<Self> {
        let digit = |it: u8| char::from(it).to_digit(16).filter(|_| !it.is_ascii_uppercase());
        let (pairs, []) = text.as_bytes().as_chunks() else { return None };
        let mut bytes = [0; 32];
        for (byte, [high, low]) in bytes.iter_mut().zip(pairs) {
            *byte = u8::try_from(digit(*high)? << 4 | digit(*low)?).ok()?;
        }
        (pairs.len() == bytes.len()).then_some(Self(bytes))
    }

    /// The 64 digits alone, as in the name of a file.
    pub fn hex(&self) -> String {
        let digits = self.0.iter().flat_map(|it| [it >> 4, it & 15]);
        digits.filter_map(|it| char::from_digit(it.into(), 16)).collect()
    }

    /// The first 12 digits, by which people tell two apart.
    pub fn short(&self) -> String {
        self.hex()[..12].to_owned()
    }

    /// Splits `NAME@sha256:…`. A text without a well-formed digest at its end is all name.
    pub fn split(text: &str) -> (&str, Option<Self>) {
        let parts = text.rsplit_once('@').and_then(|(name, it)| Some((name, it.parse().ok()?)));
        parts.map_or((text, None), |(name, digest)| (name, Some(digest)))
    }

    /// The reverse of [`Self::split`].
    pub fn join(name: &str, digest: Option<Self>) -> String {
        digest.map_or_else(|| name.to_owned(), |it| format!("{name}@{it}"))
    }
}

impl FromStr for Digest {
    type Err = InvalidDigest;

    fn from_str(text: &str) -> Result<Self, InvalidDigest> {
        let digest = text.strip_prefix(ALGORITHM).and_then(Self::from_hex);
        digest.ok_or_else(|| InvalidDigest(text.chars().take(80).collect()))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{ALGORITHM}{}", self.hex())
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.short())
    }
}

impl Serialize for Digest {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        String::deserialize(from)?.parse().map_err(de::Error::custom)
    }
}

/// The name of an image in the store, such as `ekiden.invalid/shop/web:1.4@sha256:…`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImageName {
    /// Such as `/shop/web`; never the root.
    pub path: PathId,
    /// Only a pushed image has one.
    pub tag: Option<String>,
    /// Without it, the name means whatever was last pushed under the tag.
    pub digest: Option<Digest>,
}

/// Why a text is not an [`ImageName`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0:?} cannot name an image in the cluster; write it like `{IMAGE_HOST}/shop/web:1.4`, with lower-case letters, digits and inner `-` before the colon"
)]
pub struct InvalidImageName(String);

impl ImageName {
    /// Reads the name of an image; `None` if it is that of a registry's.
    pub fn of(image: &str) -> Option<Result<Self, InvalidImageName>> {
        image.strip_prefix(IMAGE_HOST)?.strip_prefix('/').map(Self::parse)
    }

    /// Reads a name with or without its host.
    ///
    /// # Errors
    /// If the path, the tag or the digest is malformed.
    pub fn parse(text: &str) -> Result<Self, InvalidImageName> {
        let (name, digest) = Digest::split(text);
        let name = name.strip_prefix(IMAGE_HOST).filter(|it| it.starts_with('/')).unwrap_or(name);
        let (path, tag) = name.split_once(':').map_or((name, None), |(path, it)| (path, Some(it)));
        let is_tag = |tag: &str| {
            tag.len() <= MAX_TAG
                && tag.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
                && tag.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
        };
        match PathId::parse(path) {
            Ok(path) if !path.is_root() && tag.is_none_or(is_tag) => {
                Ok(Self { path, tag: tag.map(str::to_owned), digest })
            }
            Ok(_) | Err(_) => Err(InvalidImageName(text.chars().take(300).collect())),
        }
    }
}

impl fmt::Display for ImageName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{IMAGE_HOST}{}", self.path)?;
        self.tag.iter().try_for_each(|it| write!(f, ":{it}"))?;
        self.digest.iter().try_for_each(|it| write!(f, "@{it}"))
    }
}

/// Who owns a file, and who may use it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Permissions {
    /// As for `chmod`. That of a file has no set-id bit.
    pub mode: u32,
    /// The owner's number.
    pub uid: u32,
    /// The group's number.
    pub gid: u32,
}

impl Permissions {
    /// What a config or secret file with this content has unless its definition says otherwise.
    pub fn default_for(content: &[u8]) -> Self {
        Self { mode: if content.starts_with(b"#!") { 0o755 } else { 0o644 }, uid: 0, gid: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_has_one_spelling() {
        let (digest, text) = (Digest([0xa7; 32]), format!("sha256:{}", "a7".repeat(32)));
        assert_eq!((digest.to_string(), text.parse()), (text.clone(), Ok(digest)));
        for wrong in [&text[..70], &text[..69], &text[7..], &text.replace("a7", "A7")] {
            assert!(wrong.parse::<Digest>().is_err(), "{wrong}");
        }
        assert!(format!("{text}a7").parse::<Digest>().is_err());
        assert_eq!(Digest::split(&format!("a@b@{text}")), ("a@b", Some(digest)));
        assert_eq!(Digest::split("a@b"), ("a@b", None));
    }

    #[test]
    fn only_the_reserved_host_names_an_image_of_the_store() {
        for name in ["ekiden.invalid/a/b:1.4", &format!("ekiden.invalid/a@{}", Digest([1; 32]))] {
            assert_eq!(ImageName::of(name).unwrap().unwrap().to_string(), name);
        }
        for name in ["shop/web", "ekiden.invalid.example.com/a", "example.com/ekiden.invalid/a"] {
            assert_eq!(ImageName::of(name), None);
        }
        for name in ["", "A", "a:", "a:-", "a@sha256:1"] {
            assert!(ImageName::of(&format!("ekiden.invalid/{name}")).unwrap().is_err(), "{name}");
        }
    }
}
