//! Makes and revokes tokens, for the API and the console alike.

use host::clock::Clock;
use net::joining::{Invitation, JoinToken};
use wire::machines::{CreatedToken, NewToken, Scope, Secret};

use super::records::Token;
use super::{MAX_LIFETIME, Machines, Refusal};
use crate::ApiError;
use crate::audit::{self, Note};
use crate::auth::Caller;
use crate::auth::policy::Action;

const DEFAULT_SECONDS: u64 = 24 * 60 * 60;

impl Machines {
    /// Works only on the Mesos leader.
    pub async fn create_token(
        &self,
        caller: &Caller,
        new: NewToken,
    ) -> Result<CreatedToken, ApiError> {
        let NewToken { scope, valid_for_seconds } = new;
        audit::note(Note::new("ADD_JOIN_TOKEN"));
        caller.check(Action::Administer, None)?;
        let seconds = valid_for_seconds.unwrap_or(DEFAULT_SECONDS);
        if !(1..=MAX_LIFETIME.as_secs()).contains(&seconds) {
            let problem =
                format!("a token is valid for 1 second to 365 days, not for {seconds} seconds");
            return Err(Refusal::Invalid(problem).into());
        }
        self.cluster_secret()?;
        let authority = self.authority()?.map(|it| it.fingerprint());
        let now = Clock.wall();
        let token = Token {
            id: JoinToken::random_id(),
            scope,
            expires_ms: now.as_millis() + seconds.cast_signed() * 1_000,
            created_by: caller.name().map(str::to_owned),
            masters: Default::default(),
        };
        audit::note(Note::default().with_subject(format!("{} ({scope})", token.id)));
        self.change(async {
            let records = self.records();
            let mut writes = records.add_token(&token, now)?;
            writes.extend(records.set_missing_key(rand::random()));
            Ok(writes)
        })
        .await?;
        let invitation = Invitation {
            token: JoinToken::derive(&self.key()?, &token.id, authority),
            master: self.0.config.address.clone(),
        };
        let flag = if scope == Scope::Master { " --master" } else { "" };
        Ok(CreatedToken {
            token: token.shown(),
            command: Secret(format!("ekiden join {invitation}{flag}")),
        })
    }

    pub(super) async fn revoke_token(&self, caller: &Caller, id: &str) -> Result<(), ApiError> {
        audit::note(
            Note::new("REVOKE_JOIN_TOKEN").with_subjects(JoinToken::is_id(id).then_some(id)),
        );
        caller.check(Action::Administer, None)?;
        self.change(async { Ok(self.records().revoke_token(id, Clock.wall())?) }).await
    }
}
