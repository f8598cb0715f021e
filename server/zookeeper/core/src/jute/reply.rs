//! Encodes the packets that the server sends.

use std::time::Duration;

use super::request::ReplyForm;
use super::{Writer, opcode, packet};
use crate::batch::Verdict;
use crate::watches::Event;
use crate::{AclEntry, ErrorCode, OperationResult, Password, SessionId, Stat, Zxid};

/// The xid that marks a watch event.
const EVENT_XID: i32 = -1;
const SYNC_CONNECTED: i32 = 3;

/// Writes the reply to a handshake. A reply without a session tells the client that its session has expired.
pub(crate) fn handshake(
    output: &mut Vec<u8>,
    session: Option<(SessionId, Password, Duration)>,
    has_read_only_flag: bool,
) {
    let (id, password, timeout) =
        session.unwrap_or((SessionId(0), Password([0; 16]), Duration::ZERO));
    packet(output, |writer| {
        writer.int(0).count(timeout.as_millis()).long(id.0).buffer(&password.0);
        if has_read_only_flag {
            writer.bool(false);
        }
    });
}

/// Writes a reply. If `body` fails, the reply is just a header that contains the error code.
pub(crate) fn reply(
    output: &mut Vec<u8>,
    xid: i32,
    zxid: Zxid,
    body: impl FnOnce(&mut Writer<'_>) -> Result<(), ErrorCode>,
) {
    packet(output, |writer| {
        let code_at = writer.int(xid).long(zxid.as_u64()).0.len();
        if let Err(code) = body(writer.int(0)) {
            writer.0.truncate(code_at);
            writer.int(code.number());
        }
    });
}

pub(crate) fn event(output: &mut Vec<u8>, event: Event, path: &str) {
    packet(output, |writer| {
        writer
            .int(EVENT_XID)
            .long(u64::MAX)
            .int(0)
            .int(event as i32)
            .int(SYNC_CONNECTED)
            .string(path);
    });
}

impl Writer<'_> {
    pub(crate) fn stat(&mut self, stat: &Stat) -> &mut Self {
        self.long(stat.czxid.as_u64()).long(stat.mzxid.as_u64());
        self.long(stat.ctime.as_millis().cast_unsigned())
            .long(stat.mtime.as_millis().cast_unsigned());
        self.int(stat.version).int(stat.cversion).int(stat.aversion);
        self.long(stat.ephemeral_owner.map_or(0, |session| session.0));
        self.count(stat.data_length).count(stat.num_children).long(stat.pzxid.as_u64())
    }

    pub(crate) fn acl(&mut self, entries: &[AclEntry]) -> &mut Self {
        entries.iter().fold(self.count(entries.len()), |writer, entry| {
            writer.int(entry.permissions.0).string(&entry.scheme).string(&entry.id)
        })
    }

    /// Writes the result header for a successful operation in a multi.
    pub(crate) fn step(&mut self, code: i32) -> &mut Self {
        self.int(code).bool(false).int(0)
    }

    pub(crate) fn failed_step(&mut self, error: i32) -> &mut Self {
        self.int(-1).bool(false).int(error).int(error)
    }

    pub(crate) fn end_of_steps(&mut self) -> &mut Self {
        self.int(-1).bool(true).int(-1)
    }

    /// Writes the reply body for a request that went through the replicated log.
    pub(crate) fn verdict(
        &mut self,
        code: i32,
        form: &ReplyForm,
        verdict: &Verdict,
    ) -> Result<(), ErrorCode> {
        match (verdict, form) {
            (Verdict::Written(results), ReplyForm::Multi(codes)) => {
                for (code, result) in codes.iter().copied().zip(results) {
                    let is_create2 = matches!(code, opcode::CREATE_CONTAINER | opcode::CREATE_TTL);
                    self.step(if is_create2 { opcode::CREATE2 } else { code }).result(code, result);
                }
                self.end_of_steps()
            }
            (Verdict::Failed { index, code }, ReplyForm::Multi(codes)) => {
                let errors = (0..*index).map(|_| 0).chain([code.number()]);
                let skipped = std::iter::repeat(ErrorCode::RuntimeInconsistency.number());
                errors.chain(skipped).take(codes.len()).fold(self, Self::failed_step).end_of_steps()
            }
            (Verdict::Failed { code, .. } | Verdict::Rejected(code), _) => return Err(*code),
            (Verdict::Written(_), ReplyForm::Sync(path)) => self.string(path),
            (Verdict::Written(results), _) => {
                results.iter().fold(self, |writer, result| writer.result(code, result))
            }
            (Verdict::Attached | Verdict::Closed, _) => self,
        };
        Ok(())
    }

    fn result(&mut self, code: i32, result: &OperationResult) -> &mut Self {
        match result {
            OperationResult::Created { path, .. } if code == opcode::CREATE => self.string(path),
            OperationResult::Created { path, stat } => self.string(path).stat(stat),
            OperationResult::Set { stat } => self.stat(stat),
            OperationResult::Deleted | OperationResult::Checked => self,
        }
    }
}
