//! A stub that replaces the crate `base2histogram`, in order to compile out openraft's histograms.
//!
//! Openraft always records histograms, although they can be read only with its `runtime-stats` feature, which Ekiden
//! does not use. The real `base2histogram` builds 26 MiB of lookup tables for them, which is almost half of an idle
//! master's memory. Remove this patch once `base2histogram` builds the tables on demand, or once openraft makes the
//! dependency optional.
//!
//! The feature `runtime-stats` does not compile against this crate, so nobody gets empty statistics by accident.

use std::fmt;
use std::marker::PhantomData;

/// A histogram that discards its values.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl<T> Histogram<T> {
    pub fn new() -> Self {
        Self(PhantomData)
    }

    pub fn record(&mut self, _value: u64) {}

    pub fn record_n(&mut self, _value: u64, _count: u64) {}

    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats::default()
    }
}

/// Exists only so that unused code in openraft compiles.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct PercentileStats {
    pub samples: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not recorded")
    }
}

/// Exists only so that unused code in openraft compiles.
#[derive(Debug, Default)]
pub struct AsciiChart;

impl AsciiChart {
    pub fn new() -> Self {
        Self
    }

    pub fn add(self, _name: &str, _histogram: Histogram) -> Self {
        self
    }
}
