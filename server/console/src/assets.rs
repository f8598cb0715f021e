//! Static assets embedded in the binary: styles, icons and the client-side code. Files with a hash in their name are
//! cached forever.

mod disk;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::Read as _;
use std::sync::OnceLock;

use app::Bundle;
use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use flate2::bufread::GzDecoder;
use kit::boot::ConsoleKind;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use web::accepts;

use self::disk::Folders;

/// The style sheets, in cascade order.
const STYLES: [&str; 21] = [
    include_str!("../../../style/tokens.css"),
    include_str!("../../../style/components.css"),
    include_str!("../../../style/pages.css"),
    include_str!("../../../style/maintenance.css"),
    include_str!("../../../style/apps.css"),
    include_str!("../../../style/running.css"),
    include_str!("../../../style/edit.css"),
    include_str!("../../../style/add.css"),
    include_str!("../../../style/attention.css"),
    include_str!("../../../style/use.css"),
    include_str!("../../../style/overview.css"),
    include_str!("../../../style/pods.css"),
    include_str!("../../../style/project.css"),
    include_str!("../../../style/logs.css"),
    include_str!("../../../style/jobs.css"),
    include_str!("../../../style/terminal.css"),
    include_str!("../../../style/placement.css"),
    include_str!("../../../style/accounts.css"),
    include_str!("../../../style/alerts.css"),
    include_str!("../../../style/domains.css"),
    include_str!("../../../style/manual.css"),
];
const MARK: &str = include_str!("../../../app/public/mark.svg");

/// Manifest written by the bundler.
#[derive(Debug, Deserialize)]
struct Manifest {
    /// Maps plain names to hashed names.
    files: BTreeMap<String, String>,
}

/// A file and its compressed variants.
#[derive(Debug, Clone)]
struct Asset {
    /// Not embedded where `gzip` is, since every browser takes that. It is unpacked for the first client that does not.
    plain: OnceLock<Bytes>,
    brotli: Option<&'static [u8]>,
    gzip: Option<&'static [u8]>,
    content_type: &'static str,
    is_hashed: bool,
}

#[derive(Debug)]
struct Assets {
    files: BTreeMap<String, Asset>,
    /// Maps plain names to hashed names.
    names: BTreeMap<String, String>,
    style: String,
}

static EMBEDDED: OnceLock<&[(&str, &[u8])]> = OnceLock::new();
/// Made on first use, so that agents and commands never load the bundle's pages of memory.
static ASSETS: OnceLock<Assets> = OnceLock::new();
static FOLDERS: OnceLock<Folders> = OnceLock::new();

/// Serves the files in the folders of this search path instead of the embedded ones. For `cargo xtask up --dev`.
pub fn read_from(search_path: &OsStr) {
    if let Some(folders) = Folders::of(search_path) {
        FOLDERS.get_or_init(|| folders);
    }
}

/// Serves these files of a bundle, given by name.
pub fn embed(files: &'static [(&'static str, &'static [u8])]) {
    EMBEDDED.get_or_init(|| files);
}

fn assets() -> &'static Assets {
    ASSETS.get_or_init(|| Assets::of(EMBEDDED.get().copied().unwrap_or_default()))
}

/// URLs of the files that every page of a console loads.
pub(super) fn bundle(kind: ConsoleKind) -> Bundle {
    FOLDERS.get().map_or_else(|| assets().bundle(kind), |folders| folders.bundle(kind))
}

/// The URLs of a style sheet, and of the programs whose files have `hashed` names.
fn addresses(kind: ConsoleKind, style: String, hashed: impl Fn(&str) -> Option<String>) -> Bundle {
    let address = |name| format!("/ui/assets/{name}");
    let program = |name| {
        let file = |ending| hashed(&format!("{name}{ending}")).map(address);
        file(".js").zip(file("_bg.wasm"))
    };
    Bundle {
        styles: vec![address(style)],
        program: program(match kind {
            ConsoleKind::Cluster => "cluster_console",
            ConsoleKind::Apps => "apps_console",
        }),
        terminal: program("terminal"),
    }
}

