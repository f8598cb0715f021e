//! Finds the members of a definition that Marathon does not know. Its API must ignore them without a word.
//!
//! The known names come from the types that Marathon reads, so the two cannot drift apart.

use serde::de::{self, DeserializeOwned, Visitor, value};
use serde_json::Value;
use wire::marathon as m;

/// A member that Marathon would ignore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unknown {
    /// Its path, such as `container.docker.img`.
    pub path: String,
    /// The known name that it resembles.
    pub meant: Option<&'static str>,
}

/// The settings of Docker that Marathon takes in a container of type MESOS, and drops.
pub fn dropped(container: &Value) -> Vec<&'static str> {
    let is_mesos = container["type"].as_str().is_some_and(|it| it.eq_ignore_ascii_case("MESOS"));
    let is_set = |name: &&str| {
        let value = &container["docker"][name];
        *value == true || value.get(0).is_some()
    };
    ["parameters", "privileged"].into_iter().filter(|name| is_mesos && is_set(name)).collect()
}

/// Lists the members of an object, or those of all objects in an array.
pub type Members<N> = fn(&N) -> Vec<(&str, &N)>;

/// The [`Members`] of plain JSON.
pub fn members(json: &Value) -> Vec<(&str, &Value)> {
    let objects = json.as_array().into_iter().flatten().chain([json]).filter_map(Value::as_object);
    objects.flatten().map(|(name, value)| (name.as_str(), value)).collect()
}

/// The unknown members of an app or a pod, in any tree of JSON.
pub fn unknown<N>(root: &N, members: Members<N>) -> Vec<Unknown> {
    let is_pod = members(root).iter().any(|(name, _)| *name == "containers");
    let mut found = Vec::new();
    collect("", root, members, if is_pod { pod_members_at } else { members_at }, &mut found);
    found
}

/// The same for a group, without what is in it.
pub fn unknown_in_group<N>(root: &N, members: Members<N>) -> Vec<Unknown> {
    let known = names::<m::PostedGroup>();
    let others = members(root).into_iter().filter(|(name, _)| !known.contains(name));
    others.map(|(name, _)| Unknown { path: name.to_owned(), meant: meant(name, known) }).collect()
}

type MembersAt = fn(&str) -> Option<&'static [&'static str]>;

fn collect<N>(
    prefix: &str,
    node: &N,
    members: Members<N>,
    members_at: MembersAt,
    found: &mut Vec<Unknown>,
) {
    let Some(known) = members_at(prefix) else { return };
    for (name, value) in members(node) {
        let path = format!("{prefix}{name}");
        if known.contains(&name) {
            collect(&format!("{path}."), value, members, members_at, found);
        // A definition that was copied from an answer also has the members that describe its state.
        } else if !(prefix.is_empty()
            && !known.contains(&"containers")
            && names::<m::App>().contains(&name))
        {
            found.push(Unknown { path, meant: meant(name, known) });
        }
    }
}

