//! What a deploy does to data that its programs would no longer have.

use wire::volumes::{DataChoice, DataTransfer, LeftBehind};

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
        (DataChoice::Empty, _) => say!(
            lang,
            "{app} starts empty at {path}, and the data of {from} stays where it is.",
            "{app} 的 {path} 将从空目录开始，{from} 的数据仍保留在原处。"
        ),
        (_, DataTransfer::Impossible) => say!(
            lang,
            "{app} would start empty at {path}. The data of {from} cannot come along, since it has no single new place, is still mounted elsewhere, or is being moved or restored.",
            "{app} 的 {path} 将从空目录开始。{from} 的数据无法随之迁移：它没有唯一对应的新位置、仍在别处挂载，或正在迁移或恢复。"
        ),
        _ => say!(
            lang,
            "{app} would start empty at {path}, and leave the data of {from} behind.",
            "{app} 的 {path} 将从空目录开始，不再使用 {from} 的数据。"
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
        format!("Keep the mount as it was, or deploy with {empty} to leave that data where it is.")
    };
    let lines = String::from_iter(open.iter().map(|data| fate(Lang::En, data, choice) + "\n"));
    (!open.is_empty()).then(|| lines + &cure)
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
        assert_eq!(refusal(DataTransfer::Impossible, DataChoice::Empty), None);
        assert!(
            refusal(DataTransfer::OnRequest, DataChoice::Refuse).unwrap().contains("with KEEP")
        );
        let impossible = refusal(DataTransfer::Impossible, DataChoice::Keep).unwrap();
        assert!(impossible.contains("with EMPTY") && !impossible.contains("KEEP"), "{impossible}");
    }
}
