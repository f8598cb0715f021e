//! Adds, changes and removes the domains that are no part of a definition. That restarts no instance.

use model::AppId;
use wire::domains::{Domain, MAX_PER_APP, Name, Source};

use crate::apps::handlers::DocumentHandler;
use crate::domains::{self, DomainChange, DomainRefusal};
use crate::effect::Refusal;
use crate::run_spec::WebPort;

impl DocumentHandler<'_> {
    pub(crate) fn change_domain(&mut self, change: DomainChange) -> Result<(), Refusal> {
        match change {
            DomainChange::Put { app, domain, force } => self.put_domain(&app, *domain, force)?,
            DomainChange::Remove(name) => match self.state.holder_of(&name) {
                Some(app) => self.drop_domain(&app, &name),
                None => {
                    let mut all = self.state.all_domains().into_iter();
                    return Err(match all.find(|it| it.name == name.as_str()) {
                        Some(it) => it.refusal(name).into(),
                        None => DomainRefusal::Unknown(name).into(),
                    });
                }
            },
        }
        self.state.reroute();
        Ok(())
    }

    fn put_domain(&mut self, app: &AppId, domain: Domain, force: bool) -> Result<(), Refusal> {
        let definition =
            self.state.tree.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?;
        // A later definition may have its ports in another order, and must not expose another one by that.
        let domain = match definition.spec.check_domain(&domain).map_err(DomainRefusal::Invalid)? {
            WebPort::Declared(index, None) => {
                Domain { port: None, port_index: Some(index), ..domain }
            }
            port @ (WebPort::Declared(..) | WebPort::Undeclared(_)) => {
                Domain { port: port.number(), port_index: None, ..domain }
            }
        };
        let (name, mut rivals) = (domain.name.clone(), Vec::new());
        let names = Vec::from_iter(domain.names());
        for entry in self.state.all_domains() {
            let Some(wanted) = names.iter().find(|it| it.as_str() == entry.name) else { continue };
            // The domain as it has been, or as the definition of the app has it.
            let is_same = entry.alias_of.as_ref().unwrap_or(wanted) == &name;
            if is_same && entry.app != *app && force && entry.source == Source::Added {
                rivals.push(entry);
            } else if !is_same || entry.app != *app {
                return Err(entry.refusal(wanted.clone()).into());
            }
        }
        let mut own = self.state.added_domains(app);
        own.retain(|it| it.name != name);
        if own.len() >= MAX_PER_APP {
            let limit = format!(
                "'{app}' has {MAX_PER_APP} added domains, which is the limit; remove one, or use a wildcard"
            );
            return Err(DomainRefusal::Invalid(limit).into());
        }
        own.push(domain);
        // This comes first, so that a crash in between leaves the name with both apps rather than with none.
        self.store_document(domains::key_of(app), domains::encode(own))?;
        rivals.iter().for_each(|it| self.drop_domain(&it.app, &name));
        Ok(())
    }

    fn drop_domain(&mut self, app: &AppId, name: &Name) {
        let mut own = self.state.added_domains(app);
        own.retain(|it| it.name != *name);
        if own.is_empty() {
            self.delete_document(&domains::key_of(app));
        } else {
            self.write_document(domains::key_of(app), domains::encode(own));
        }
    }
}
