//! Carries messages between Marathon and the content store, whose state is on its own disk.

use bytes::Bytes;
use model::FrameworkId;
use model::protocol::Addressee;
use proto::link::{ExecutorMessage, agent_frame};
use proto::mesos::v1;

use crate::Agent;
use crate::effect::Effect;

impl Agent {
    pub(super) fn request_for_store(message: ExecutorMessage) -> Vec<Effect> {
        let framework = FrameworkId::named(&message.framework_id.value);
        Vec::from_iter(framework.map(|it| Effect::ForStore(it, message.data)))
    }

    pub(super) fn send_report_of_store(&self, framework: &FrameworkId, data: Bytes) -> Vec<Effect> {
        Vec::from_iter(self.send(agent_frame::Body::ExecutorMessage(ExecutorMessage {
            framework_id: v1::FrameworkId { value: framework.to_string() },
            executor_id: v1::ExecutorId { value: Addressee::Content.id().to_owned() },
            data,
        })))
    }
}
