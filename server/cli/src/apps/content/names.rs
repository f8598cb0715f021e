//! The names of images, in registries and in the store.

use compose::Resolved;
use model::PathId;
use model::content::{Digest, ImageName};
use wire::content::{Item, Listing, Name};

const LATEST: &str = "latest";

/// A name without its tag and its digest, and without what Docker Hub's names may leave out.
pub(super) fn repository(name: &str) -> &str {
    let name = split(name).0;
    let name = ["docker.io/", "index.docker.io/"]
        .iter()
        .find_map(|it| name.strip_prefix(it))
        .unwrap_or(name);
    name.trim_prefix("library/")
}

pub(super) fn tag(name: &str) -> &str {
    split(name).1.unwrap_or(LATEST)
}

fn split(name: &str) -> (&str, Option<&str>) {
    let name = Digest::split(name).0;
    let parts = name.rsplit_once(':').filter(|it| !it.1.contains('/'));
    parts.map_or((name, None), |(name, tag)| (name, Some(tag)))
}

/// The name of a build without `image`, as Docker would choose it: `shop-web`.
pub(in crate::apps) fn own_tag(id: &PathId) -> String {
    Vec::from_iter(id.segments()).join("-")
}

/// What an image is called in the store unless the user says otherwise.
pub(super) fn without_registry(name: &str) -> String {
    let path = repository(name);
    let parts = path.split_once('/').filter(|it| it.0.contains(['.', ':']) || it.0 == "localhost");
    format!("{}:{}", parts.map_or(path, |it| it.1), tag(name))
}

/// As a pushed image is listed: with a tag, and without a digest.
pub(super) fn tagged(name: &ImageName) -> ImageName {
    let tag = name.tag.clone().or_else(|| Some(LATEST.to_owned()));
    ImageName { path: name.path.clone(), tag, digest: None }
}

/// The item that was last pushed under a name.
pub(super) fn last_pushed<'a>(listing: &'a Listing, name: &ImageName) -> Option<&'a Item> {
    let (listed, digest) = (tagged(name).to_string(), name.digest.map(|it| it.to_string()));
    let items =
        listing.items.iter().filter(|it| digest.as_ref().is_none_or(|own| *own == it.digest));
    let names = items.flat_map(|item| item.names.iter().map(move |it| (item, it)));
    let own = names.filter(|(_, it)| it.is_pushed && it.name == listed);
    own.max_by_key(|(_, it)| it.at_ms).map(|it| it.0)
}

/// Pins a name of the store. `None` leaves it to the cluster to say what is wrong with it.
pub(in crate::apps) fn pushed(listing: &Listing, written: &str) -> Option<Resolved> {
    let name = ImageName::of(written)?.ok()?;
    let item = match name.digest {
        Some(root) => listing.items.iter().find(|it| it.digest == root.to_string()),
        None => last_pushed(listing, &name),
    }?;
    Some(Resolved {
        written: written.to_owned(),
        name: ImageName { digest: item.digest.parse().ok(), ..name }.to_string(),
        volumes: Some(item.image.clone()?.volumes),
        check: None,
    })
}

/// The root under which agents hold the image with this id for `group`.
pub(super) fn known(listing: &Listing, id: &str, group: &PathId) -> Option<Digest> {
    let is_own = |it: &Name| it.source.as_deref() == Some(id) && it.group == group.as_str();
    let mut held = listing.items.iter().filter(|it| !it.hosts.is_empty());
    held.find(|it| it.names.iter().any(is_own))?.digest.parse().ok()
}

#[cfg(test)]
mod tests {
    use wire::content::Image;

    use super::*;

    #[test]
    fn a_name_falls_into_registry_path_and_tag() {
        for (name, own) in [
            ("docker.io/library/nginx", "nginx:latest"),
            ("localhost:5000/shop/web", "shop/web:latest"),
            ("shop/web:1.4", "shop/web:1.4"),
        ] {
            assert_eq!(without_registry(name), own);
        }
        assert_eq!(repository(&format!("docker.io/library/nginx:1@{}", Digest([1; 32]))), "nginx");
    }

    #[test]
    fn the_listing_pins_a_pushed_name_and_knows_an_image_by_its_id() {
        let item = |byte: u8, hosts: &[&str]| Item {
            digest: Digest([byte; 32]).to_string(),
            image: Some(Image::default()),
            hosts: hosts.iter().map(|it| (*it).to_owned()).collect(),
            names: vec![Name {
                group: "/shop".into(),
                name: "ekiden.invalid/shop/tool:latest".into(),
                is_pushed: true,
                source: Some(format!("id{byte}")),
                at_ms: byte.into(),
            }],
            ..Item::default()
        };
        let listing = Listing { items: vec![item(2, &[]), item(1, &["a"])], ..Listing::default() };
        let pinned = pushed(&listing, "ekiden.invalid/shop/tool").unwrap().name;
        assert_eq!(pinned, format!("ekiden.invalid/shop/tool@{}", Digest([2; 32])));
        assert_eq!(pushed(&listing, "ekiden.invalid/shop/tool:1"), None);
        let known = |id, group| known(&listing, id, &PathId::parse(group).unwrap());
        assert_eq!(known("id1", "/shop"), Some(Digest([1; 32])));
        assert_eq!([known("id1", "/blog"), known("id2", "/shop")], [None, None]);
    }
}
