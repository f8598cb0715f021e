//! Tells the user of a project with the former behaviour what the present one would change.

use std::collections::BTreeSet;

use compose::{Difference, Input, Project};

use crate::output::inert_lines;

/// A project of 0.27 has its images and files as today, but not yet Docker's lifetimes, names, ports and networks.
pub(super) fn is_behind(input: &Input<'_>) -> bool {
    !input.is_current() || (input.knows_services && !input.is_like_docker())
}

/// A line for each service that would differ, and the flag.
pub(super) fn notice(project: &Project) -> Option<String> {
    let differing = project.members.iter().filter(|it| !it.differences.is_empty());
    let lines = String::from_iter(
        differing.map(|it| format!("  {}: {}\n", it.id, words(&it.differences, it.kind.is_job()))),
    );
    (!lines.is_empty()).then(|| {
        inert_lines(&format!(
            "{} keeps the behaviour with which it was first deployed. --adopt restarts its services with these differences:\n{lines}",
            project.group
        ))
    })
}

fn words(all: &BTreeSet<Difference>, is_job: bool) -> String {
    let words = all.iter().map(|it| match it {
        Difference::Pinned if is_job => "its image is pinned".to_owned(),
        Difference::Pinned => "its image is pinned, and the data in its VOLUMEs lasts".to_owned(),
        Difference::Numbered => "it gets a lasting host name".to_owned(),
        Difference::Stays(path) => format!("{path} keeps it on its machine"),
        Difference::Built => "it is built unless a registry has it".to_owned(),
        Difference::Ports => {
            "80 and 443 are served, and 8080, 9090, 9091 and ports without a balancer are its machine's"
                .to_owned()
        }
        Difference::Zoned => "it reaches only the services that share a network with it".to_owned(),
        Difference::Lifetime => {
            "it ends, is checked and waits for others as under Docker".to_owned()
        }
        Difference::Honoured(key) => format!("`{key}` takes effect"),
        Difference::LimitOnly => "its limit of memory is no longer reserved".to_owned(),
        Difference::Writable(path) => format!("{path} is a writable volume with your files"),
        Difference::AsItIs(path) => format!("{path} keeps its modes and owners"),
    });
    Vec::from_iter(words).join("; ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use compose::{Store, translate};

    use super::*;

    #[test]
    fn a_project_of_0_27_is_told_of_the_flag_once_the_cluster_knows_services() {
        let disk = BTreeMap::<String, String>::new();
        let text = "name: shop\nservices: {web: {image: i}}".to_owned();
        let mut input = Input::new(vec![(String::new(), text)], &disk);
        input.store = Store::Available;
        let web = translate(&input).project.unwrap().members.remove(0).definition;
        input.deployed.insert("web".to_owned(), web);
        assert!(!is_behind(&input));
        input.knows_services = true;
        assert!(is_behind(&input) && notice(&translate(&input).project.unwrap()).is_some());
        input.adopt = true;
        assert!(!is_behind(&input));
    }

    #[test]
    fn the_notice_names_the_flag_and_each_difference() {
        let disk = BTreeMap::from([("site/a".to_owned(), "a".to_owned())]);
        let text = "name: shop\nservices: {web: {image: i, volumes: ['./site:/s']}}".to_owned();
        let project = translate(&Input::new(vec![(String::new(), text)], &disk)).project.unwrap();
        let notice = notice(&project).unwrap();
        for words in ["--adopt", "/shop/web: its image is pinned", "./site is a writable volume"] {
            assert!(notice.contains(words), "{notice}");
        }
    }
}