impl Assets {
    fn of(embedded: &'static [(&'static str, &'static [u8])]) -> Self {
        let find =
            |name: &str| embedded.iter().find(|(known, _)| *known == name).map(|(_, body)| *body);
        let manifest: Option<Manifest> =
            find("manifest.json").and_then(|text| serde_json::from_slice(text).ok());
        let mut files = BTreeMap::new();
        for (plain, hashed) in manifest.iter().flat_map(|manifest| &manifest.files) {
            let compressed = |extension: &str| {
                find(&format!("{hashed}.{extension}"))
                    .or_else(|| find(&format!("{plain}.{extension}")))
            };
            let body = find(hashed).or_else(|| find(plain)).map(Bytes::from_static);
            if body.is_none() && compressed("gz").is_none() {
                continue;
            }
            let asset = Asset {
                plain: body.map(OnceLock::from).unwrap_or_default(),
                brotli: compressed("br"),
                gzip: compressed("gz"),
                content_type: content_type(plain),
                is_hashed: true,
            };
            files.insert(hashed.clone(), asset);
        }
        let mut names = manifest.map(|it| it.files).unwrap_or_default();
        names.retain(|_, hashed| files.contains_key(hashed));
        let style = names.get("main.css").cloned().unwrap_or_else(|| {
            let (name, asset) = fallback_style();
            files.insert(name.clone(), asset);
            name
        });
        files.insert("mark.svg".to_owned(), Asset::plain(MARK.as_bytes(), "image/svg+xml"));
        Self { files, names, style }
    }

    fn bundle(&self, kind: ConsoleKind) -> Bundle {
        addresses(kind, self.style.clone(), |plain| self.names.get(plain).cloned())
    }
}

impl Asset {
    fn plain(body: &'static [u8], content_type: &'static str) -> Self {
        let plain = Bytes::from_static(body).into();
        Self { plain, brotli: None, gzip: None, content_type, is_hashed: false }
    }

    fn uncompressed(&self) -> Bytes {
        let unpack = || {
            let mut plain = Vec::new();
            let mut gzip = GzDecoder::new(self.gzip.unwrap_or_default());
            gzip.read_to_end(&mut plain).expect("the bundler has written this gzip");
            plain.into()
        };
        self.plain.get_or_init(unpack).clone()
    }
}

/// A style sheet made by concatenating the source files, for a server that was built without a bundle.
fn fallback_style() -> (String, Asset) {
    static STYLE: OnceLock<String> = OnceLock::new();
    let text = STYLE.get_or_init(|| STYLES.concat());
    let digest = Sha256::digest(text.as_bytes());
    let hash: String = digest.iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    let asset =
        Asset { is_hashed: true, ..Asset::plain(text.as_bytes(), content_type("main.css")) };
    (format!("main-{hash}.css"), asset)
}

fn content_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("wasm") => "application/wasm",
        Some("svg") => "image/svg+xml",
        Some("woff2") => "font/woff2",
        Some("txt") => "text/plain; charset=utf-8",
        Some("json") => "application/json",
        _ => "application/octet-stream",
    }
}

