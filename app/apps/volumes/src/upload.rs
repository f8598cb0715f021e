//! The dialog that puts files into a volume. As with `ekiden cp`, they go through a running instance that mounts it.

mod place;
mod socket;

use std::collections::BTreeSet;

use apps_kit::change_form::{ChangeForm, Upload};
use apps_kit::files::tar::{Archive, Member};
use apps_kit::files::{Chosen, DropZone, Progress, ProgressBar, Takes, blob, is_program};
use apps_kit::i18n::files::{FileWords, amount};
use kit::boot::{Boot, Lang};
use kit::{format, say, words};
use leptos::prelude::*;
use leptos::wasm_bindgen::JsValue;
use wire::volumes::{State, Volume};

use self::place::Place;
use crate::copies::Action;

/// The name of the dialog.
pub(crate) const UPLOAD: &str = "upload-volume";

words! {
    /// Strings for files that go into a volume.
    UploadWords {
        upload: "Upload files…", "上传文件…";
        title: "Upload Files", "上传文件";
        hint: "Drop files or folders here.", "请把文件或文件夹拖到这里。";
        nothing: "Choose the files to upload.", "请选择要上传的文件。";
        no_place: "Files go through a running instance that has an image, and can write to this volume at an absolute path. There is none now. Start one, or use ekiden volume import.", "文件需通过运行中的实例写入：该实例须有镜像，并以绝对路径可写地挂载此卷。目前没有这样的实例。请先启动一个，或使用 ekiden volume import。";
        broken: "The upload has broken off. Some of the files may have arrived.", "上传已中断，部分文件可能已写入。";
    }
}

/// The button, if a task has the volume.
pub(crate) fn action(volume: &Volume) -> Option<Action> {
    (volume.state == State::InUse).then(|| (UPLOAD, UploadWords::here().upload))
}

pub(crate) fn dialog(volume: &Volume) -> AnyView {
    let (words, lang) = (UploadWords::here(), Boot::here().lang);
    let (files, progress) = (RwSignal::new(Vec::<Chosen>::new()), RwSignal::new(None));
    let (name, volume) =
        (volume.path.as_ref().unwrap_or(&volume.name).clone(), StoredValue::new(volume.clone()));
    let outlook = RwSignal::new(String::new());
    Effect::new(move |_| {
        let volume = volume.get_value();
        leptos::task::spawn_local(async move {
            outlook.try_set(find(lang, &volume).await.map_or_else(
                |why| why,
                |Place { app, folder, .. }| {
                    say!(
                        lang,
                        "They go to {folder} in {app}, and replace files of the same names.",
                        "文件将写入 {app} 中的 {folder}，并替换同名文件。"
                    )
                },
            ));
        });
    });
    let upload = Callback::new(move |()| {
        let files = Some(files.get_untracked()).filter(|it| !it.is_empty())?;
        Some(Box::pin(send(lang, volume.get_value(), files, progress)) as Upload)
    });
    let chosen = move || {
        files.with(|all| {
            let names = BTreeSet::from_iter(all.iter().filter_map(|it| it.path.split('/').next()));
            let names = format::clipped(&Vec::from_iter(names).join(", "), 120);
            (!all.is_empty()).then(|| view! { <p class="chosen-files" data-testid="chosen"><b>{names}</b>" · "{summary(lang, all)}</p> })
        })
    };
    view! {
        <ChangeForm action=UPLOAD title=words.title read=Callback::new(move |()| Err(words.nothing)) upload=upload>
            <p class="named-volumes"><b>{name}</b><br/><span role="status" data-testid="upload-place">{outlook}</span></p>
            <DropZone name="volume" takes=Takes::Folder hint=words.hint on_chosen=Callback::new(move |all| files.set(all))/>
            {chosen}
            <ProgressBar progress=progress/>
        </ChangeForm>
    }
    .into_any()
}

fn summary(lang: Lang, files: &[Chosen]) -> String {
    amount(lang, files.len(), files.iter().map(|it| it.size).sum())
}

async fn find(lang: Lang, volume: &Volume) -> Result<Place, String> {
    let found = place::find(volume).await.map_err(|it| it.reason())?;
    found.ok_or_else(|| UploadWords::of(lang).no_place.to_owned())
}

async fn send(
    lang: Lang,
    volume: Volume,
    files: Vec<Chosen>,
    progress: RwSignal<Option<Progress>>,
) -> Result<String, String> {
    // The instance may have been replaced since the dialog was opened.
    let (place, doing) = (find(lang, &volume).await?, FileWords::of(lang).uploading);
    let report = |done, total| progress.try_set(Some(Progress { doing, done, total })).is_none();
    let sent = socket::unpack(&place, &archive(lang, &files).await?, report).await;
    progress.try_set(None);
    sent.map_err(|why| format!("{} {why}", UploadWords::of(lang).broken))?;
    let (files, folder) = (summary(lang, &files), place.folder);
    Ok(say!(lang, "Uploaded to {folder}: {files}", "已上传到 {folder}：{files}"))
}

async fn archive(lang: Lang, files: &[Chosen]) -> Result<JsValue, String> {
    let (mut archive, mut folders) = (Archive::default(), BTreeSet::new());
    for file @ Chosen { path, .. } in files {
        let modified = file.modified();
        // A folder that the archive does not name would belong to root.
        for name in
            path.match_indices('/').map(|(at, _)| &path[..=at]).filter(|it| folders.insert(*it))
        {
            archive.add(Member { name, mode: 0o755, modified }, &blob(&[]));
        }
        let mode = if is_program(&file.read(lang, 0..4).await?) { 0o755 } else { 0o644 };
        archive.add(Member { name: path, mode, modified }, file.blob());
    }
    Ok(archive.finish())
}
