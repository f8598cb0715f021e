//! How observers join. Observers never vote, so they need no invitation. An observer that has lost its data simply
//! joins again.

use super::{Admission, Application};
use crate::data_dir::Identity;
use crate::features;
use crate::peer::Message;
use crate::replica::{Replica, Unavailable};

impl Replica {
    /// Forwards an observer's join request to the raft leader.
    pub(crate) async fn relay_observer(
        &self,
        application: Application,
    ) -> Result<Admission, Unavailable> {
        match self.remote_leader()? {
            None => self.admit_observer(&application).await,
            Some(leader) => Ok(self.peers.call(leader, Message::Observe(application)).await?),
        }
    }

    /// Accepts or rejects an observer. Works only on the raft leader.
    pub(crate) async fn admit_observer(
        &self,
        application: &Application,
    ) -> Result<Admission, Unavailable> {
        let Application { node, address, folder, newest_format } = application;
        self.edit_roster(|roster| {
            let state = self.published.state();
            if !features::is_near(&state, self.config.newest_format)
                || features::level(&state).is_ok_and(|level| level > *newest_format)
            {
                return Admission::Postponed(
                    "waiting for all masters to run the same version of Ekiden".to_owned(),
                );
            }
            // Postpone admission if a removed voter with the same node number still has a session. Admitting the
            // observer now would close that session, although the removed voter may still hold a valid lease.
            if !roster.has_seat(*node) && state.sessions().any(|(_, it)| it.node == *node) {
                return Admission::Postponed(format!(
                    "waiting for the session of the former master {node} to end"
                ));
            }
            match roster.admit_observer(*node, address, *folder) {
                Ok(id) => Admission::Admitted(Identity { id, is_founder: false, ..self.identity }),
                Err(reason) => Admission::Refused(reason),
            }
        })
        .await
    }
}
