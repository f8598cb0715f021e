//! The lines that an agent keeps in the `/etc/hosts` of a member while no other agent could answer in its place.
//!
//! They say what its name server says, and follow the map, since a name may pass from one app to another.

use std::collections::BTreeSet;

use super::{Asker, Meaning, bare, look_up_for};
use crate::zones::group_of;
use crate::{Map, Service};

/// Tells these lines from the engine's, and from those that the container has written itself.
const MARK: &str = "\t# ekiden";
/// Every lookup reads the whole file.
const MAX_NAMES: usize = 256;

/// The file `present`, with the names that `asker` finds in its zones, or without any of ours if there is no asker.
pub fn rewritten(present: &str, map: &Map, asker: Option<&Asker>) -> String {
    let theirs = Vec::from_iter(present.lines().filter(|it| !it.ends_with(MARK)));
    let words = theirs.iter().flat_map(|it| it.split_whitespace().take_while(|it| *it != "#"));
    let mut taken = BTreeSet::from_iter(words.map(str::to_ascii_lowercase));
    let mut text = String::from_iter(theirs.iter().flat_map(|it| [*it, "\n"]));
    let Some(asker) = asker else { return text };
    for name in candidates(map, asker).into_iter().take(MAX_NAMES) {
        let Meaning::Found(addresses) = look_up_for(map, &name, asker) else { continue };
        // The map does not tell `_` from `-`, but this file does.
        for spelling in [name.clone(), name.replace('-', "_")] {
            if is_plain(&spelling) && taken.insert(spelling.clone()) {
                text.extend(addresses.iter().map(|it| format!("{it}\t{spelling}{MARK}\n")));
            }
        }
    }
    text
}

/// Those of its own project come first.
fn candidates(map: &Map, asker: &Asker) -> Vec<String> {
    let Some(own) = map.member(&asker.app) else { return Vec::new() };
    let (project, mut all) = (group_of(&asker.app), Vec::from_iter(own.links.keys().cloned()));
    let mut peers = Vec::from_iter(own.zones.keys().flat_map(|zone| map.members_of(zone)));
    peers.sort_by_key(|(app, _)| (!app.is_within(&project), *app));
    peers.dedup_by_key(|(app, _)| *app);
    for (app, member) in peers {
        let seats = member.zones.iter().filter(|(zone, _)| own.zones.contains_key(*zone));
        let lasting = map.names().get(app).into_iter().flat_map(|it| it.values()).flatten();
        all.extend(bare(app).map(str::to_owned));
        all.extend(member.names.iter().chain(seats.flat_map(|it| &it.1.aliases)).cloned());
        all.extend(lasting.cloned().chain([Service::App(app.clone()).name()]));
    }
    all
}

fn is_plain(name: &str) -> bool {
    name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Entry;
    use crate::fixtures::app;
    use crate::zones::tests::projects;

    const ENGINES: &str = "127.0.0.1\tlocalhost\n192.0.2.7\tweb\n";

    #[test]
    fn the_file_follows_the_map_and_keeps_the_lines_of_others() {
        let (mut map, asker) =
            (projects().map, Asker { app: app("/s/cache"), address: [10, 64, 1, 13].into() });
        let first = rewritten(ENGINES, &map, Some(&asker));
        for line in ["10.80.1.12\tdb\t", "10.80.1.12\tdb_in_back\t", "10.64.1.13\tcache\t"] {
            assert!(first.starts_with(ENGINES) && first.contains(line), "{first}");
        }
        for word in ["\tweb\t", "proxy", "web-in-front"] {
            assert!(!first.contains(word), "{first}");
        }
        assert_eq!(rewritten(&first, &map, Some(&asker)), first);

        let mut web = map.member(&app("/s/web")).unwrap().clone();
        web.names.insert("db".to_owned());
        map.set(Entry::Member(app("/s/web"), Some(web)));
        map.set(Entry::Member(app("/s/db"), None));
        let second = rewritten(&first, &map, Some(&asker));
        assert!(second.contains("10.80.1.11\tdb\t") && !second.contains(".12\t"), "{second}");
        assert_eq!(rewritten(&second, &map, None), ENGINES);
    }
}
