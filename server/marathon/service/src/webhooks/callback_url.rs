//! The URL of a webhook. It may contain secrets: a password, or a token in its path or query.

use std::fmt;
use std::str::FromStr;

use reqwest::Url;

/// Maximum length of a callback URL in bytes. This is the same limit as for the name of a stored document.
const MAX_LENGTH: usize = 2_048;

/// An `http` or `https` URL. `Display` hides the password, and `Debug` hides everything but the origin.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallbackUrl {
    /// The URL exactly as given, because clients search the subscription list for the string they sent.
    text: String,
    url: Url,
}

impl CallbackUrl {
    /// The URL as it was given, with its secrets.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Scheme, host and port, which are safe to log.
    fn origin(&self) -> String {
        self.url.origin().ascii_serialization()
    }

    /// The origin, and four digits that tell it from other URLs there.
    pub(super) fn name(&self) -> String {
        format!("{}#{:.4}", self.origin(), net::certificate::digest(self.text.as_bytes()))
    }
}

impl FromStr for CallbackUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.len() > MAX_LENGTH {
            return Err(format!(
                "expected a URL of at most {MAX_LENGTH} bytes, got {}",
                text.len()
            ));
        }
        if text.contains(|c: char| c.is_whitespace() || c.is_control()) {
            return Err("expected a URL without spaces or control characters".to_owned());
        }
        let url = Url::parse(text)
            .map_err(|error| format!("expected a URL such as http://HOST/PATH: {error}"))?;
        match url.scheme() {
            "http" | "https" => Ok(Self { text: text.to_owned(), url }),
            other => Err(format!("expected the scheme `http` or `https`, got `{other}`")),
        }
    }
}

impl fmt::Display for CallbackUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.url.password().is_none() {
            return f.write_str(&self.text);
        }
        let mut url = self.url.clone();
        url.set_password(Some("***")).map_err(|()| fmt::Error)?;
        f.write_str(url.as_str())
    }
}

impl fmt::Debug for CallbackUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.origin())
    }
}
