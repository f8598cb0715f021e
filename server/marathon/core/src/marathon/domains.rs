//! Adds, changes and removes the domains that are no part of a definition. No instance hears of it.

use model::AppId;
use wire::domains::{Domain, MAX_PER_APP, Name, Source};

use super::Marathon;
use crate::domains::{self, DomainChange, DomainRefusal};
use crate::effect::Refusal;

impl Marathon {
    pub(super) fn change_domain(&mut self, change: DomainChange) -> Result<(), Refusal> {
        match change {
            DomainChange::Put { app, domain, force } => self.put_domain(&app, domain, force)?,
            DomainChange::Remove(name) => match self.state.holder_of(&name) {
                Some(app) => self.drop_domain(&app, &name),
                None => {
                    let mut all = self.state.all_domains().into_iter();
                    return Err(match all.find(|it| it.name == name.as_str()) {
                        Some(it) => DomainRefusal::Declared(name, it.app).into(),
                        None => DomainRefusal::Unknown(name).into(),
                    });
                }
            },
        }
        self.reroute();
        Ok(())
    }

    fn put_domain(&mut self, app: &AppId, domain: Domain, force: bool) -> Result<(), Refusal> {
        let definition =
            self.state.tree.get(app).ok_or_else(|| Refusal::AppUnknown(app.clone()))?;
        let (index, port) =
            definition.spec.check_domain(&domain).map_err(DomainRefusal::Invalid)?;
        // A later definition may have its ports in another order, and must not expose another one by that.
        let domain = Domain { port, port_index: port.is_none().then_some(index), ..domain };
        let name = domain.name.clone();
        let mut rivals = self.state.all_domains();
        rivals.retain(|it| it.name == name.as_str() && it.app != *app);
        if let Some(rival) = rivals.iter().find(|it| it.source != Source::Added) {
            return Err(DomainRefusal::Declared(name, rival.app.clone()).into());
        }
        if let Some(rival) = rivals.first().filter(|_| !force) {
            return Err(DomainRefusal::Taken(name, rival.app.clone()).into());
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
