//! Re-registrations that are too large for one frame: the agent splits them, and the master joins the parts.
//!
//! The state machines on both sides only handle complete re-registrations. Joining either reproduces the original
//! message exactly or fails; it never yields a partial message.

use std::mem;

use prost::Message;
use thiserror::Error;

use super::{AgentFrame, HeldTask, MAX_FRAME, Reregister, ReregisterPart, agent_frame};

/// Re-registrations up to this size are sent whole, so that a master without support for split messages can still read
/// them.
const MAX_UNSPLIT_BYTES: usize = MAX_FRAME / 2;

/// Target size of a part. A part with a single large task may exceed it.
const TARGET_PART_BYTES: usize = 1 << 20;

/// Maximum total size of the parts of one re-registration.
const MAX_TOTAL_BYTES: usize = 1 << 30;

/// Splits a re-registration that is too large for one frame. Any other message is returned unchanged.
pub fn split(frame: AgentFrame) -> Vec<AgentFrame> {
    let (epoch, link) = (frame.epoch, frame.link);
    match frame.body {
        Some(agent_frame::Body::Reregister(reregister))
            if reregister.encoded_len() > MAX_UNSPLIT_BYTES =>
        {
            let mut parts = split_into_parts(reregister);
            if let Some(last) = parts.last_mut() {
                last.is_last = true;
            }
            let body = |part| Some(agent_frame::Body::ReregisterPart(part));
            parts.into_iter().map(|part| AgentFrame { epoch, link, body: body(part) }).collect()
        }
        body => vec![AgentFrame { epoch, link, body }],
    }
}

fn split_into_parts(reregister: Reregister) -> Vec<ReregisterPart> {
    let empty = Reregister {
        agent_id: reregister.agent_id,
        agent: reregister.agent,
        ..Reregister::default()
    };
    let fresh = || ReregisterPart { part: empty.clone(), is_last: false };
    let mut parts = vec![fresh()];
    let mut bytes = 0;
    let mut add = |length: usize, put: &mut dyn FnMut(&mut Reregister)| {
        if bytes > 0 && bytes + length > TARGET_PART_BYTES {
            parts.push(fresh());
            bytes = 0;
        }
        bytes += length;
        if let Some(last) = parts.last_mut() {
            put(&mut last.part);
        }
    };
    for mut task in reregister.tasks {
        let length = task.encoded_len();
        add(length, &mut |part| part.tasks.push(mem::take::<HeldTask>(&mut task)));
    }
    for mut executor in reregister.executors {
        let length = executor.encoded_len();
        add(length, &mut |part| part.executors.push(mem::take(&mut executor)));
    }
    for mut resource in reregister.converted {
        let length = resource.encoded_len();
        add(length, &mut |part| part.converted.push(mem::take(&mut resource)));
    }
    for mut operation in reregister.operations {
        let length = operation.encoded_len();
        add(length, &mut |part| part.operations.push(mem::take(&mut operation)));
    }
    for mut framework in reregister.frameworks {
        let length = framework.encoded_len();
        add(length, &mut |part| part.frameworks.push(mem::take(&mut framework)));
    }
    parts
}

/// The parts do not form a valid re-registration. The connection is unusable after this error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum JoinError {
    /// Another message arrived between two parts.
    #[error("another message arrived between the parts of a re-registration")]
    Interrupted,
    /// The parts are from different agents or links.
    #[error("the parts of a re-registration come from different agents or connections")]
    Mixed,
    /// The parts exceed the maximum total size.
    #[error("a re-registration exceeds the limit of {MAX_TOTAL_BYTES} bytes")]
    TooLong,
}

/// Reassembles re-registration messages that arrive in several parts on one link.
#[derive(Debug, Default)]
pub struct Joiner {
    partial: Option<Partial>,
}

#[derive(Debug)]
struct Partial {
    epoch: u64,
    link: u64,
    reregister: Reregister,
    bytes: usize,
}

impl Joiner {
    /// Processes an incoming frame. Ordinary frames are returned unchanged. Parts of a re-registration are buffered
    /// until the last part arrives, and the reassembled message is then returned.
    ///
    /// # Errors
    ///
    /// Returns [`JoinError`] if parts are missing, mixed up, or too large in total.
    pub fn take(&mut self, frame: AgentFrame) -> Result<Option<AgentFrame>, JoinError> {
        let (epoch, link) = (frame.epoch, frame.link);
        match (frame.body, self.partial.take()) {
            (Some(agent_frame::Body::ReregisterPart(next)), partial) => {
                let bytes = next.encoded_len();
                let (part, is_last) = (next.part, next.is_last);
                let partial = match partial {
                    None => Partial { epoch, link, reregister: part, bytes },
                    Some(partial) => partial.with(epoch, link, part, bytes)?,
                };
                if partial.bytes > MAX_TOTAL_BYTES {
                    return Err(JoinError::TooLong);
                }
                if !is_last {
                    self.partial = Some(partial);
                    return Ok(None);
                }
                let body = Some(agent_frame::Body::Reregister(partial.reregister));
                Ok(Some(AgentFrame { epoch, link, body }))
            }
            (body, None) => Ok(Some(AgentFrame { epoch, link, body })),
            (_, Some(_)) => Err(JoinError::Interrupted),
        }
    }
}

impl Partial {
    fn with(
        mut self,
        epoch: u64,
        link: u64,
        part: Reregister,
        bytes: usize,
    ) -> Result<Self, JoinError> {
        if (self.epoch, self.link, &self.reregister.agent_id) != (epoch, link, &part.agent_id) {
            return Err(JoinError::Mixed);
        }
        self.reregister.tasks.extend(part.tasks);
        self.reregister.executors.extend(part.executors);
        self.reregister.frameworks.extend(part.frameworks);
        self.reregister.converted.extend(part.converted);
        self.reregister.operations.extend(part.operations);
        self.bytes += bytes;
        Ok(self)
    }
}
