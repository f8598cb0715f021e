//! `ekiden port-forward`: carries each connection to a local port in a session of its own.

use std::net::SocketAddr;
use std::pin::pin;

use anyhow::{Context as _, Result, ensure};
use bytes::BytesMut;
use futures_util::stream::{self, FuturesUnordered};
use futures_util::{StreamExt as _, TryStreamExt as _};
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use wire::sessions::parameter::CONNECT;

use super::Api;
use super::session::{Container, Input, running_tasks, with_parameter};
use crate::flags::ForwardFlags;
use crate::output::{print, warn};

const PIECE: usize = 256 << 10;

pub(crate) async fn run(api: &Api, flags: &ForwardFlags) -> Result<()> {
    let (id, mut listeners) = (&flags.of.id, Vec::new());
    // Otherwise only the first connection would show that.
    ensure!(
        !api.is_viewer().await?,
        "forwarding a port of {id} needs the right to open a terminal there, but you are a viewer; ask for the role `deployer`"
    );
    find(api, flags).await?;
    for &(local, port) in &flags.ports {
        let address = SocketAddr::new(flags.address, local);
        let listener = TcpListener::bind(address).await;
        listeners.push((
            listener.with_context(|| {
                format!("cannot listen on {address}; choose another port, as in :{port}")
            })?,
            port,
        ));
    }
    for (listener, port) in &listeners {
        print(&format!("{} -> {id} {port}\n", listener.local_addr()?))?;
    }
    let accepted = listeners.iter().map(|(listener, port)| {
        stream::poll_fn(move |context| listener.poll_accept(context).map(|it| Some((it, *port))))
    });
    let (mut accepted, mut open) = (stream::select_all(accepted), FuturesUnordered::new());
    let mut interrupted = pin!(host::shutdown::requested(false));
    loop {
        tokio::select! {
            Some((client, port)) = accepted.next() => {
                open.push(Box::pin(forward(api, flags, client?.0, port)));
            }
            Some(outcome) = open.next() => if let Err(error) = outcome {
                warn(&format!("{error:#}"));
            },
            signal = &mut interrupted => return Ok(signal.map(drop)?),
        }
    }
}

async fn find(api: &Api, flags: &ForwardFlags) -> Result<Container> {
    Container::of(api, &running_tasks(api, &flags.of.id, &flags.choice).await?[0]).await
}

/// Looks for an instance each time, so that the command outlasts a deploy.
async fn forward(api: &Api, flags: &ForwardFlags, client: TcpStream, port: u16) -> Result<()> {
    client.set_nodelay(true)?;
    let launch = json!({"container": with_parameter(CONNECT, &port.to_string())});
    let container = find(api, flags).await?;
    let (session, output) = container.open(launch).await?;
    let (from_client, mut to_client) = client.into_split();
    let input = stream::try_unfold(from_client, async |mut client| {
        let mut piece = BytesMut::with_capacity(PIECE);
        // A client that resets its connection has only left.
        let count = client.read_buf(&mut piece).await.unwrap_or(0);
        anyhow::Ok((count > 0).then(|| (Input::Data(piece.freeze()), client)))
    });
    let output = async {
        let mut output = pin!(output);
        while let Some(bytes) = output.try_next().await? {
            if to_client.write_all(&bytes).await.is_err() {
                break;
            }
        }
        Ok(())
    };
    session.converse(input, output).await
}
