//! Tests of two servers that share one state machine, driven only through the wire protocol.

mod accounting;
mod cluster;
mod fuzz;
mod lifetimes;
mod limits;
mod order;
mod packets;
mod platform;
mod protocol;
mod stored;

use model::Timestamp;

use self::cluster::{SUPER, TestServers};
use self::packets::*;
use super::*;
use crate::ErrorCode::{self, *};
use crate::jute::{Reader, opcode};
use crate::watches::Event;
use crate::{Command, Entry, Maintenance, Password};
