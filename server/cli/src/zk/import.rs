//! `import`: copies a tree from another ZooKeeper.
//!
//! The import first reads the whole tree and compares it with the destination. So nothing is written if a node is
//! unreadable or there is a conflict. The import then writes the nodes and raises the counters. ACLs that
//! could lock out the importer are set last. To complete an interrupted import, run it again.

mod counters;
mod destination;
mod source;

use anyhow::{Context as _, Result, ensure};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use zookeeper_client::Client;

pub(super) use self::destination::Destination;
use self::destination::State;
use self::source::{Node, Tree};
use super::{IN_FLIGHT, stdio, writes};

pub(super) async fn run(from: Client, to: &Destination, root: &str, overwrite: bool) -> Result<()> {
    let tree = Tree::read(from, root).await.context("nothing was imported from the source")?;
    let plan: Vec<_> = stream::iter(&tree.nodes)
        .map(async |node| to.compare(node).await.map(|state| (node, state)))
        .buffered(IN_FLIGHT)
        .try_collect()
        .await
        .context("nothing was imported into the destination")?;
    let (mut created, mut unchanged, mut different, mut hidden) = (0, 0, 0, 0);
    for (Node { path, .. }, state) in &plan {
        match state {
            State::Missing | State::Unfinished => created += 1,
            State::Equal => unchanged += 1,
            State::Different { data, .. } => {
                different += 1;
                let what = if *data { "different data" } else { "a different ACL" };
                stdio::note(&format!("{path} exists with {what}"));
            }
            State::Hidden => {
                hidden += 1;
                stdio::note(&format!("{path} exists, but its data or ACL is not readable"));
            }
        }
    }
    ensure!(
        overwrite || different == 0,
        "nothing was imported, because {different} of the nodes already exist at the destination with different data or ACLs; add --overwrite to replace them"
    );
    write(to, &tree, &plan).await.context("the import is incomplete and must be run again")?;
    ensure!(
        hidden == 0,
        "{hidden} of the existing nodes could not be compared, but the rest was imported; give the credentials of their owner or of the destination's superuser with --digest"
    );
    let skipped = tree.skipped;
    stdio::print(format!(
        "{created} created, {different} overwritten, {unchanged} unchanged, {skipped} skipped\n"
    ))
    .await
}

async fn write(to: &Destination, tree: &Tree, plan: &[(&Node, State)]) -> Result<()> {
    for path in tree.top_paths() {
        writes::create_parents(&to.client, path).await?;
    }
    let depth = |node: &Node| node.path.matches('/').count();
    for level in plan.chunk_by(|a, b| depth(a.0) == depth(b.0)) {
        let writes = stream::iter(level).map(|(node, state)| to.write(node, *state));
        writes.buffered(IN_FLIGHT).try_collect::<()>().await?;
    }
    let counters = stream::iter(&tree.counters);
    let counters = counters.map(|(path, next)| counters::raise(&to.client, path, *next));
    counters.buffer_unordered(counters::IN_FLIGHT).try_collect::<()>().await?;
    let versions =
        plan.iter().filter(|(node, state)| node.version > 0 && !matches!(state, State::Hidden));
    let versions = stream::iter(versions)
        .map(|(node, _)| counters::raise_version(&to.client, &node.path, node.version));
    versions.buffer_unordered(counters::IN_FLIGHT).try_collect::<()>().await?;
    let acls = stream::iter(plan).map(|(node, state)| to.finish(node, *state));
    acls.buffered(IN_FLIGHT).try_collect().await
}
