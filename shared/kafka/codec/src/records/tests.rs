//! Round trips of batches against another implementation.

use bytes::{Bytes, BytesMut};
use kafka_protocol::indexmap::IndexMap;
use kafka_protocol::records as oracle;
use proptest::prelude::*;

use super::*;
use crate::Text;

const BYTES_MAX: usize = 1 << 20;

const COMPRESSIONS: [(Compression, oracle::Compression); 5] = [
    (Compression::None, oracle::Compression::None),
    (Compression::Gzip, oracle::Compression::Gzip),
    (Compression::Snappy, oracle::Compression::Snappy),
    (Compression::Lz4, oracle::Compression::Lz4),
    (Compression::Zstd, oracle::Compression::Zstd),
];

/// A record of an idempotent producer in a transaction, at an offset.
fn record(offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) -> oracle::Record {
    let headers = [("trace".to_owned(), Some(Bytes::from_static(b"\0\xff")))];
    let headers = headers.map(|(name, value)| (Text::from_string(name), value));
    oracle::Record {
        transactional: true,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: 7,
        producer_id: 4711,
        producer_epoch: 3,
        timestamp_type: oracle::TimestampType::Creation,
        offset,
        sequence: i32::try_from(offset).unwrap(),
        timestamp: 1_700_000_000_000 + offset,
        key: key.map(Bytes::copy_from_slice),
        value: value.map(Bytes::copy_from_slice),
        headers: IndexMap::from(headers),
    }
}

fn encoded(records: &[oracle::Record], compression: oracle::Compression) -> Bytes {
    let mut bytes = BytesMut::new();
    let options = oracle::RecordEncodeOptions {
        version: 2,
        compression,
    };
    oracle::RecordBatchEncoder::encode(&mut bytes, records, &options).unwrap();
    bytes.freeze()
}

fn decoded(mut bytes: Bytes) -> Vec<oracle::Record> {
    oracle::RecordBatchDecoder::decode(&mut bytes)
        .unwrap()
        .records
}

fn only_batch(bytes: &Bytes) -> Batch {
    match chunks(bytes).collect::<Vec<_>>().as_slice() {
        [Ok(Chunk::Batch(batch))] => batch.clone(),
        other => panic!("not one batch: {other:?}"),
    }
}

fn read(batch: &Batch) -> Result<Vec<Record>, RecordError> {
    let mut records = batch.records(BYTES_MAX)?;
    let (mut all, mut record) = (Vec::new(), Record::default());
    while records.read(&mut record)? {
        all.push(record.clone());
    }
    Ok(all)
}

/// Rewrites a batch, keeping the records for which `change` returns true.
fn rewritten(batch: &Batch, mut change: impl FnMut(&mut Record) -> bool) -> Bytes {
    let mut records = batch.records(BYTES_MAX).unwrap();
    let mut out = b"an earlier batch".to_vec();
    let mut rewriter = BatchRewriter::new(&mut out, BYTES_MAX);
    let mut record = Record::default();
    while records.read(&mut record).unwrap() {
        let before = record.clone();
        let is_kept = change(&mut record);
        if is_kept && record == before {
            rewriter.keep(&records);
        } else if is_kept {
            rewriter.replace(&records, &record).unwrap();
        } else {
            rewriter.remove(&records);
        }
    }
    match rewriter.finish(batch).unwrap() {
        Some(size) => Bytes::from(out.split_off(out.len() - size)),
        None => batch.bytes().clone(),
    }
}

fn records() -> impl Strategy<Value = Vec<oracle::Record>> {
    let bytes = || prop::option::of(prop::collection::vec(any::<u8>(), 0..200));
    let contents = prop::collection::vec((bytes(), bytes()), 1..20);
    (contents, 0..1_000_000_i64).prop_map(|(contents, first)| {
        let contents = (first..).zip(contents);
        let records =
            contents.map(|(offset, (key, value))| record(offset, key.as_deref(), value.as_deref()));
        records.collect()
    })
}

