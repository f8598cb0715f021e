//! `volumes_from`: a service mounts what others mount.
//!
//! What the file lists is copied in the tree, so each such mount is then read like the service's own. The `VOLUME`s of
//! an image are known only once its service has been read, so lenders come first.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;

use crate::context::{Context, MAX_DEPTH};
use crate::node::{Node, Value};
use crate::service::id_of;
use crate::{Place, Problem, Result};

/// The service from which a mount comes.
#[derive(Debug, Clone)]
pub(crate) struct Loan {
    /// The last part of its id.
    pub(crate) lender: String,
    pub(crate) is_read_only: bool,
    /// Of the item in `volumes_from`.
    pub(crate) place: Place,
}

/// All by the last parts of the services' ids.
#[derive(Debug, Default)]
pub(crate) struct Lending {
    /// Of each borrower, in the order of the file.
    pub(crate) loans: BTreeMap<String, Vec<Loan>>,
    pub(crate) lenders: BTreeSet<String>,
    /// For each lender that has been read, the volumes for the `VOLUME`s of images, by their paths.
    pub(crate) of_images: BTreeMap<String, BTreeMap<String, ImageVolume>>,
}

#[derive(Debug, Clone)]
pub(crate) struct ImageVolume {
    pub(crate) name: String,
    pub(crate) is_writable: bool,
}

type Services = IndexMap<String, Node>;

struct Resolver<'a, 'b> {
    cx: &'a mut Context<'b>,
    open: Services,
    done: Services,
    /// The borrowers that wait for the present service.
    waiting: Vec<String>,
    /// The names of the services, by their `container_name`s.
    containers: BTreeMap<String, String>,
    /// The configs and secrets that Docker mounts. It copies the others into their containers.
    mounted: BTreeSet<(&'static str, String)>,
}

pub(crate) fn resolve(root: &mut Node, cx: &mut Context<'_>) -> Result<()> {
    let mut mounted = BTreeSet::new();
    for list in ["configs", "secrets"] {
        let declared = root.member_mut(list).and_then(Node::map_mut).into_iter().flatten();
        mounted.extend(declared.filter(|it| it.1.has("file")).map(|it| (list, it.0.clone())));
    }
    let services = root.member_mut("services").and_then(Node::map_mut);
    let Some(services) = services.filter(|all| all.values().any(|it| it.has("volumes_from")))
    else {
        return Ok(());
    };
    let containers = services.iter_mut().filter_map(|(name, it)| {
        Some((it.member_mut("container_name")?.text().ok()?.to_owned(), name.clone()))
    });
    let (containers, names) = (containers.collect(), Vec::from_iter(services.keys().cloned()));
    let (open, done) = (std::mem::take(services), Services::new());
    let mut resolver = Resolver { cx, open, done, waiting: Vec::new(), containers, mounted };
    names.iter().try_for_each(|it| resolver.visit(it))?;
    *services = resolver.done;
    Ok(())
}

impl Resolver<'_, '_> {
    fn visit(&mut self, name: &str) -> Result<()> {
        let Some(mut service) = self.open.swap_remove(name) else { return Ok(()) };
        self.waiting.push(name.to_owned());
        let items = service.list("volumes_from")?.iter();
        let loans = items.map(|it| self.loan(it)).collect::<Result<Vec<_>>>()?;
        // For one path, the service's own mount wins, and then that of the last lender.
        for (lender, loan) in loans.iter().rev() {
            if self.waiting.contains(lender) {
                return Err(loan.place.has(Problem::Cycle(lender.clone())));
            } else if self.waiting.len() > MAX_DEPTH {
                return Err(loan.place.has(Problem::TooDeep(self.waiting.len())));
            }
            self.visit(lender)?;
            self.lend(lender, loan, &mut service)?;
        }
        self.waiting.pop();
        self.cx.lending.lenders.extend(loans.iter().map(|it| it.1.lender.clone()));
        self.cx.lending.loans.insert(id_of(name), loans.into_iter().map(|it| it.1).collect());
        self.done.insert(name.to_owned(), service);
        Ok(())
    }

    /// With the name of the lender.
    fn loan(&self, item: &Node) -> Result<(String, Loan)> {
        let text = item.text()?;
        let (text, is_read_only) = match text.strip_suffix(":ro") {
            Some(rest) => (rest, true),
            None => (text.trim_suffix(":rw"), false),
        };
        let name = match text.split_once(':') {
            None => text,
            Some(("service", name)) => name,
            // Any other container is on one machine, and the service may run on another.
            Some(("container", name)) => self.containers.get(name).ok_or_else(|| {
                item.place.has(Problem::Unknown { name: name.to_owned(), list: "container_name" })
            })?,
            Some(_) => return Err(item.expected("data | data:ro")),
        };
        Ok((name.to_owned(), Loan { lender: id_of(name), is_read_only, place: item.place.clone() }))
    }

    /// A lender that is missing or left out is then found as a dependency.
    fn lend(&mut self, name: &str, loan: &Loan, borrower: &mut Node) -> Result<()> {
        let all = borrower.member_or("depends_on", Value::Map(IndexMap::new()));
        if let Some(all) = all.and_then(Node::map_mut) {
            all.entry(name.to_owned()).or_insert(Node::new(Value::Null, loan.place.clone()));
        }
        let Some(lender) = self.done.get(name) else { return Ok(()) };
        for list in ["volumes", "configs", "secrets"] {
            let mut lent = Vec::new();
            for item in lender.list(list)? {
                let is_lent = if list == "volumes" {
                    item.detail("type")?.is_none_or(|it| it.text() != Ok("tmpfs"))
                } else {
                    let source = item.detail("source")?.unwrap_or(item).text()?;
                    self.mounted.contains(&(list, source.to_owned()))
                };
                self.cx.spend(item.weight(), &loan.place)?;
                lent.extend(is_lent.then(|| on_loan(item, loan)));
            }
            if !lent.is_empty()
                && let Some(own) = borrower.member_or(list, Value::List(Vec::new()))
            {
                lent.extend_from_slice(own.items());
                own.value = Value::List(lent);
            }
        }
        Ok(())
    }
}

fn on_loan(item: &Node, loan: &Loan) -> Node {
    let mut item = item.clone();
    item.loan.get_or_insert_with(|| Box::new(loan.clone())).is_read_only |= loan.is_read_only;
    item
}