fn meant(name: &str, known: &[&'static str]) -> Option<&'static str> {
    known.iter().filter_map(|known| Some((distance(name, known)?, *known))).min().map(|it| it.1)
}

/// `None` where the names are the user's own, as in `env`.
fn members_at(prefix: &str) -> Option<&'static [&'static str]> {
    Some(match prefix {
        "" => names::<m::PostedApp>(),
        "container." => names::<m::PostedContainer>(),
        "container.docker." => names::<m::PostedDocker>(),
        "container.docker.parameters." => names::<m::PostedParameter>(),
        "container.portMappings." | "container.docker.portMappings." => {
            names::<m::PostedPortMapping>()
        }
        "container.volumes." => names::<m::PostedVolume>(),
        "container.volumes.external." => names::<m::ExternalVolume>(),
        "container.volumes.persistent." => names::<m::PersistentVolume>(),
        "check." => names::<m::PostedCheck>(),
        "fetch." => names::<m::PostedFetch>(),
        "healthChecks." => names::<m::PostedHealthCheck>(),
        "ipAddress." => names::<m::PostedIpAddress>(),
        "networks." => names::<m::PostedNetwork>(),
        "portDefinitions." => names::<m::PostedPortDefinition>(),
        "readinessChecks." => names::<m::PostedReadinessCheck>(),
        "unreachableStrategy." => names::<m::UnreachableWindow>(),
        "upgradeStrategy." => names::<m::PostedUpgradeStrategy>(),
        _ => return None,
    })
}

fn pod_members_at(prefix: &str) -> Option<&'static [&'static str]> {
    Some(match prefix {
        "" => names::<m::Pod>(),
        "containers." => names::<m::PodContainer>(),
        "containers.artifacts." => names::<m::PostedFetch>(),
        "containers.endpoints." => names::<m::PodEndpoint>(),
        "containers.exec." => names::<m::PodExec>(),
        "containers.healthCheck." | "containers.check." => names::<m::PodCheck>(),
        "containers.image." => names::<m::PodImage>(),
        "containers.resources." | "executorResources." => names::<m::PodResources>(),
        "containers.volumeMounts." => names::<m::PodVolumeMount>(),
        "networks." => names::<m::PostedNetwork>(),
        "scaling." => names::<m::PodScaling>(),
        "scheduling." => names::<m::PodScheduling>(),
        "scheduling.placement." => names::<m::PodPlacement>(),
        "volumes." => names::<m::PodVolume>(),
        _ => return None,
    })
}

/// How far `typed` is from `known`, in edits; `None` if too far to have been meant.
fn distance(typed: &str, known: &str) -> Option<usize> {
    let [typed, known] =
        [typed, known].map(|name| name.to_ascii_lowercase().replace(['_', '-'], "").into_bytes());
    let mut row: Vec<usize> = (0..=known.len()).collect();
    for letter in &typed {
        let mut diagonal = row[0];
        row[0] += 1;
        for (at, other) in known.iter().enumerate() {
            let best = (diagonal + usize::from(letter != other)).min(row[at].min(row[at + 1]) + 1);
            diagonal = std::mem::replace(&mut row[at + 1], best);
        }
    }
    let edits = if has_swap(&typed, &known) { 1 } else { row[known.len()] };
    // Only letters are missing from an abbreviation, as in `mem` and `cmd`.
    let is_abbreviation =
        edits == typed.len().abs_diff(known.len()) && typed.first() == known.first();
    (edits <= known.len() / 3 || (is_abbreviation && known.len() > 2)).then_some(edits)
}

/// Whether they differ only in the order of two letters that stand side by side, which is one slip and not two.
fn has_swap(typed: &[u8], known: &[u8]) -> bool {
    let same = typed.iter().zip(known).take_while(|(one, other)| one == other).count();
    matches!((&typed[same..], &known[same..]), ([a, b, rest @ ..], [c, d, others @ ..]) if (a, b, rest) == (d, c, others))
}

/// The names of the members that `T` reads.
pub fn names<T: DeserializeOwned>() -> &'static [&'static str] {
    let mut names: &[&str] = &[];
    let _ = T::deserialize(Names(&mut names));
    names
}

/// A source without data, which notes the members that it is asked for.
struct Names<'a>(&'a mut &'static [&'static str]);

impl<'de> de::Deserializer<'de> for Names<'_> {
    type Error = value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Self::Error> {
        Err(de::Error::custom("there is no data"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        names: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        *self.0 = names;
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map enum identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_swapped_letters_are_one_mistake_even_in_a_short_name() {
        for (typed, known) in [("cpsu", "cpus"), ("evn", "env"), ("cdm", "cmd"), ("emm", "mem")] {
            assert_eq!(distance(typed, known), Some(1), "{typed}");
        }
        assert_eq!(distance("dmc", "cmd"), None);
    }
}
