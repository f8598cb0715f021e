//! The languages.

use serde::{Deserialize, Serialize};

/// A supported UI language.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lang {
    /// English.
    #[default]
    #[serde(rename = "en")]
    En,
    /// Simplified Chinese.
    #[serde(rename = "zh-CN")]
    ZhCn,
}

impl Lang {
    /// The language tag, as used in `<html lang>` and in the language cookie.
    pub fn tag(self) -> &'static str {
        match self {
            Self::En => "en",
            Self::ZhCn => "zh-CN",
        }
    }

    /// The language that the language toggle switches to.
    pub fn other(self) -> Self {
        match self {
            Self::En => Self::ZhCn,
            Self::ZhCn => Self::En,
        }
    }

    /// Parses a language tag. Every variant of Chinese is [`Lang::ZhCn`].
    pub fn from_tag(tag: &str) -> Option<Self> {
        let primary = tag.trim().split(['-', '_']).next().unwrap_or_default().to_ascii_lowercase();
        match primary.as_str() {
            "en" => Some(Self::En),
            "zh" => Some(Self::ZhCn),
            _ => None,
        }
    }

    /// The supported language with the highest weight in an `Accept-Language` header.
    pub fn from_accept_language(header: &str) -> Self {
        let mut best: Option<(f32, Self)> = None;
        for part in header.split(',') {
            let mut fields = part.split(';');
            let Some(lang) = fields.next().and_then(Self::from_tag) else { continue };
            let weight = fields
                .find_map(|field| field.trim().strip_prefix("q=")?.parse::<f32>().ok())
                .unwrap_or(1.0);
            if weight > 0.0 && best.is_none_or(|(best_weight, _)| weight > best_weight) {
                best = Some((weight, lang));
            }
        }
        best.map_or(Self::En, |(_, lang)| lang)
    }
}

/// What is wrong with a string and its translation. Every set of strings has a test that asks this.
pub fn flaw(name: &str, en: &str, zh: &str) -> Option<&'static str> {
    let is_chinese = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
    let mut pairs = zh.chars().zip(zh.chars().skip(1));
    if en.trim().is_empty() || zh.trim().is_empty() {
        Some("it is empty in one of the languages")
    } else if pairs.any(|(letter, mark)| is_chinese(letter) && ",;:!?".contains(mark)) {
        Some("it has Latin punctuation after a Chinese character")
    } else if name != "other_language" && en.contains(is_chinese) {
        Some("its English contains Chinese")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_and_mixed_strings_are_flawed() {
        for (en, zh) in [(" ", "好"), ("Good", ""), ("Good", "好,"), ("好", "好")] {
            assert!(flaw("good", en, zh).is_some(), "{en} {zh}");
        }
        assert_eq!(flaw("good", "Good,", "好，"), None);
    }
}
