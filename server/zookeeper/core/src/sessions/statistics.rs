//! The counters that the four-letter words report.

/// Counters of one connection, or of the whole server.
#[derive(Debug, Default)]
pub(super) struct Statistics {
    pub(super) received: u64,
    pub(super) sent: u64,
    /// Request latency in microseconds.
    pub(super) latency: Series,
    pub(super) reply_bytes: Series,
    pub(super) proposal_bytes: Series,
}

/// A summary of measured values.
#[derive(Debug, Default)]
pub(super) struct Series {
    count: u64,
    sum: u64,
    last: u64,
    min: u64,
    max: u64,
}

impl Series {
    pub(super) fn record(&mut self, value: u64) {
        let min = if self.count == 0 { value } else { self.min.min(value) };
        *self = Self {
            count: self.count + 1,
            sum: self.sum.saturating_add(value),
            last: value,
            min,
            max: self.max.max(value),
        };
    }

    /// The last, smallest and largest values. All are -1 until a value has been recorded.
    pub(super) fn sizes(&self) -> [i64; 3] {
        [self.last, self.min, self.max]
            .map(|value| if self.count == 0 { -1 } else { value.cast_signed() })
    }

    /// The last, smallest and largest latency in milliseconds.
    pub(super) fn millis(&self) -> [u64; 3] {
        [self.last, self.min, self.max].map(|micros| micros / 1_000)
    }

    pub(super) fn mean_millis(&self) -> f64 {
        self.sum as f64 / self.count.max(1) as f64 / 1_000.0
    }
}
