//! The fields of a `TaskInfo` and an `ExecutorInfo` that hold secrets. Marathon fills them in. The master and the agent
//! redact them in the copies that they store.

use bytes::Bytes;

use super::v1::environment::{Variable, variable};
use super::v1::{CommandInfo, ContainerInfo, ExecutorInfo, Secret, TaskInfo, secret};

impl Secret {
    /// A secret of type VALUE.
    pub fn of_value(data: Bytes) -> Self {
        let value = Some(secret::Value { data });
        Self { r#type: Some(secret::Type::Value.into()), reference: None, value }
    }

    /// A secret of type REFERENCE.
    pub fn of_reference(name: String) -> Self {
        let reference = Some(secret::Reference { name, key: None });
        Self { r#type: Some(secret::Type::Reference.into()), reference, value: None }
    }
}

impl Variable {
    /// A variable of type SECRET.
    pub fn of_secret(name: String, secret: Secret) -> Self {
        Self {
            name,
            r#type: Some(variable::Type::Secret.into()),
            value: None,
            secret: Some(secret),
        }
    }
}

impl TaskInfo {
    /// Every secret of the task's command, checks, container and executor.
    pub fn secrets_mut(&mut self) -> Vec<&mut Secret> {
        let health_command = self.health_check.as_mut().and_then(|check| check.command.as_mut());
        let check_command = self.check.as_mut().and_then(|check| check.command.as_mut());
        let commands =
            [self.command.as_mut(), health_command, check_command.map(|check| &mut check.command)];
        let mut all = secrets_of(commands.into_iter().flatten(), self.container.as_mut());
        all.extend(self.executor.iter_mut().flat_map(|executor| executor.secrets_mut()));
        all
    }

    /// A copy with secret values removed, which is safe to store and display.
    pub fn without_secret_values(&self) -> Self {
        let mut copy = self.clone();
        for secret in copy.secrets_mut() {
            secret.value = None;
        }
        copy
    }

    /// Names of the command's secret variables.
    pub fn secret_variables(&self) -> impl Iterator<Item = &str> {
        secret_variables_of(self.command.as_ref())
    }

    /// Whether the task itself has a secret variable, a secret volume or credentials for its image. Those of its
    /// executor do not count.
    pub fn has_secrets(&self) -> bool {
        self.secret_variables().next().is_some() || holds_secret(self.container.as_ref())
    }

    /// Ensures that an agent without support for secrets rejects this task if the task has secrets. Such an agent
    /// rejects tasks with secret variables, but silently ignores a Docker task's secret volumes. So if the task's only
    /// secrets are volumes, this method adds a dummy secret variable. Every agent that runs custom executors supports
    /// secrets, so their tasks need none.
    pub fn require_secret_support(&mut self) {
        let has_files = has_secret_volume(self.container.as_ref());
        if self.executor.is_none() && has_files && self.secret_variables().next().is_none() {
            let marker =
                Variable::of_secret("EKIDEN_SECRET_FILES".to_owned(), Secret::of_value("1".into()));
            let command = self.command.get_or_insert_default();
            command.environment.get_or_insert_default().variables.push(marker);
        }
    }
}

impl ExecutorInfo {
    /// Every secret of the executor's command and container.
    pub fn secrets_mut(&mut self) -> Vec<&mut Secret> {
        secrets_of(self.command.iter_mut(), self.container.as_mut())
    }

    /// A copy with secret values removed, which is safe to store and display.
    pub fn without_secret_values(&self) -> Self {
        let mut copy = self.clone();
        for secret in copy.secrets_mut() {
            secret.value = None;
        }
        copy
    }

    /// Names of the command's secret variables.
    pub fn secret_variables(&self) -> impl Iterator<Item = &str> {
        secret_variables_of(self.command.as_ref())
    }

    /// Whether the executor has a secret variable, a secret volume or credentials for its image.
    pub fn has_secrets(&self) -> bool {
        self.secret_variables().next().is_some() || holds_secret(self.container.as_ref())
    }
}

fn secrets_of<'a>(
    commands: impl Iterator<Item = &'a mut CommandInfo>,
    container: Option<&'a mut ContainerInfo>,
) -> Vec<&'a mut Secret> {
    let environments = commands.filter_map(|command| command.environment.as_mut());
    let variables = environments.flat_map(|environment| &mut environment.variables);
    let mut all: Vec<_> = variables.filter_map(|variable| variable.secret.as_mut()).collect();
    let Some(container) = container else { return all };
    let mut images = vec![container.mesos.as_mut().and_then(|mesos| mesos.image.as_mut())];
    for volume in &mut container.volumes {
        all.extend(volume.source.as_mut().and_then(|source| source.secret.as_mut()));
        images.push(volume.image.as_mut());
    }
    all.extend(images.into_iter().filter_map(|image| image?.docker.as_mut()?.config.as_mut()));
    all
}

fn secret_variables_of(command: Option<&CommandInfo>) -> impl Iterator<Item = &str> {
    let environment = command.and_then(|command| command.environment.as_ref());
    let variables = environment.into_iter().flat_map(|environment| &environment.variables);
    variables.filter(|variable| variable.secret.is_some()).map(|variable| variable.name.as_str())
}

fn holds_secret(container: Option<&ContainerInfo>) -> bool {
    let image = container.and_then(|it| it.mesos.as_ref()?.image.as_ref()?.docker.as_ref());
    image.is_some_and(|it| it.config.is_some()) || has_secret_volume(container)
}

fn has_secret_volume(container: Option<&ContainerInfo>) -> bool {
    let volumes = container.into_iter().flat_map(|container| &container.volumes);
    volumes.filter_map(|volume| volume.source.as_ref()).any(|source| source.secret.is_some())
}
