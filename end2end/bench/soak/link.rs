//! The link of a simulated agent. It tries the masters in turn until one leads.

use std::time::Duration;

use agent_core::{Command, ConnectionId};
use anyhow::{Result, bail, ensure};
use prost::Message as _;
use proto::link::{AgentFrame, MAX_FRAME, MasterFrame};
use proto::recordio::{self, Decoder};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use crate::fleet::upgrade_request;

/// A frame to send, or else the connection is to be closed.
pub(super) type Order = (ConnectionId, Option<Box<AgentFrame>>);

pub(super) async fn keep(
    mut masters: [String; 3],
    inbox: mpsc::Sender<Command>,
    mut orders: mpsc::UnboundedReceiver<Order>,
) -> Result<!> {
    let mut connection = ConnectionId(0);
    loop {
        if let Ok(socket) = open(&masters[0]).await {
            connection.0 += 1;
            inbox.send(Command::LinkOpened(connection, 0)).await?;
            let Err(_closed) = carry(socket, connection, &inbox, &mut orders).await;
            inbox.send(Command::LinkClosed(connection)).await?;
        }
        masters.rotate_left(1);
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

async fn open(master: &str) -> Result<TcpStream> {
    let (mut socket, mut head) = (TcpStream::connect(master).await?, Vec::with_capacity(1_024));
    socket.set_nodelay(true)?;
    socket.write_all(upgrade_request(master).as_bytes()).await?;
    socket.read_buf(&mut head).await?;
    ensure!(head.starts_with(b"HTTP/1.1 101"), "{master} does not lead");
    Ok(socket)
}

async fn carry(
    mut socket: TcpStream,
    connection: ConnectionId,
    inbox: &mpsc::Sender<Command>,
    orders: &mut mpsc::UnboundedReceiver<Order>,
) -> Result<!> {
    let (mut decoder, mut buffer) = (Decoder::new(MAX_FRAME), vec![0; 4_096]);
    loop {
        tokio::select! {
            length = socket.read(&mut buffer) => match length? {
                0 => bail!("the master has closed the link"),
                length => decoder.feed(&buffer[..length]),
            },
            Some((meant, frame)) = orders.recv() => match frame {
                _ if meant != connection => {}
                Some(frame) => socket.write_all(&recordio::encode(&frame.encode_to_vec())).await?,
                None => bail!("the agent has closed the link"),
            },
        }
        while let Some(frame) = decoder.next_frame()? {
            inbox
                .send(Command::FrameArrived(connection, Box::new(MasterFrame::decode(frame)?)))
                .await?;
        }
    }
}
