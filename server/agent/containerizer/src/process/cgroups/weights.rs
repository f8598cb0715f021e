//! Weighs an agent's commands against its containers. A weight counts only among siblings, so it is set where their two
//! branches part. Together they keep the weight that they have by default, so the rest of the machine notices nothing.

use std::fs::File;
use std::io::Write as _;

use super::{Cgroups, Hierarchy, protection};

impl Cgroups {
    pub(crate) fn weigh_against(&self, containers: &str, cpus: [f64; 2]) {
        for hierarchy in &self.hierarchies {
            let (file, default) = match hierarchy {
                Hierarchy::One { controller: "cpu", .. } => ("cpu.shares", 1_024.0),
                Hierarchy::One { .. } => continue,
                Hierarchy::Two { .. } => ("cpu.weight", 100.0),
            };
            let [ours, slices] = ["ekiden", "ekiden.slice"].map(|it| hierarchy.mount().join(it));
            let (plain, slice) = (
                ours.join(containers),
                slices.join(format!("ekiden-{}.slice", containers.replace('-', "_"))),
            );
            let (parent, branches) = if slice.exists() {
                (slice, [ours, slices])
            } else {
                (plain.clone(), [hierarchy.mount().join(&self.parent), plain])
            };
            if matches!(hierarchy, Hierarchy::Two { .. }) {
                protection::recount(&parent);
            }
            for (branch, own) in branches.iter().zip(cpus) {
                let share = if cpus.contains(&0.0) { 0.5 } else { own / (cpus[0] + cpus[1]) };
                let weight =
                    format!("{:.0}", (2.0 * default * share).max(default / 512.0).max(1.0));
                // A branch is gone while it has no task.
                let opened = File::options().write(true).truncate(true).open(branch.join(file));
                let _ = opened.and_then(|mut it| it.write_all(weight.as_bytes()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_weights_are_set_where_the_branches_part_with_either_driver() {
        for (containers, branches) in [
            ("ekiden/agent-1", ["ekiden/commands-1", "ekiden/agent-1"]),
            ("ekiden.slice/ekiden-agent_1.slice", ["ekiden", "ekiden.slice"]),
        ] {
            let mount = tempfile::tempdir().unwrap();
            for folder in [containers, "ekiden/commands-1"] {
                fs::create_dir_all(mount.path().join(folder)).unwrap();
            }
            let files = branches.map(|it| mount.path().join(it).join("cpu.weight"));
            files.iter().for_each(|it| fs::write(it, "100").unwrap());
            let hierarchies = vec![Hierarchy::Two { mount: mount.path().to_owned() }];
            let cgroups = Cgroups { hierarchies, parent: "ekiden/commands-1".into() };
            for (cpus, weights) in [([0.1, 1.9], ["10", "190"]), ([0.1, 0.0], ["100", "100"])] {
                cgroups.weigh_against("agent-1", cpus);
                assert_eq!(files.each_ref().map(|it| fs::read_to_string(it).unwrap()), weights);
            }
        }
    }
}
