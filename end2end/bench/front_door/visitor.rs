//! A client that keeps its connection, never repeats a request, and numbers each one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use tempfile::NamedTempFile;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// What has become of the requests of some visitors.
pub(super) struct Tally {
    sent: Cell<u64>,
    failures: RefCell<Vec<String>>,
    journal: NamedTempFile,
}

impl Tally {
    pub(super) fn new() -> Result<Self> {
        Ok(Self {
            sent: Cell::new(0),
            failures: RefCell::default(),
            journal: NamedTempFile::new()?,
        })
    }

    /// The file in which an app notes the body of each request.
    pub(super) fn journal(&self) -> &Path {
        self.journal.path()
    }

    pub(super) fn summary(&self) -> String {
        let (journal, failures) =
            (std::fs::read_to_string(self.journal()).unwrap_or_default(), self.failures.borrow());
        let repeated = journal.split_whitespace().count()
            - BTreeSet::from_iter(journal.split_whitespace()).len();
        let first =
            failures.first().map(|it| format!("; the first: {it:.200}")).unwrap_or_default();
        format!("{} lost and {repeated} repeated of {}{first}", failures.len(), self.sent.get())
    }
}

pub(super) struct Visitor<'a> {
    entry: &'a str,
    /// The domain without `.test`.
    name: &'a str,
    tally: &'a Tally,
    connection: Option<BufReader<TcpStream>>,
}

impl<'a> Visitor<'a> {
    pub(super) fn new(entry: &'a str, name: &'a str, tally: &'a Tally) -> Self {
        Self { entry, name, tally, connection: None }
    }

    pub(super) async fn ask(&mut self, method: &str) {
        let number = self.tally.sent.replace(self.tally.sent.get() + 1);
        let body = if method == "GET" { String::new() } else { number.to_string() };
        if let Err(error) = self.exchange(method, &body).await {
            self.tally.failures.borrow_mut().push(format!("{error:#}").replace(['\r', '\n'], " "));
        }
    }

    async fn exchange(&mut self, method: &str, body: &str) -> Result<()> {
        let mut connection = match self.connection.take() {
            Some(kept) => kept,
            None => BufReader::new(TcpStream::connect(self.entry).await?),
        };
        let request = format!(
            "{method} / HTTP/1.1\r\nHost: {}.test\r\nContent-Length: {}\r\n\r\n{body}",
            self.name,
            body.len()
        );
        connection.write_all(request.as_bytes()).await?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            ensure!(connection.read_line(&mut head).await? > 0, "the connection was closed");
        }
        let head = head.to_ascii_lowercase();
        ensure!(head.starts_with("http/1.1 200"), "{head}");
        let length = head
            .lines()
            .find_map(|it| it.strip_prefix("content-length: "))
            .context("the answer has no length")?;
        connection.read_exact(&mut vec![0; length.parse()?]).await?;
        self.connection = (!head.contains("connection: close")).then_some(connection);
        Ok(())
    }
}
