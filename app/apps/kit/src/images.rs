//! The pushed images that a field for an image offers.

use leptos::prelude::*;
use wire::content::Listing;

use crate::api::images::listing;

/// The id of the list.
pub const CHOICES: &str = "image-choices";

/// Lists the images that the user may see. If they cannot be loaded, a name can still be typed.
pub fn choices() -> AnyView {
    let names = RwSignal::new(Vec::<String>::new());
    Effect::new(move |_| {
        leptos::task::spawn_local(async move {
            names.try_set(pushed(listing().await));
        });
    });
    let options = move || {
        names.get().into_iter().map(|it| view! { <option value=it></option> }).collect_view()
    };
    view! { <datalist id=CHOICES>{options}</datalist> }.into_any()
}

/// What a deploy has built is left out, since it has no tag and is removed with its last user.
fn pushed(listing: Listing) -> Vec<String> {
    let names = listing.items.into_iter().flat_map(|it| it.names);
    names.filter(|it| it.is_pushed).map(|it| it.name).collect()
}

#[cfg(test)]
mod tests {
    use wire::content::{Item, Name};

    use super::*;

    #[test]
    fn only_pushed_names_are_offered() {
        let name = |name: &str, is_pushed| Name { name: name.into(), is_pushed, ..Name::default() };
        let names = vec![name("ekiden.invalid/a/web", false), name("ekiden.invalid/a/b:1", true)];
        let items = vec![Item { names, ..Item::default() }];
        assert_eq!(pushed(Listing { items, ..Listing::default() }), ["ekiden.invalid/a/b:1"]);
    }
}
