//! Scheduler calls other than SUBSCRIBE: checks the caller and dispatches the call.

use model::{FrameworkId, RequestId};
use proto::mesos::v1::scheduler::{Call, call};
use tracing::debug;

use crate::command::{Rules, StreamId};
use crate::effect::{Refusal, Reply};
use crate::master::Master;

impl Master {
    /// Handles a scheduler call. Checks that the call carries the id of the framework's current event stream, then
    /// performs the call and replies.
    pub(crate) fn call(
        &mut self,
        request: RequestId,
        stream: Option<&StreamId>,
        call: Call,
        rules: &Rules,
    ) {
        let id = call.framework_id.as_ref().and_then(|id| FrameworkId::named(&id.value));
        let checked = match &id {
            Some(id) => self.check_caller(id, stream).map(|()| id),
            None => Err(Refusal::FrameworkUnknown),
        };
        match checked {
            Ok(id) => {
                debug!(framework.id = %id, "framework `{id}` called {:?}", call.r#type());
                self.count_call(id, &call);
                self.dispatch_call(request, id, call, rules);
            }
            Err(refusal) => self.refuse(request, refusal),
        }
    }

    fn check_caller(&self, id: &FrameworkId, stream: Option<&StreamId>) -> Result<(), Refusal> {
        let framework = self.frameworks.get(id).ok_or(Refusal::FrameworkUnknown)?;
        let current = framework.stream().ok_or(Refusal::NotSubscribed)?;
        let stream = stream.ok_or(Refusal::NoStream)?;
        if stream != current {
            let (stream, framework) = (stream.clone(), id.clone());
            return Err(Refusal::WrongStream { stream, framework });
        }
        Ok(())
    }

    fn dispatch_call(&mut self, request: RequestId, id: &FrameworkId, call: Call, rules: &Rules) {
        let mut reply = Reply::Accepted;
        match call.r#type() {
            call::Type::Teardown => self.remove_framework(id),
            call::Type::Accept => self.accept(id, call.accept.unwrap_or_default(), rules),
            call::Type::Decline => self.decline(id, &call.decline.unwrap_or_default()),
            call::Type::Revive => self.revive(id, call.revive),
            call::Type::Suppress => self.suppress(id, call.suppress),
            call::Type::Kill => self.kill(id, call.kill.unwrap_or_default()),
            call::Type::Acknowledge => self.acknowledge(id, call.acknowledge.unwrap_or_default()),
            call::Type::Reconcile => self.reconcile(id, &call.reconcile.unwrap_or_default()),
            // Compat: REQUEST calls are ignored, as they are by the default Mesos allocator.
            call::Type::Request => self.counters.messages_resource_request += 1,
            call::Type::AcceptInverseOffers => {
                let call::AcceptInverseOffers { inverse_offer_ids, filters } =
                    call.accept_inverse_offers.unwrap_or_default();
                self.answer_inverse_offers(id, &inverse_offer_ids, filters.as_ref(), true);
            }
            call::Type::DeclineInverseOffers => {
                let call::DeclineInverseOffers { inverse_offer_ids, filters } =
                    call.decline_inverse_offers.unwrap_or_default();
                self.answer_inverse_offers(id, &inverse_offer_ids, filters.as_ref(), false);
            }
            call::Type::AcknowledgeOperationStatus => self
                .acknowledge_operation(id, call.acknowledge_operation_status.unwrap_or_default()),
            call::Type::UpdateFramework => {
                reply = self.update_framework(id, call.update_framework.unwrap_or_default());
            }
            call::Type::Shutdown => {
                self.shutdown_executor(id, &call.shutdown.unwrap_or_default());
            }
            call::Type::Message => self.message_executor(id, call.message.unwrap_or_default()),
            call::Type::ReconcileOperations => {
                let query = call.reconcile_operations.unwrap_or_default();
                reply = Reply::Operations(self.reconcile_operations(id, &query));
            }
            call::Type::Unknown | call::Type::Subscribe => {
                reply = Reply::Refused(Refusal::NotImplemented("Call"));
            }
        }
        self.reply(request, reply);
    }
}
