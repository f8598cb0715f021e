//! `ekiden image`.

use anyhow::{Context as _, Result, bail};
use console_data::escape;
use http::Method;
use model::PathId;
use model::content::{Digest, IMAGE_HOST, ImageName};
use wire::content::{Claim, Item, Listing, Name, PATH};
use wording::format::bytes;

use super::names::{last_pushed, tagged, without_registry};
use super::{Release, Trees, docker, listing, upload};
use crate::apps::Api;
use crate::flags::{Format, ImageCommand};
use crate::output::{BOLD, PLAIN, note, print, warn};
use crate::table::styled;

pub(crate) async fn run(api: &Api, command: ImageCommand) -> Result<()> {
    let listing = listing(api).await?;
    match command {
        ImageCommand::List { within, format } => list(listing, &within, format),
        ImageCommand::Push { image, name } => Box::pin(push(api, listing, &image, name)).await,
        ImageCommand::Remove { name } => remove(api, &listing, &name).await,
    }
}

fn list(
    Listing { unavailable, mut items, .. }: Listing,
    group: &PathId,
    format: Format,
) -> Result<()> {
    unavailable.iter().for_each(|it| warn(&format!("the store takes nothing now: {it}")));
    let is_within = |it: &Name| ImageName::parse(&it.name).is_ok_and(|it| it.path.is_within(group));
    items.iter_mut().for_each(|it| it.names.retain(is_within));
    items.retain(|it| it.image.is_some() && (group.is_root() || !it.names.is_empty()));
    for (item, problem) in items.iter().filter_map(|it| Some((it, it.problem.as_ref()?))) {
        warn(&format!("{}: {problem}", short(item)));
    }
    print(&format.show(items.as_slice(), table)?)
}

fn table(items: &[Item]) -> String {
    let rows = items.iter().flat_map(|item| {
        let names = item.names.iter().map(|it| it.name.clone());
        names.chain(item.names.is_empty().then(String::new)).map(|name| {
            let copies =
                format!("{}{}", item.hosts.len(), if item.is_offsite { "+offsite" } else { "" });
            let size = bytes(item.bytes as f64);
            [
                (BOLD, name),
                (PLAIN, short(item)),
                (PLAIN, size),
                (PLAIN, copies),
                (PLAIN, item.used_by.join(",")),
            ]
        })
    });
    styled(["NAME", "DIGEST", "SIZE", "COPIES", "USED BY"], rows)
}

fn short(item: &Item) -> String {
    item.digest.parse::<Digest>().map(|it| it.short()).unwrap_or_default()
}

async fn push(api: &Api, listing: Listing, local: &str, name: Option<ImageName>) -> Result<()> {
    let name = match name {
        Some(ImageName { digest: Some(_), .. }) => {
            bail!("the upload decides the digest; leave it out of NAME")
        }
        Some(name) => tagged(&name),
        None => ImageName::parse(&without_registry(local))
            .with_context(|| format!("{local} needs another name; give one after it"))?,
    };
    let trees = Trees::new(".".into());
    let mut release = Release::new(api, &trees, listing);
    release.need_store(local)?;
    let image = docker::inspect(local).await.with_context(|| format!("cannot push {local}"))?;
    let group = name.path.parent().unwrap_or_else(PathId::root);
    let root = release.pack(&image, &group).await?;
    let claim = Claim {
        group: group.to_string(),
        name: name.to_string(),
        is_pushed: true,
        ..Claim::default()
    };
    upload::send(&api.client, root, &image.claim(claim), release.images[&root].1.clone()).await?;
    print(&format!("{}\n", ImageName { digest: Some(root), ..name }))
}

async fn remove(api: &Api, listing: &Listing, name: &ImageName) -> Result<()> {
    let listed = tagged(name).to_string();
    let item = last_pushed(listing, name).with_context(|| {
        format!("no image has been pushed as {listed}; `ekiden image list` shows those of {IMAGE_HOST}, and one without a tag goes by itself when nothing needs it")
    })?;
    let path = format!("{PATH}/{}?name={}", item.digest, escape(&listed));
    api.client.call(Method::DELETE, &path, Vec::new()).await?;
    note(&format!("Removed {listed}. Its bytes go once no definition or rollback needs them."));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_of_an_image_has_a_row() {
        let name = |it: &str| Name { name: it.into(), ..Name::default() };
        let item = Item {
            digest: Digest([0xab; 32]).to_string(),
            bytes: 3 << 20,
            names: vec![name("a:1"), name("a:2")],
            hosts: vec!["x".into(), "y".into()],
            used_by: vec!["/web".into()],
            ..Item::default()
        };
        let text = anstream::adapter::strip_str(&table(&[item])).to_string();
        let last = Vec::from_iter(text.lines().nth(2).unwrap().split_whitespace());
        assert_eq!(last, ["a:2", "abababababab", "3", "MiB", "2", "/web"]);
    }
}
