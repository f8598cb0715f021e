//! Finds out for Marathon which ports of the machine are taken.

use model::FrameworkId;
use overlay::messages::Report;
use overlay::ports::{Answer, Question};

use crate::Agent;
use crate::effect::Effect;

impl Agent {
    /// A port without an address is tried where a container's would be opened.
    pub(super) fn try_ports(&self, asker: FrameworkId, mut question: Question) -> Effect {
        let own = self.settings.ip.parse().ok();
        question.sockets.iter_mut().for_each(|it| it.address = it.address.or(own));
        Effect::TryPorts(asker, question)
    }

    pub(super) fn ports_tried(&self, asker: &FrameworkId, answer: Answer) -> Vec<Effect> {
        Vec::from_iter(self.tell(asker, &Report::PortsTried(answer)))
    }
}
