//! What one balancer makes of a domain, for the console's checks.

use wire::consumers::Balancer;
use wire::domains::DEFAULT_GROUP;
use wire::routes::App;

use crate::plan::{self, Plan};

/// Why a balancer does not serve a domain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unserved {
    /// It is not meant to; the domain is for this group.
    OtherGroup(String),
    /// Why it cannot.
    Because(String),
}

/// Checks that `balancer` passes on the requests for a domain of the app's port at `index`.
///
/// # Errors
/// If it does not.
pub fn serving(
    app: &App,
    index: usize,
    is_label: bool,
    balancer: &Balancer,
) -> Result<(), Unserved> {
    let (settings, because) =
        (super::settings(balancer), |it: &str| Err(Unserved::Because(it.to_owned())));
    if !(settings.serves(app, index) || (!is_label && settings.serves_only_domains(app, index))) {
        let group = Some(plan::groups(app, index)).filter(|it| is_label || !it.is_empty());
        return Err(Unserved::OtherGroup(group.unwrap_or(DEFAULT_GROUP).to_owned()));
    }
    match Plan::default().service(&settings, app, index).map_err(Unserved::Because)? {
        None => because(&format!("HAPROXY_{index}_ENABLED is not true")),
        Some(it) if !it.is_http => because(&format!("HAPROXY_{index}_MODE is tcp")),
        Some(it) if balancer.refused.contains(&it.backend) => {
            because("HAProxy refuses the app's labels, and the balancer's log says why")
        }
        Some(_) if balancer.abilities.as_ref().is_some_and(|it| !it.has_http) => {
            because(&format!("another program has port {}", balancer.http_port))
        }
        Some(_)
            if app.ports[index].undeclared.is_some()
                && balancer.abilities.as_ref().is_some_and(|it| it.is_detached) =>
        {
            because(
                "it reaches this port only through an agent on its machine; run one there, or deploy the project again",
            )
        }
        Some(_) => Ok(()),
    }
}
