//! The long forms of `devices` and `gpus`, and the limits of `blkio_config` for single devices.

use crate::Result;
use crate::node::Node;
use crate::service::Reader;

/// Each list with its option, and the key of an item's amount.
const RATES: [(&str, &str, &str); 5] = [
    ("blkio_config.weight_device", "blkio-weight-device", "weight"),
    ("blkio_config.device_read_bps", "device-read-bps", "rate"),
    ("blkio_config.device_read_iops", "device-read-iops", "rate"),
    ("blkio_config.device_write_bps", "device-write-bps", "rate"),
    ("blkio_config.device_write_iops", "device-write-iops", "rate"),
];

impl Reader<'_, '_> {
    pub(super) fn device_rates(&mut self) -> Result<()> {
        let node = self.node;
        for (key, option, amount) in RATES {
            for item in node.list(key)? {
                let both = item.read("path", Node::text)?.zip(item.read(amount, Node::text)?);
                let (path, amount) =
                    both.ok_or_else(|| item.expected("{path: /dev/sda, rate: 12mb}"))?;
                self.parameter(option, format!("{path}:{amount}"));
            }
        }
        Ok(())
    }
}

/// An item of the list `key`, as `docker run` takes it.
pub(super) fn short_form(key: &str, item: &Node) -> Result<String> {
    let text = |key| item.read(key, Node::text);
    match key {
        "devices" if item.is_map() => {
            let source = text("source")?.ok_or_else(|| item.expected("source: /dev/ttyUSB0"))?;
            let (target, permissions) = (text("target")?, text("permissions")?);
            Ok(format!("{source}:{}:{}", target.unwrap_or(source), permissions.unwrap_or("rwm")))
        }
        "gpus" if item.is_map() => {
            let mut fields = vec![match item.read("device_ids", Node::words)? {
                Some(ids) => format!("\"device={}\"", ids.join(",")),
                None => format!("count={}", text("count")?.unwrap_or("all")),
            }];
            fields.extend(text("driver")?.map(|it| format!("driver={it}")));
            let capabilities = item.read("capabilities", Node::words)?;
            fields.extend(capabilities.map(|it| format!("\"capabilities={}\"", it.join(","))));
            Ok(fields.join(","))
        }
        _ => item.text().map(str::to_owned),
    }
}
