//! The timer and the requests that watch the contact with the master.

use std::time::Duration;

use console_data::{Quorum, Topic};
use leptos::prelude::*;
use leptos::task::spawn_local;

use crate::api::fetch;
use crate::boot::browser_clock;
use crate::live::Stream;
use crate::session;

const TICK: Duration = Duration::from_millis(500);
/// How often the masters are counted while there is no leader.
const RECOUNT: Duration = Duration::from_secs(2);

impl Stream {
    /// Watches the master for as long as the page is open. `masters` are the origins to which it may move.
    pub(crate) fn watch_contact(self, masters: Vec<String>) {
        self.heard();
        set_interval(move || self.tick(&masters), TICK);
        let recount = move || {
            if !document().hidden() && self.quorum.with_untracked(|it| !it.voters.is_empty()) {
                self.ask(false);
            }
        };
        set_interval(recount, RECOUNT);
        let changes = self.changes(&[Topic::Leader]);
        Effect::watch(move || changes.get(), move |_, _, _| self.ask(false), false);
    }

    /// Records a sign of life.
    pub(in crate::live) fn heard(self) {
        self.contact.update_value(|contact| contact.heard(browser_clock()));
        if self.lost_for.get_untracked().is_some() {
            self.lost_for.set(None);
            self.resync();
        }
    }

    fn tick(self, masters: &[String]) {
        // A hidden page may have closed its stream, and one without a session is refused it.
        if document().hidden() || untrack(session::has_ended) {
            return;
        }
        let Some(due) = self.contact.try_update_value(|it| it.tick(browser_clock())) else {
            return;
        };
        if due.lost_for.is_some() {
            self.lost_for.set(due.lost_for);
        }
        if due.asks {
            self.ask(true);
        }
        if due.moves {
            let own = window().location().origin().unwrap_or_default();
            masters
                .iter()
                .filter(|origin| **origin != own)
                .for_each(|origin| self.move_to(origin.clone()));
        }
    }

    /// Asks the master about the quorum. If it answers though its stream is silent, the page may have missed events.
    fn ask(self, is_stream_silent: bool) {
        if is_stream_silent {
            self.contact.update_value(|contact| contact.is_asking = true);
        }
        spawn_local(async move {
            let answer = fetch::json::<Quorum>("/ui/api/v1/quorum".to_owned()).await;
            if is_stream_silent {
                self.contact.update_value(|contact| contact.is_asking = false);
            }
            match answer {
                Ok(quorum) if self.quorum.with_untracked(|known| *known != quorum) => {
                    self.quorum.set(quorum)
                }
                Err(error) if error.is_transient() => return,
                Ok(_) | Err(_) => {}
            }
            self.heard();
            if is_stream_silent {
                self.resync();
            }
        });
    }

    /// Opens the same page at `origin` if a master answers there. A page with a form or a terminal stays, so that
    /// nothing is lost and no keys go to another shell.
    fn move_to(self, origin: String) {
        spawn_local(async move {
            if fetch::answers(&format!("{origin}/ui/assets/mark.svg")).await
                && self.lost_for.get_untracked().is_some()
                && !session::has_form()
                && matches!(document().query_selector(".term"), Ok(None))
            {
                let _ = window().location().replace(&format!("{origin}{}", session::address()));
            }
        });
    }
}