/// `GET /ui/assets/{file}`.
pub(super) async fn file(Path(name): Path<String>, headers: HeaderMap) -> Response {
    if let Some(folders) = FOLDERS.get() {
        return folders.answer(&name);
    }
    match assets().files.get(&name) {
        Some(asset) => answer(asset, &headers),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

fn answer(asset: &Asset, request: &HeaderMap) -> Response {
    let (encoding, body) = match (asset.brotli, asset.gzip) {
        (Some(body), _) if accepts(request, "br") => (Some("br"), Bytes::from_static(body)),
        (_, Some(body)) if accepts(request, "gzip") => (Some("gzip"), Bytes::from_static(body)),
        _ => (None, asset.uncompressed()),
    };
    let caching = if asset.is_hashed {
        "public, max-age=31536000, immutable"
    } else {
        "public, max-age=3600"
    };
    let mut response = body.into_response();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(asset.content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static(caching));
    if asset.brotli.is_some() || asset.gzip.is_some() {
        headers.insert(VARY, HeaderValue::from_static("Accept-Encoding"));
    }
    if let Some(encoding) = encoding {
        headers.insert(CONTENT_ENCODING, HeaderValue::from_static(encoding));
    }
    response
}

#[cfg(test)]
mod tests {
    use axum::http::header::ACCEPT_ENCODING;
    use flate2::{Compression, bufread::GzEncoder};

    use super::*;

    const BUNDLE: &[(&str, &[u8])] = &[
        ("apps_console-1.js", b"js"),
        ("apps_console-1.js.br", b"js, small"),
        ("apps_console_bg-2.wasm", b"wasm"),
        ("apps_console_bg-2.wasm.gz", b"wasm, small"),
        (
            "manifest.json",
            br#"{"files":{"apps_console.js":"apps_console-1.js","apps_console_bg.wasm":"apps_console_bg-2.wasm","main.css":"main-3.css"}}"#,
        ),
    ];

    fn encoding_of(name: &str, accept: &'static str) -> Option<String> {
        let assets = Assets::of(BUNDLE);
        let mut request = HeaderMap::new();
        request.insert(ACCEPT_ENCODING, HeaderValue::from_static(accept));
        let response = answer(&assets.files[name], &request);
        response.headers().get(CONTENT_ENCODING).map(|value| value.to_str().unwrap().to_owned())
    }

    #[test]
    fn without_a_bundle_there_is_a_style_sheet_but_no_client_code() {
        let assets = Assets::of(&[]);
        let bundle = assets.bundle(ConsoleKind::Apps);
        assert_eq!(bundle.program, None);
        assert!(bundle.styles[0].starts_with("/ui/assets/main-"));
        let name = bundle.styles[0].trim_start_matches("/ui/assets/");
        assert!(assets.files[name].uncompressed().len() > 10_000);
    }

    #[test]
    fn the_fallback_has_every_sheet_that_the_bundle_has() {
        let main = include_str!("../../../style/main.css");
        assert_eq!(STYLES.len(), main.matches("@import").count());
    }

    #[test]
    fn a_bundle_provides_the_client_code_and_a_missing_style_sheet_falls_back() {
        let bundle = Assets::of(BUNDLE).bundle(ConsoleKind::Apps);
        let program = (
            "/ui/assets/apps_console-1.js".to_owned(),
            "/ui/assets/apps_console_bg-2.wasm".to_owned(),
        );
        assert_eq!(bundle.program, Some(program));
        assert_ne!(
            bundle.styles[0], "/ui/assets/main-3.css",
            "the manifest names a file that is not there"
        );
    }

    #[test]
    fn a_compressed_variant_is_sent_when_it_exists_and_is_accepted() {
        assert_eq!(encoding_of("apps_console-1.js", "gzip, br").as_deref(), Some("br"));
        assert_eq!(encoding_of("apps_console-1.js", "gzip, br;q=0"), None);
        assert_eq!(encoding_of("apps_console_bg-2.wasm", "br, gzip").as_deref(), Some("gzip"));
        assert_eq!(encoding_of("apps_console_bg-2.wasm", ""), None);
    }

    #[tokio::test]
    async fn a_file_that_is_embedded_only_with_gzip_is_unpacked_for_who_needs_that() {
        let mut gzip = Vec::new();
        GzEncoder::new(&b"a {}"[..], Compression::fast()).read_to_end(&mut gzip).unwrap();
        let bundle = [BUNDLE, &[("main-3.css.gz", &*gzip.leak())]].concat().leak();
        let response = answer(&Assets::of(bundle).files["main-3.css"], &HeaderMap::new());
        assert_eq!(axum::body::to_bytes(response.into_body(), 100).await.unwrap(), "a {}");
    }
}
