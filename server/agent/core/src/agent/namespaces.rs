//! Carries out a task's standing: gives its container a name that people know, and the namespaces of another task.
//!
//! **Invariant:** a container is created in the namespace that it asks for, or not at all.

use model::copying;
use model::standing::{Namespace, Standing, is_container_name};

use crate::Agent;
use crate::container::{NAME_LABEL, Network};
use crate::docker_task::Unrunnable;
use crate::executor::{Executor, Phase};
use crate::launch::{Launch, Spec};

impl Agent {
    /// `standing` is `None` if the task's label cannot be read.
    pub(super) fn with_standing(
        &self,
        mut launch: Launch,
        standing: Option<Standing>,
    ) -> Result<Launch, Unrunnable> {
        let unreadable =
            || Unrunnable::Unsupported("the task's standing cannot be read".to_owned());
        let Standing { guest_of, namespaces, container_name, .. } =
            standing.ok_or_else(unreadable)?;
        if let Spec::Docker(spec) = &mut launch.spec
            && let Some(name) = container_name
        {
            if !is_container_name(&name) {
                return Err(Unrunnable::Unsupported(format!("no container can be named `{name}`")));
            }
            spec.labels.insert(NAME_LABEL.to_owned(), spec.name.clone());
            spec.options.known_name = Some(name);
        }
        let Some(task) = guest_of else { return Ok(launch) };
        let own = self.live(&launch.name).map(|it| &it.framework);
        // Jobs are a framework of their own. The role is what lets them onto the cluster's network too.
        let is_trusted = own
            .and_then(|it| self.frameworks.get(it))
            .is_some_and(|it| it.roles.iter().any(|it| it == copying::ROLE));
        let is_meant = |it: &Executor| {
            it.id.as_str() == task.as_str()
                && it.phase == Phase::Running
                && (is_trusted || Some(&it.framework) == own)
        };
        let (Some(other), Spec::Docker(spec)) = (self.live_names(is_meant).pop(), &mut launch.spec)
        else {
            return Err(Unrunnable::Options(format!(
                "it needs the namespaces of the task {task}, which does not run here"
            )));
        };
        for namespace in namespaces {
            let mode = format!("container:{other}");
            match namespace {
                Namespace::Network => {
                    spec.network = Network::Named(mode);
                    // The engine gives it the other's `resolv.conf`, and refuses those of `--default_container_dns`.
                    spec.options.dns.clear();
                }
                Namespace::Pid => spec.options.pid = Some(mode),
                Namespace::Ipc => spec.options.ipc = Some(mode),
            }
        }
        Ok(launch)
    }
}