proptest! {
    #[test]
    fn batches_of_another_implementation_are_read(records in records(), codec in 0..COMPRESSIONS.len()) {
        let (compression, theirs) = COMPRESSIONS[codec];
        let batch = only_batch(&encoded(&records, theirs));
        prop_assert_eq!(batch.compression(), Ok(compression));
        prop_assert!(batch.is_transactional() && batch.is_idempotent() && !batch.is_control());
        let found = read(&batch).unwrap();
        prop_assert_eq!(found.len(), records.len());
        for (found, record) in found.iter().zip(&records) {
            prop_assert_eq!(batch.offset(found), record.offset);
            prop_assert_eq!(batch.timestamp_ms(found), record.timestamp);
            prop_assert_eq!((&found.key, &found.value), (&record.key, &record.value));
            prop_assert_eq!(found.headers.len(), record.headers.len());
        }
    }

    #[test]
    fn what_is_left_of_a_batch_keeps_its_place(
        records in records(),
        kept in prop::collection::vec(any::<bool>(), 20),
        codec in 0..COMPRESSIONS.len(),
    ) {
        let batch = only_batch(&encoded(&records, COMPRESSIONS[codec].1));
        let mut choice = kept.iter();
        let bytes = rewritten(&batch, |_| *choice.next().unwrap());
        let expected = records.iter().zip(&kept).filter(|(_, kept)| **kept);
        let expected: Vec<_> = expected.map(|(record, _)| record.clone()).collect();
        let after = only_batch(&bytes);
        prop_assert_eq!(usize::try_from(after.count()).unwrap(), expected.len());
        // Offsets, times and the producer: all before the count but length, checksum and compression.
        let kept_bytes = |batch: &Batch| (batch.bytes().slice(..8), batch.bytes().slice(23..57));
        prop_assert_eq!(kept_bytes(&after), kept_bytes(&batch));
        if expected.is_empty() {
            prop_assert_eq!(read(&after), Ok(Vec::new()));
        } else {
            prop_assert_eq!(decoded(bytes), expected);
        }
    }

    #[test]
    fn records_can_be_changed(records in records(), codec in 0..COMPRESSIONS.len(), value: Option<Vec<u8>>) {
        let batch = only_batch(&encoded(&records, COMPRESSIONS[codec].1));
        let value = value.map(Bytes::from);
        let bytes = rewritten(&batch, |record| {
            record.key = None;
            record.value = value.clone();
            record.headers.push(Header { name: Bytes::from_static(b"by"), value: None });
            true
        });
        let expected = records.into_iter().map(|mut record| {
            record.key = None;
            record.value = value.clone();
            record.headers.insert(Text::from_static_str("by"), None);
            record
        });
        prop_assert_eq!(decoded(bytes), expected.collect::<Vec<_>>());
    }

    #[test]
    fn no_bytes_break_anything(mut bytes: Vec<u8>, magic in 0_u8..4, length in -1_i32..200) {
        if let Some(place) = bytes.get_mut(8..12) {
            place.copy_from_slice(&length.to_be_bytes());
        }
        if let Some(place) = bytes.get_mut(16) {
            *place = magic;
        }
        if bytes.len() > 61 {
            let checksum = crc32c::crc32c(&bytes[21..]).to_be_bytes();
            bytes[17..21].copy_from_slice(&checksum);
        }
        for chunk in chunks(&bytes.into()).flatten() {
            if let Chunk::Batch(batch) = chunk {
                let _ = read(&batch);
            }
        }
    }

    /// The checksum detects corruption; corruption with a valid checksum does not panic.
    #[test]
    fn damaged_records_are_found(records in records(), codec in 0..COMPRESSIONS.len(), at: prop::sample::Index, bit in 0..8_u32) {
        let mut bytes = encoded(&records, COMPRESSIONS[codec].1).to_vec();
        let at = 21 + at.index(bytes.len() - 21);
        bytes[at] ^= 1_u8 << bit;
        let damaged = only_batch(&bytes.clone().into());
        prop_assert_eq!(read(&damaged), Err(RecordError::Checksum));
        let checksum = crc32c::crc32c(&bytes[21..]).to_be_bytes();
        bytes[17..21].copy_from_slice(&checksum);
        let _ = read(&only_batch(&bytes.into()));
    }
}

#[test]
fn partitions_may_have_several_batches_old_ones_and_a_part_of_one() {
    let batch = encoded(&[record(0, None, Some(b"a"))], oracle::Compression::None);
    let old = [&[0; 8][..], &14_i32.to_be_bytes(), &[0; 4], &[1], &[0; 9]].concat();
    let rest = batch.slice(..40);
    let all = [&batch[..], &old, &batch, &rest].concat().into();
    let found: Vec<Chunk> = chunks(&all).map(Result::unwrap).collect();
    let whole = Chunk::Batch(only_batch(&batch));
    let expected = [
        whole.clone(),
        Chunk::Legacy(old.into()),
        whole,
        Chunk::Partial(rest),
    ];
    assert_eq!(found, expected);
    assert_eq!(chunks(&Bytes::new()).count(), 0);
}

