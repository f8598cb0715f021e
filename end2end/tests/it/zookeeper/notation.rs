//! A text notation for ZooKeeper packets: encodes requests from text and decodes replies to text. It shares no code
//! with the server.
//!
//! A request is an operation name followed by its fields in wire order: `create /a hello world:anyone:31 0`. A field
//! that is `-` or omitted takes its default: empty, zero, any version or the open ACL, depending on its type. `null` is
//! the null string or vector. Commas separate the items of a vector, and ` ; ` separates the operations of a multi. A
//! numeric opcode may be given instead of the name.

use anyhow::{Context, Result, ensure};

use Input::{Acl, Int, Long, Paths, Text, Version, Watch};
use Output::{Data, Grants, Names, Number, Results, Stat, Users};

enum Input {
    Text,
    Int,
    Long,
    Version,
    Watch,
    Acl,
    Paths,
}

enum Output {
    Data,
    Number,
    Stat,
    Names,
    Grants,
    Users,
    Results,
}

/// Each entry has an operation's name, its opcode, its request fields and its reply fields.
const OPERATIONS: &[(&str, i32, &[Input], &[Output])] = &[
    ("create", 1, &[Text, Text, Acl, Int], &[Data]),
    ("delete", 2, &[Text, Version], &[]),
    ("exists", 3, &[Text, Watch], &[Stat]),
    ("getData", 4, &[Text, Watch], &[Data, Stat]),
    ("setData", 5, &[Text, Text, Version], &[Stat]),
    ("getACL", 6, &[Text], &[Grants, Stat]),
    ("setACL", 7, &[Text, Acl, Version], &[Stat]),
    ("getChildren", 8, &[Text, Watch], &[Names]),
    ("sync", 9, &[Text], &[Data]),
    ("ping", 11, &[], &[]),
    ("getChildren2", 12, &[Text, Watch], &[Names, Stat]),
    ("check", 13, &[Text, Version], &[]),
    ("multi", 14, &[], &[Results]),
    ("create2", 15, &[Text, Text, Acl, Int], &[Data, Stat]),
    ("reconfig", 16, &[Text, Text, Text, Long], &[Data, Stat]),
    ("checkWatches", 17, &[Text, Int], &[]),
    ("removeWatches", 18, &[Text, Int], &[]),
    ("createContainer", 19, &[Text, Text, Acl, Int], &[Data, Stat]),
    ("createTTL", 21, &[Text, Text, Acl, Int, Long], &[Data, Stat]),
    ("multiRead", 22, &[], &[Results]),
    ("auth", 100, &[Int, Text, Text], &[]),
    ("setWatches", 101, &[Long, Paths, Paths, Paths], &[]),
    ("sasl", 102, &[Text], &[Data]),
    ("getEphemerals", 103, &[Text], &[Names]),
    ("getAllChildrenNumber", 104, &[Text], &[Number]),
    ("setWatches2", 105, &[Long, Paths, Paths, Paths, Paths, Paths], &[]),
    ("addWatch", 106, &[Text, Int], &[Number]),
    ("whoAmI", 107, &[], &[Users]),
    ("closeSession", -11, &[], &[]),
    ("error", -1, &[], &[Number]),
];

/// Prefixes `bytes` with their length. The wire format encodes packets, buffers and strings this way.
pub(super) fn framed(bytes: &[u8]) -> Result<Vec<u8>> {
    Ok([&i32::try_from(bytes.len())?.to_be_bytes(), bytes].concat())
}

/// Returns the opcode and the body of a request.
pub(super) fn encode(request: &str) -> Result<(i32, Vec<u8>)> {
    let (name, rest) = request.split_once(' ').unwrap_or((request, ""));
    let mut body = Vec::new();
    let Some((_, opcode, inputs, _)) = OPERATIONS.iter().find(|it| it.0 == name) else {
        return Ok((name.parse().with_context(|| format!("`{name}` is not an operation"))?, body));
    };
    if name.starts_with("multi") {
        for part in rest.split_terminator(" ; ") {
            let (opcode, fields) = encode(part)?;
            body.extend([&opcode.to_be_bytes()[..], &[0], &[0xff; 4], &fields].concat());
        }
        body.extend([&[0xff; 4][..], &[1], &[0xff; 4]].concat());
    }
    let mut words = rest.split_terminator(' ');
    for input in *inputs {
        body.extend(field(input, words.next().unwrap_or("-"))?);
    }
    Ok((*opcode, body))
}

fn field(input: &Input, word: &str) -> Result<Vec<u8>> {
    Ok(match (input, word) {
        (_, "null") | (Version, "-") => vec![0xff; 4],
        (Text | Int | Paths, "-") => vec![0; 4],
        (Long, "-") => vec![0; 8],
        (Acl, "-") => field(&Acl, "world:anyone:31")?,
        (Text, _) => framed(word.replace("\\0", "\0").replace("\\t", "\t").as_bytes())?,
        (Int | Version, _) => word.parse::<i32>()?.to_be_bytes().into(),
        (Long, _) => word.parse::<i64>()?.to_be_bytes().into(),
        (Watch, _) => vec![u8::from(word == "watch")],
        (Paths, _) => vector(word, |path| field(&Text, path))?,
        (Acl, _) => vector(word, |grant| {
            let (scheme, rest) = grant.split_once(':').context("the ACL has no scheme")?;
            let (id, permissions) = rest.rsplit_once(':').context("the ACL has no permissions")?;
            Ok([field(&Int, permissions)?, field(&Text, scheme)?, field(&Text, id)?].concat())
        })?,
    })
}

