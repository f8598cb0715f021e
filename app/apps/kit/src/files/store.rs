//! Brings the trees that a compose file mounts into the cluster's store.

use std::collections::BTreeMap;

use console_data::compose::Upload;
use console_data::escape;
use kit::boot::Lang;
use leptos::prelude::*;
use leptos::wasm_bindgen::JsValue;
use wire::content::{Claim, Lack, PATH};

use super::tar::{Archive, Member};
use super::{Progress, blob, js};
use crate::api::exchange;
use crate::i18n::files::FileWords;

/// How often the store may lack the very same bytes before the upload is given up.
const PATIENCE: usize = 5;

/// Shows how far an upload is. The upload ends if this is disposed of.
pub type Meter = RwSignal<Option<Progress>>;

/// Claims each tree, and sends what the store lacks of it. `blobs` has the user's files, by the digits of their SHA-256.
///
/// # Errors
/// With the reason, if the store refuses a tree or goes on lacking it.
pub async fn upload(
    lang: Lang,
    uploads: &[Upload],
    mut blobs: BTreeMap<String, JsValue>,
    meter: Meter,
) -> Result<(), String> {
    for upload @ Upload { root, list, texts, .. } in uploads {
        let all = texts.iter().chain([(root, list)]);
        blobs.extend(all.map(|(digest, text)| (digits(digest).to_owned(), blob(&[text.into()]))));
        send(lang, upload, &blobs, meter).await?;
    }
    Ok(())
}

async fn send(
    lang: Lang,
    Upload { root, group, name, .. }: &Upload,
    blobs: &BTreeMap<String, JsValue>,
    meter: Meter,
) -> Result<(), String> {
    let claim =
        serde_json::json!(Claim { group: group.clone(), name: name.clone(), ..Claim::default() })
            .to_string();
    let (mut lacks, mut failure) = (Vec::new(), FileWords::of(lang).stalled.to_owned());
    loop {
        let answer =
            exchange("PUT", &format!("{PATH}/{root}"), &claim).await.map_err(|it| it.reason())?;
        // The other answer is the item, once the store has it.
        let Ok(lack) = wire::lean::from_str::<Lack>(&answer) else { return Ok(()) };
        let repeats = lacks.iter().filter(|it| **it == lack).count();
        if repeats == PATIENCE || meter.is_disposed() {
            return Err(failure);
        } else if repeats > 0 {
            js::pause(1_000).await;
        }
        let body = bundle(&lack, blobs);
        let (total, doing) = (js::size(&body, "size"), FileWords::of(lang).uploading);
        let path =
            format!("{PATH}/{root}/blobs?group={}&agent={}", escape(group), escape(&lack.agent));
        let report = |done| meter.try_set(Some(Progress { doing, done, total })).is_none();
        // The next claim finds out what has arrived, or names another agent.
        if let Err(refusal) = super::send(lang, ("POST", &path), &body, report).await {
            failure = refusal.reason();
        }
        lacks.push(lack);
    }
}

/// An archive of the blobs that the store lacks, each from where it has broken off.
fn bundle(lack: &Lack, blobs: &BTreeMap<String, JsValue>) -> JsValue {
    let mut archive = Archive::default();
    for gap in &lack.blobs {
        let digits = digits(&gap.digest);
        let rest = blobs.get(digits).map(|it| js::call(it, "slice", &[(gap.offset as f64).into()]));
        if let Some(Ok(rest)) = rest {
            archive.add(
                Member { name: &format!("{digits}.{}", gap.offset), ..Member::default() },
                &rest,
            );
        }
    }
    archive.finish()
}

fn digits(digest: &str) -> &str {
    digest.rsplit(':').next().unwrap_or_default()
}
