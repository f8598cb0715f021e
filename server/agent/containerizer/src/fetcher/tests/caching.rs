//! Tests of the cache.

use super::*;

fn cached(uri: impl Into<String>) -> FetchItem {
    FetchItem { cache: true, ..item(uri) }
}

/// Fetches one file into a new sandbox and returns its text.
async fn fetch_fresh(fixture: &Fixture, request: FetchItem, owner: Option<Owner>) -> String {
    let sandbox = tempfile::tempdir().unwrap();
    fixture.fetcher.fetch(&[request], sandbox.path(), owner).await.unwrap();
    let file = fs::read_dir(sandbox.path()).unwrap().next().unwrap().unwrap();
    fs::read_to_string(file.path()).unwrap()
}

fn files_in_cache(fixture: &Fixture) -> usize {
    fs::read_dir(fixture.folder.path().join("cache")).unwrap().count()
}

#[tokio::test]
async fn concurrent_fetches_of_one_uri_make_one_request() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let fetch_a = || fetch_fresh(&fixture, cached(web.url("/a")), None);
    let texts = futures_util::future::join_all((0..20).map(|_| fetch_a())).await;
    assert!(texts.iter().all(|text| text == web::FILE));
    assert_eq!(web.requests(), 1);
    assert_eq!(fetch_a().await, web::FILE);
    assert_eq!(web.requests(), 1);
}

#[tokio::test]
async fn files_are_not_cached_unless_requested() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    for _ in 0..2 {
        fetch_fresh(&fixture, item(web.url("/a")), None).await;
    }
    assert_eq!((web.requests(), files_in_cache(&fixture)), (2, 0));
}

#[tokio::test]
async fn cached_files_are_not_shared_between_users() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    let owner = Some(Owner { uid: 1, gid: 1 });
    fetch_fresh(&fixture, cached(web.url("/a")), None).await;
    fetch_fresh(&fixture, cached(web.url("/a")), owner).await;
    assert_eq!(web.requests(), 2);
}

#[tokio::test]
async fn the_least_recently_used_file_is_evicted() {
    let capacity = 2 * web::FILE.len() as u64;
    let (fixture, web) = (Fixture::with(|config| config.cache_size = capacity), Web::start().await);
    for path in ["/a", "/b", "/a", "/c"] {
        fetch_fresh(&fixture, cached(web.url(path)), None).await;
    }
    assert_eq!((web.requests(), files_in_cache(&fixture)), (3, 2), "`/b` was removed for `/c`");
    fetch_fresh(&fixture, cached(web.url("/a")), None).await;
    assert_eq!(web.requests(), 3, "`/a` is still there");
    fetch_fresh(&fixture, cached(web.url("/b")), None).await;
    assert_eq!(web.requests(), 4);
}

#[tokio::test]
async fn a_file_larger_than_the_cache_bypasses_it() {
    let (fixture, web) = (Fixture::with(|config| config.cache_size = 3), Web::start().await);
    assert_eq!(fetch_fresh(&fixture, cached(web.url("/a")), None).await, web::FILE);
    assert_eq!(files_in_cache(&fixture), 0);
}

#[tokio::test]
async fn a_cached_archive_is_unpacked_without_being_copied_to_the_sandbox() {
    let fixture = Fixture::new();
    let other = tempfile::tempdir().unwrap();
    let file = fixture.file("a.tar", &archives::tar_with_link("link", other.path()));
    fixture.fetch(&[cached(file.display().to_string())]).await.unwrap();
    assert_eq!(fixture.listing(), ["link"]);
}

#[tokio::test]
async fn a_failed_fetch_is_not_cached() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    for _ in 0..2 {
        assert!(fixture.fetch(&[cached(web.url("/none"))]).await.is_err());
    }
    assert_eq!((web.requests(), files_in_cache(&fixture)), (2, 0));
}

#[tokio::test]
async fn the_cache_starts_empty() {
    let folder = tempfile::tempdir().unwrap();
    let cache_dir = folder.path().join("cache");
    fs::create_dir(&cache_dir).unwrap();
    fs::write(cache_dir.join("half"), "x").unwrap();
    let fixture = Fixture::with(|config| config.cache_dir = cache_dir.clone());
    assert_eq!(fs::read_dir(&cache_dir).unwrap().count(), 0);
    drop(fixture);
}

