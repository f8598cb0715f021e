//! How well a name matches what somebody has typed. The servers choose results by it, and the browser merges them by it.
//!
//! A name is matched without allocating unless it has capitals, because every key press is held against all tasks.

use std::borrow::Cow;

/// Text with more words is no name, and matches nothing.
const MAX_WORDS: usize = 8;
/// Shorter parts of a generated id match by chance.
const MIN_ID_PART: usize = 4;

/// How a name matches, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Closeness {
    /// The name, or the last segment of a path.
    Whole,
    /// The beginning of one of its words.
    Beginning,
    Part,
    /// A beginning, but for one letter that is wrong, missing, extra or swapped with the next.
    Typo,
}

/// Typed words, all of which a name must have, in any order and in either case.
#[derive(Debug, Clone)]
pub struct Pattern(Vec<String>);

impl Pattern {
    pub fn new(text: &str) -> Self {
        // The consoles shorten ids with an ellipsis, and people copy what they see.
        let words =
            text.split_whitespace().filter_map(|word| word.split('…').find(|it| !it.is_empty()));
        let words: Vec<_> = words.take(MAX_WORDS + 1).map(str::to_lowercase).collect();
        Self(if words.len() > MAX_WORDS { Vec::new() } else { words })
    }

    pub fn of_name(&self, name: &str) -> Option<Closeness> {
        let name = lower(name);
        self.worst(|word| in_name(&name, word))
    }

    pub fn of_agent(&self, id: &str, host: &str) -> Option<Closeness> {
        let (id, host) = (lower(id), lower(host));
        self.worst(|word| best(in_name(&host, word), in_id(&id, word)))
    }

    /// `name` is the id of the task's app, or else what its framework calls it. A match with that counts for little,
    /// so that an app comes before its instances.
    pub fn of_task(&self, id: &str, name: &str) -> Option<Closeness> {
        let (id, name) = (lower(id), lower(name));
        let uuid = id.split_once(".instance-").map(|(_, uuid)| uuid);
        self.worst(|word| {
            let by_id = match uuid {
                Some(uuid) if !word.contains("instance-") => {
                    // The short name of a later run is `f1a121be.2`.
                    let (start, run) = word.split_at(word.find('.').unwrap_or(word.len()));
                    let is_named = start.len() >= MIN_ID_PART
                        && uuid.starts_with(start)
                        && uuid.ends_with(run);
                    let is_begun = word.len() > id.len() - uuid.len() - ".instance-".len()
                        && id.starts_with(word);
                    (is_named || is_begun).then_some(Closeness::Beginning)
                }
                _ => in_id(&id, word),
            };
            best(by_id, in_name(&name, word).map(|it| it.max(Closeness::Part)))
        })
    }

    fn worst(&self, judge: impl Fn(&str) -> Option<Closeness>) -> Option<Closeness> {
        self.0.iter().try_fold(None, |worst, word| Some(worst.max(Some(judge(word)?))))?
    }
}

fn lower(text: &str) -> Cow<'_, str> {
    let is_lower = text.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
    if is_lower { text.into() } else { text.to_lowercase().into() }
}

fn best(one: Option<Closeness>, other: Option<Closeness>) -> Option<Closeness> {
    one.into_iter().chain(other).min()
}

fn in_id(id: &str, word: &str) -> Option<Closeness> {
    if id == word {
        return Some(Closeness::Whole);
    }
    // Agents are told apart by their ends, such as `-S3`.
    let is_end = id.rsplit('-').next() == Some(word.trim_start_matches('-'));
    (is_end || (word.len() >= MIN_ID_PART && id.contains(word))).then_some(Closeness::Part)
}

fn in_name(name: &str, word: &str) -> Option<Closeness> {
    let bytes = name.as_bytes();
    let starts = (0..bytes.len()).filter(|&at| at == 0 || !bytes[at - 1].is_ascii_alphanumeric());
    let mut tails = starts.map(|at| &bytes[at..]);
    if !name.contains(word) {
        let is_near = word.is_ascii() && tails.any(|tail| begins_nearly(tail, word.as_bytes()));
        is_near.then_some(Closeness::Typo)
    } else if name.strip_suffix(word).is_some_and(|rest| rest.is_empty() || rest.ends_with('/')) {
        Some(Closeness::Whole)
    } else if tails.any(|tail| tail.starts_with(word.as_bytes())) {
        Some(Closeness::Beginning)
    } else {
        Some(Closeness::Part)
    }
}

/// Nearly everything is one letter away from a short word. So three letters may only be swapped, and two not at all.
fn begins_nearly(text: &[u8], word: &[u8]) -> bool {
    let same = text.iter().zip(word).take_while(|(a, b)| a == b).count();
    let (text, rest) = (&text[same..], &word[same..]);
    let (text_on, rest_on) = (text.get(1..).unwrap_or_default(), rest.get(1..).unwrap_or_default());
    let is_swapped = matches!((text, rest), ([a, b, text @ ..], [c, d, rest @ ..]) if (a, b) == (d, c) && text.starts_with(rest));
    let is_edited =
        || text_on.starts_with(rest_on) || text_on.starts_with(rest) || text.starts_with(rest_on);
    (word.len() >= 3 && is_swapped) || (word.len() >= 4 && is_edited())
}

#[cfg(test)]
mod tests {
    use super::Closeness::*;
    use super::*;

    #[test]
    fn names_match_by_their_words_and_despite_one_typo() {
        for (texts, closeness) in [
            (&["nginx", "/shop/eu-web/nginx", "eu-web/NGINX"][..], Some(Whole)),
            (&["ng", " web  shop ", "/shop/"], Some(Beginning)),
            (&["gin", "shop gin"], Some(Part)),
            (&["ngnx", "ngnix", "nnginx", "mginx", "wbe", "shop ngnx"], Some(Typo)),
            (&["", " ", "…", "wab", "ue", "ngxxx", "shop db", "日志", "e e e e e e e e e"], None),
        ] {
            for text in texts {
                assert_eq!(Pattern::new(text).of_name("/shop/eu-web/nginx"), closeness, "{text}");
            }
        }
    }

    #[test]
    fn an_instance_is_found_by_every_form_of_its_id_but_not_by_what_all_ids_have() {
        let id = "shop_web.instance-f1a121be-2e6d-11ed-9b0c-0242c0a80a03._app.2";
        let finds = |text: &str| Pattern::new(text).of_task(id, "/shop/web").is_some();
        for text in
            [id, "shop_web.inst", "shop_web.instance-f1a121be….2", "F1A1", "f1a121be.2", "web f1a1"]
        {
            assert!(finds(text), "{text}");
        }
        for text in ["app", "instance", "f1", "11ed", "f1a121bf", "f1a121be.3"] {
            assert!(!finds(text), "{text}");
        }
    }

    #[test]
    fn a_typo_is_an_edit_distance_of_one_to_a_beginning() {
        let all = |length: u32| {
            (0..3_usize.pow(length)).map(move |number| {
                (0..length)
                    .map(|at| ['a', 'b', 'c'][number / 3_usize.pow(at) % 3])
                    .collect::<String>()
            })
        };
        for text in (0..6).flat_map(all) {
            for word in all(4) {
                let is_near =
                    (0..=text.len()).any(|end| strsim::osa_distance(&text[..end], &word) <= 1);
                assert_eq!(
                    begins_nearly(text.as_bytes(), word.as_bytes()),
                    is_near,
                    "{word} in {text}"
                );
            }
        }
    }
}
