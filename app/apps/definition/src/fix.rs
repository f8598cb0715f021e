//! Applies the fix that "Needs attention" proposes to a definition.

use console_data::Definition;
use serde_json::{Value, json};
use wire::attention::{Fix, Resource};
use wire::marathon::App;

use super::volumes::name_and_tree;

/// `definition` with `fix` applied; `None` if that is no change of a definition.
pub fn fixed(definition: &Definition, fix: &Fix) -> Option<Definition> {
    match definition {
        Definition::App(app) => fixed_app(app, fix).map(|it| Definition::App(Box::new(it))),
        Definition::Pod(pod) => fixed_pod(pod.clone(), fix).map(Definition::Pod),
    }
}

fn is_named(host_path: &Value, volume: &str) -> bool {
    name_and_tree(host_path).is_some_and(|(name, _)| name == volume)
}

/// No amount is proposed for a pod, since a fix does not name a container.
fn fixed_pod(mut pod: Value, fix: &Fix) -> Option<Value> {
    match fix {
        Fix::Grow { volume, to } => {
            let volume = pod
                .get_mut("volumes")?
                .as_array_mut()?
                .iter_mut()
                .find(|it| it["name"] == **volume || is_named(&it["host"], volume))?;
            volume["persistent"]["size"] = (*to).into();
        }
        Fix::Pin { host } => {
            let all = pod.pointer_mut("/scheduling/placement/constraints")?.as_array_mut()?;
            all.push(json!({"fieldName": "hostname", "operator": "IS", "value": host}));
        }
        Fix::AnyPort => {
            let containers = pod.get_mut("containers")?.as_array_mut()?.iter_mut();
            let endpoints =
                containers.filter_map(|it| it.get_mut("endpoints")?.as_array_mut()).flatten();
            endpoints.filter_map(|it| it.get_mut("hostPort")).for_each(|port| *port = 0.into());
        }
        _ => return None,
    }
    Some(pod)
}

fn fixed_app(app: &App, fix: &Fix) -> Option<App> {
    let mut json = serde_json::to_value(app).ok()?;
    let name = |resource: &Resource| match resource {
        Resource::Cpus => "cpus",
        Resource::Mem => "mem",
        Resource::Disk => "disk",
    };
    match fix {
        Fix::Raise { resource, to } if json["resourceLimits"][name(resource)].is_number() => {
            json["resourceLimits"][name(resource)] = (*to).into();
        }
        Fix::Raise { resource, to } | Fix::Lower { resource, to } => {
            json[name(resource)] = (*to).into()
        }
        Fix::Grow { volume, to } => {
            let volumes = json.pointer_mut("/container/volumes")?.as_array_mut()?;
            let volume = volumes
                .iter_mut()
                .find(|it| it["containerPath"] == **volume || is_named(&it["hostPath"], volume))?;
            volume["persistent"]["size"] = (*to).into();
        }
        Fix::Pin { host } => {
            let pin = ["hostname", "IS", host].map(str::to_owned).to_vec();
            return Some(App {
                constraints: [app.constraints.clone(), vec![pin]].concat(),
                ..app.clone()
            });
        }
        Fix::AnyPort => {
            json["requirePorts"] = false.into();
            let mappings =
                json.pointer_mut("/container/portMappings").and_then(Value::as_array_mut);
            let ports = mappings.into_iter().flatten().filter_map(|it| it.get_mut("hostPort"));
            ports.for_each(|port| *port = 0.into());
        }
        _ => return None,
    }
    wire::lean::from_value(&json).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(more: Value, fix: &Fix) -> Value {
        let mut app = serde_json::to_value(App { mem: 32.0, ..App::default() }).unwrap();
        app.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::to_value(fixed(&serde_json::from_value(app).unwrap(), fix)).unwrap()
    }

    #[test]
    fn the_limit_that_killed_the_task_is_the_one_that_rises() {
        let raise = Fix::Raise { resource: Resource::Mem, to: 256.0 };
        assert_eq!(apply(json!({}), &raise)["mem"], 256.0);
        let limited = apply(json!({"resourceLimits": {"mem": 128}}), &raise);
        assert_eq!(
            (&limited["mem"], limited["resourceLimits"]["mem"].as_f64()),
            (&json!(32.0), Some(256.0))
        );
    }

    #[test]
    fn a_volume_grows_whatever_files_are_copied_into_it() {
        let path = format!("volume:folder.data@sha256:{}", "a".repeat(64));
        let mount = json!({"containerPath": "/data", "hostPath": path, "mode": "RW", "persistent": {"size": 8}});
        let grow = Fix::Grow { volume: "folder.data".to_owned(), to: 16 };
        let grown = apply(json!({"container": {"volumes": [mount]}}), &grow);
        assert_eq!(grown["container"]["volumes"][0]["persistent"]["size"], 16);
    }

    #[test]
    fn any_port_frees_the_host_ports_of_every_container() {
        let pod = |port| {
            Definition::Pod(
                json!({"containers": [{}, {"endpoints": [{"hostPort": port}, {"containerPort": 80}]}]}),
            )
        };
        assert_eq!(fixed(&pod(80), &Fix::AnyPort), Some(pod(0)));
    }

    #[test]
    fn any_port_frees_required_ports() {
        assert_eq!(apply(json!({"requirePorts": true}), &Fix::AnyPort)["requirePorts"], false);
    }
}