fn vector(word: &str, item: impl Fn(&str) -> Result<Vec<u8>>) -> Result<Vec<u8>> {
    let items: Vec<_> =
        word.split(',').filter(|it| !it.is_empty()).map(item).collect::<Result<_>>()?;
    Ok([i32::try_from(items.len())?.to_be_bytes().into(), items.concat()].concat())
}

/// The name of an error code.
pub(super) fn outcome(code: i32) -> String {
    let name = match code {
        0 => "Ok",
        -2 => "RuntimeInconsistency",
        -5 => "MarshallingError",
        -6 => "Unimplemented",
        -8 => "BadArguments",
        -101 => "NoNode",
        -102 => "NoAuth",
        -103 => "BadVersion",
        -108 => "NoChildrenForEphemerals",
        -110 => "NodeExists",
        -111 => "NotEmpty",
        -114 => "InvalidACL",
        -115 => "AuthFailed",
        -118 => "SessionMoved",
        -121 => "NoWatcher",
        -123 => "ReconfigDisabled",
        _ => return format!("error {code}"),
    };
    name.to_owned()
}

/// The unread part of a packet.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl Reader<'_> {
    pub(super) fn bytes<const N: usize>(&mut self) -> Result<[u8; N]> {
        Ok(self.0.split_off(..N).context("the packet ends early")?.try_into()?)
    }

    pub(super) fn int(&mut self) -> Result<i32> {
        self.bytes().map(i32::from_be_bytes)
    }

    pub(super) fn long(&mut self) -> Result<i64> {
        self.bytes().map(i64::from_be_bytes)
    }

    fn text(&mut self) -> Result<String> {
        let Ok(length) = usize::try_from(self.int()?) else { return Ok("null".to_owned()) };
        let bytes = self.0.split_off(..length).context("the packet ends inside a string")?;
        Ok(format!("'{}'", String::from_utf8_lossy(bytes)))
    }

    fn vector(&mut self, item: fn(&mut Self) -> Result<String>) -> Result<Vec<String>> {
        (0..u32::try_from(self.int()?)?).map(|_| item(self)).collect()
    }

    /// Reads the body of a watch event.
    pub(super) fn event(&mut self) -> Result<String> {
        let kinds = ["None", "Created", "Deleted", "DataChanged", "ChildrenChanged"];
        let kind = kinds.get(usize::try_from(self.int()?)?).context("unknown event type")?;
        let state = self.int()?;
        ensure!(state == 3, "an event has the state {state} instead of 3");
        Ok(format!("({kind} {})", self.text()?))
    }

    /// Decodes the body of a successful reply to text, with a space before each field.
    pub(super) fn reply(&mut self, opcode: i32) -> Result<String> {
        let outputs = OPERATIONS.iter().find(|it| it.1 == opcode).map_or(&[][..], |it| it.3);
        outputs.iter().map(|output| Ok(format!(" {}", self.field(output)?))).collect()
    }

    fn field(&mut self, output: &Output) -> Result<String> {
        let mut items = match output {
            Data => return self.text(),
            Number => return Ok(self.int()?.to_string()),
            Stat => self.stat()?,
            Results => self.results()?,
            Names => self.vector(Self::text)?,
            Users => self.vector(|it| Ok(format!("{}:{}", it.text()?, it.text()?)))?,
            Grants => {
                self.vector(|it| Ok(format!("{}:{}:{}", it.int()?, it.text()?, it.text()?)))?
            }
        };
        // The protocol does not specify the order of these items.
        if matches!(output, Names | Users) {
            items.sort();
        }
        Ok(format!("[{}]", items.join(", ")))
    }

    fn stat(&mut self) -> Result<Vec<String>> {
        let names = "czxid mzxid ctime mtime version cversion aversion ephemeralOwner dataLength numChildren pzxid";
        let fields = names.split(' ').enumerate().map(|(index, name)| {
            let value =
                if matches!(index, 0..=3 | 7 | 10) { self.long()? } else { self.int()?.into() };
            Ok(format!("{name}={value}"))
        });
        fields.collect()
    }

    fn results(&mut self) -> Result<Vec<String>> {
        let mut results = Vec::new();
        loop {
            let header @ (opcode, [done], code) = (self.int()?, self.bytes()?, self.int()?);
            if done != 0 {
                ensure!(header == (-1, [1], -1), "a multi ends with the header {header:?}");
                return Ok(results);
            }
            results.push(format!("{opcode} {}{}", outcome(code), self.reply(opcode)?));
        }
    }
}