/// The total size of the files in the cache, including unfinished ones.
fn bytes_in_cache(fixture: &Fixture) -> u64 {
    let files = fs::read_dir(fixture.folder.path().join("cache")).unwrap().flatten();
    files.filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

async fn get(fixture: &Fixture, url: impl Into<String>) -> Result<Option<PathBuf>, FetchError> {
    let source = Source::read(&url.into(), None)?;
    let (cache, client) = (&fixture.fetcher.cache, &fixture.fetcher.client);
    let got = cache.get(&source, None, fixture.fetcher.config.limit, client).await?;
    Ok(got.map(|cached| cached.path().to_owned()))
}

async fn until(mut condition: impl FnMut() -> bool) {
    let waited = tokio::time::timeout(Duration::from_secs(20), async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    });
    waited.await.expect("the condition must become true in time");
}

#[tokio::test]
async fn a_file_fetched_again_after_eviction_gets_a_new_path() {
    let capacity = web::FILE.len() as u64;
    let (fixture, web) = (Fixture::with(|config| config.cache_size = capacity), Web::start().await);
    let first = get(&fixture, web.url("/a")).await.unwrap().unwrap();
    get(&fixture, web.url("/b")).await.unwrap().unwrap();
    let second = get(&fixture, web.url("/a")).await.unwrap().unwrap();
    assert_ne!(first, second, "removing the first file late must not affect the second");
    assert!(!first.exists() && second.exists());
}

#[tokio::test]
async fn fetches_that_evict_each_others_files_all_succeed() {
    let capacity = web::FILE.len() as u64;
    let (fixture, web) = (Fixture::with(|config| config.cache_size = capacity), Web::start().await);
    for _ in 0..20 {
        let paths = ["/a", "/b", "/c", "/a", "/b", "/c"];
        let all = paths.map(|path| fetch_fresh(&fixture, cached(web.url(path)), None));
        let texts = futures_util::future::join_all(all).await;
        assert!(texts.iter().all(|text| text == web::FILE));
        assert!(bytes_in_cache(&fixture) <= capacity);
    }
}

#[tokio::test]
async fn a_cancelled_fetch_leaves_nothing_in_the_cache() {
    let (fixture, web) = (Fixture::new(), Web::start().await);
    tokio::select! {
        ended = get(&fixture, web.url("/stalls")) => panic!("the fetch must not end: {ended:?}"),
        () = until(|| bytes_in_cache(&fixture) > 0) => {}
    }
    until(|| files_in_cache(&fixture) == 0 && fixture.fetcher.cache.used() == 0).await;
    assert_eq!(fetch_fresh(&fixture, cached(web.url("/a")), None).await, web::FILE);
    assert_eq!(fixture.fetcher.cache.used(), web::FILE.len() as u64);
}

#[tokio::test]
async fn cache_space_is_reserved_before_a_download_is_written() {
    let (fixture, web) = (Fixture::with(|config| config.cache_size = 20_000), Web::start().await);
    let others = async {
        until(|| fixture.fetcher.cache.used() == 1_000).await;
        // The next two files both exceed the cache's free space. The first file's size is known in advance; the second
        // file turns out to be too large only during its download.
        let large = fixture.file("large", &[b'x'; 19_001]);
        assert_eq!(get(&fixture, large.display().to_string()).await.unwrap(), None);
        let check_bounds = async {
            loop {
                assert!(fixture.fetcher.cache.used() <= 20_000);
                assert!(bytes_in_cache(&fixture) <= 19_003, "{}", bytes_in_cache(&fixture));
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            endless = get(&fixture, web.url("/endless")) => assert_eq!(endless.unwrap(), None),
            () = check_bounds => {}
        }
        assert_eq!((files_in_cache(&fixture), fixture.fetcher.cache.used()), (1, 1_000));
        let fits = fixture.file("fits", &[b'x'; 19_000]);
        assert!(get(&fixture, fits.display().to_string()).await.unwrap().is_some());
    };
    tokio::select! {
        ended = get(&fixture, web.url("/stalls")) => panic!("the fetch must not end: {ended:?}"),
        () = others => {}
    }
}
