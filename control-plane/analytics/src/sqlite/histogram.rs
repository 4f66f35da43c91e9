//! Histograms as blobs: for each bin in use, its number and its count as Protocol Buffers varints.

use prost::encoding::{decode_varint, encode_varint};
use rusqlite::{Connection, functions::FunctionFlags};
use tidegate_proto::analytics::v1::Measures;
use tidegate_wire::analytics::measures;

pub(super) fn encode(measures: &Measures) -> Vec<u8> {
    let mut blob = Vec::with_capacity(measures.latency_bins.len() * 4);
    for (bin, count) in measures::bins(measures) {
        encode_varint(bin.into(), &mut blob);
        encode_varint(count, &mut blob);
    }
    blob
}

/// Adds the bins of a blob to `total`.
pub(super) fn add(total: &mut Measures, mut blob: &[u8]) {
    let mut next = 0;
    while !blob.is_empty()
        && let (Ok(bin), Ok(count)) = (decode_varint(&mut blob), decode_varint(&mut blob))
    {
        let bin = u32::try_from(bin).unwrap_or(u32::MAX);
        // Both lists ascend, so a scan from the last match is faster than a search for each bin.
        let rest = total.latency_bins.iter().skip(next);
        next += rest.take_while(|known| **known < bin).count();
        match total.latency_bin_counts.get_mut(next) {
            Some(sum) if total.latency_bins.get(next) == Some(&bin) => {
                *sum = sum.saturating_add(count);
            }
            _ => measures::add_to_bin(total, bin, count),
        }
    }
}

/// Defines the SQL function `add_histograms(a, b)`.
pub(super) fn register(connection: &Connection) -> rusqlite::Result<()> {
    let flags = FunctionFlags::SQLITE_DETERMINISTIC;
    connection.create_scalar_function("add_histograms", 2, flags, |call| {
        let mut total = Measures::default();
        for argument in 0..2 {
            add(
                &mut total,
                call.get_raw(argument).as_blob().unwrap_or_default(),
            );
        }
        Ok(encode(&total))
    })
}
