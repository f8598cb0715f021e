//! What a deploy does to data that its programs would no longer have.

use wire::volumes::{DataChoice, DataTransfer, LeftBehind, Obstacle};

use crate::Lang;

/// What happens to `data` under `choice`, or why that choice is not enough.
pub fn fate(lang: Lang, data: &LeftBehind, choice: DataChoice) -> String {
    let LeftBehind { app, path, from, transfer } = data;
    match (choice, transfer) {
        _ if choice.takes(*transfer) => {
            say!(
                lang,
                "{app} goes on with the data of {from} at {path}.",
                "{app} 将在 {path} 继续使用 {from} 的数据。"
            )
        }
        (DataChoice::Empty, DataTransfer::Impossible(Obstacle::Occupied)) => say!(
            lang,
            "{app} goes on at {path} with the data of an earlier deploy, and the data of {from} stays where it is.",
            "{app} 将在 {path} 使用较早一次部署的数据，{from} 的数据仍保留在原处。"
        ),
        (DataChoice::Empty, DataTransfer::Impossible(Obstacle::HostPath)) => say!(
            lang,
            "{app} goes on with whatever it finds at {path}, and the data of {from} stays where it is.",
            "{app} 将使用 {path} 中现有的内容，{from} 的数据仍保留在原处。"
        ),
        (DataChoice::Empty, _) => say!(
            lang,
            "{app} starts empty at {path}, and the data of {from} stays where it is.",
            "{app} 的 {path} 将从空目录开始，{from} 的数据仍保留在原处。"
        ),
        (_, DataTransfer::Impossible(obstacle)) => {
            let why = reason(lang, *obstacle);
            say!(
                lang,
                "{app} would no longer have the data of {from} at {path}. {why}",
                "{app} 的 {path} 将不再有 {from} 的数据。{why}"
            )
        }
        _ => say!(
            lang,
            "{app} would start empty at {path}, and leave the data of {from} behind.",
            "{app} 的 {path} 将从空目录开始，不再使用 {from} 的数据。"
        ),
    }
}

fn reason(lang: Lang, obstacle: Obstacle) -> String {
    match obstacle {
        Obstacle::OwnCopies => say!(
            lang,
            "Each replica has data of its own, which this mount cannot take over; `ekiden volume list` shows it.",
            "每个副本都有自己的数据，这个挂载无法接管；可用 `ekiden volume list` 查看。"
        ),
        Obstacle::ReadOnly => say!(
            lang,
            "This read-only mount would show only the deployed files; leave it writable.",
            "这个只读挂载只会显示部署的文件；请保持可写。"
        ),
        Obstacle::HostPath => say!(
            lang,
            "A deploy moves no files into or out of a path of a machine; keep the mount and the constraints, and use `ekiden volume move` for another machine. If you have copied the files to the new place yourself, starting empty goes on with them.",
            "部署不会把文件移入或移出机器上的路径；请保留原来的挂载和约束，要换机器请用 `ekiden volume move`。如果你已自行把文件复制到新位置，选择从空目录开始即会使用这些文件。"
        ),
        Obstacle::OtherPath => say!(
            lang,
            "That data was mounted within or around this path; keep its mount beside the new one.",
            "这些数据原先挂载在此路径之内或之外；请在新挂载旁保留原来的挂载。"
        ),
        Obstacle::Ambiguous => say!(
            lang,
            "Several mounts match each other; rename one at a time.",
            "有多个挂载相互匹配；请每次只重命名一个。"
        ),
        Obstacle::StillMounted => say!(
            lang,
            "Something else still mounts it; change all its mounts together, or take its other users down first.",
            "它仍在别处挂载；请同时修改它的所有挂载，或先停掉其他使用者。"
        ),
        Obstacle::Occupied => say!(
            lang,
            "The volume that it would mount has older data, from an earlier deploy; to take this data along, delete that one with `ekiden volume remove`.",
            "将要挂载的卷中有较早一次部署留下的旧数据；请先用 `ekiden volume remove` 删除那个卷，才能带上这些数据。"
        ),
        Obstacle::Busy => say!(
            lang,
            "It is being moved or restored, or may not be the newest; see its volume, and deploy again afterwards.",
            "它正在迁移或恢复，或者可能不是最新的；请查看该卷，之后再部署。"
        ),
    }
}

/// Why a deploy is refused, if it is. The caller says how its user spells the two choices.
pub fn refusal(all: &[LeftBehind], choice: DataChoice, [keep, empty]: [&str; 2]) -> Option<String> {
    let open = Vec::from_iter(all.iter().filter(|data| !choice.settles(data)));
    let cure = if open.iter().all(|data| DataChoice::Keep.settles(data)) {
        format!(
            "Deploy with {keep} to go on with that data, or with {empty} to leave it where it is."
        )
    } else {
        format!("Or deploy with {empty} to leave that data where it is.")
    };
    let lines = String::from_iter(open.iter().map(|data| fate(Lang::En, data, choice) + "\n"));
    (!open.is_empty()).then(|| lines + &cure)
}

/// The same for a rollback. That has taken along all that it can, so one choice is left.
pub fn of_rollback(all: &[LeftBehind], choice: DataChoice, empty: &str) -> Option<String> {
    let lines =
        String::from_iter(all.iter().map(|data| fate(Lang::En, data, DataChoice::Refuse) + "\n"));
    (!all.is_empty() && choice != DataChoice::Empty)
        .then(|| format!("{lines}Roll back with {empty} to leave that data where it is."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_offers_only_the_choices_that_would_end_it() {
        let refusal = |transfer, choice| {
            let (app, path, from) = ("/shop/db".into(), "/data".into(), "/shop/old".into());
            refusal(&[LeftBehind { app, path, from, transfer }], choice, ["KEEP", "EMPTY"])
        };
        assert_eq!(refusal(DataTransfer::Automatic, DataChoice::Refuse), None);
        assert_eq!(refusal(DataTransfer::OnRequest, DataChoice::Keep), None);
        let busy = DataTransfer::Impossible(Obstacle::Busy);
        assert_eq!(refusal(busy, DataChoice::Empty), None);
        assert!(
            refusal(DataTransfer::OnRequest, DataChoice::Refuse).unwrap().contains("with KEEP")
        );
        let impossible = refusal(busy, DataChoice::Keep).unwrap();
        assert!(impossible.contains("with EMPTY") && !impossible.contains("KEEP"), "{impossible}");
    }
}