#[test]
fn rejects_decompression_bomb() {
    let value = vec![0; 1000 * 1000];
    for (compression, theirs) in COMPRESSIONS {
        let bytes = encoded(&[record(0, None, Some(&value))], theirs);
        let records = only_batch(&bytes).records(value.len());
        assert_eq!(
            records.unwrap_err(),
            RecordError::TooLarge(value.len()),
            "{compression}"
        );
        assert!(
            only_batch(&bytes).records(value.len() + 100).is_ok(),
            "{compression}"
        );
    }
}

/// Copies a batch with other content and the given compression ID.
fn filled(batch: &Batch, compression: u8, content: &[u8]) -> Batch {
    let mut bytes = [&batch.bytes()[..61], content].concat();
    let length = i32::try_from(bytes.len() - 12).unwrap();
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    bytes[22] |= compression;
    let checksum = crc32c::crc32c(&bytes[21..]).to_be_bytes();
    bytes[17..21].copy_from_slice(&checksum);
    only_batch(&bytes.into())
}

#[test]
fn rejects_too_many_headers() {
    let one = only_batch(&encoded(
        &[record(0, None, None)],
        oracle::Compression::None,
    ));
    let record = |headers: usize| Record {
        headers: vec![Header::default(); headers],
        ..Record::default()
    };
    for (headers, expected) in [
        (10_000, Ok(vec![record(10_000)])),
        (10_001, Err(RecordError::TooManyHeaders(10_000))),
    ] {
        let mut content = Vec::new();
        record(headers).write(&mut content);
        assert_eq!(read(&filled(&one, 0, &content)), expected, "{headers}");
    }
}

#[test]
fn a_block_cannot_claim_more_than_fits_into_it() {
    let one = only_batch(&encoded(
        &[record(0, None, None)],
        oracle::Compression::None,
    ));
    // Snappy data that begins with a length of 1,000,000 bytes.
    let batch = filled(&one, 2, &[0xc0, 0x84, 0x3d, 0]);
    let damaged = RecordError::Corrupt(Compression::Snappy);
    assert_eq!(batch.records(BYTES_MAX).unwrap_err(), damaged);
}

#[test]
fn long_data_of_other_lz4_libraries_is_read() {
    // Linked blocks, which C libraries produce by default.
    let value: Vec<u8> = (0..200_000_u32)
        .flat_map(|n| (n / 7).to_le_bytes())
        .collect();
    let record = record(0, None, Some(&value));
    let found = read(&only_batch(&encoded(&[record], oracle::Compression::Lz4))).unwrap();
    assert_eq!(found[0].value.as_deref(), Some(&*value));
}

#[test]
fn rewritten_batch_size_is_limited() {
    let one = only_batch(&encoded(
        &[record(0, None, None)],
        oracle::Compression::None,
    ));
    let mut records = one.records(BYTES_MAX).unwrap();
    let mut record = Record::default();
    records.read(&mut record).unwrap();
    record.value = Some(vec![0; 1000].into());
    let mut out = vec![0; 1000];
    let mut rewriter = BatchRewriter::new(&mut out, 2100);
    let added = [(); 3].map(|()| rewriter.replace(&records, &record));
    assert_eq!(added, [Ok(()), Ok(()), Err(RecordError::TooLarge(2100))]);
}

#[test]
fn a_batch_of_mostly_ciphertext_is_not_compressed() {
    let input = [record(0, None, Some(&[7; 1000]))];
    let batch = only_batch(&encoded(&input, oracle::Compression::Gzip));
    for (bytes, expected) in [(500, Compression::Gzip), (1000, Compression::None)] {
        let (mut records, mut record) = (batch.records(BYTES_MAX).unwrap(), Record::default());
        records.read(&mut record).unwrap();
        let mut output = Vec::new();
        let mut rewriter = BatchRewriter::new(&mut output, BYTES_MAX);
        rewriter.replace(&records, &record).unwrap();
        rewriter.count_incompressible(bytes);
        rewriter.finish(&batch).unwrap();
        let output = Bytes::from(output);
        assert_eq!(only_batch(&output).compression(), Ok(expected));
        assert_eq!(decoded(output), input);
    }
}

#[test]
fn snappy_data_may_be_one_block() {
    let record = record(0, None, Some(b"what librdkafka sends"));
    let plain = only_batch(&encoded(
        std::slice::from_ref(&record),
        oracle::Compression::None,
    ));
    let block = snap::raw::Encoder::new()
        .compress_vec(&plain.bytes()[61..])
        .unwrap();
    let batch = filled(&plain, 2, &block);
    assert_eq!(read(&batch), read(&plain));
    let changed = rewritten(&batch, |record| {
        record.value = None;
        true
    });
    let expected = oracle::Record {
        value: None,
        ..record
    };
    assert_eq!(decoded(changed), [expected]);
}
