//! Reading frames of LZ4.
//!
//! The decoder of the library makes room for a whole block before it looks at one, up to 8 MiB for a few bytes. Here nothing
//! makes room for more than it can become. Checksums are left alone, as the batch has one of its own.
//!
//! Source: LZ4 Frame Format Description 1.6.

use std::io;

use lz4_flex::block::decompress_into_with_dict;

const MAGIC: &[u8] = &0x184d_2204_u32.to_le_bytes();

/// Bits of the first byte behind it.
const VERSION: u8 = 0b1100_0000;
const VERSION_1: u8 = 0b0100_0000;
const HAS_INDEPENDENT_BLOCKS: u8 = 1 << 5;
const HAS_BLOCK_CHECKSUMS: u8 = 1 << 4;
const HAS_CONTENT_SIZE: u8 = 1 << 3;
const HAS_DICTIONARY: u8 = 1;

/// Set in the length of a block that is not compressed.
const IS_STORED: u32 = 1 << 31;
/// How far a block may refer back to those before it.
const WINDOW_BYTES: usize = 64 * 1024;
/// A byte of a block stands for at most that many.
const RATIO_MAX: usize = 255;

/// Gives what is in a frame; `None` if that is more than `bytes_max`.
pub(super) fn read(data: &[u8], bytes_max: usize) -> io::Result<Option<Vec<u8>>> {
    let damaged = || io::Error::from(io::ErrorKind::InvalidData);
    let rest = data.strip_prefix(MAGIC).ok_or_else(damaged)?;
    let (&[flags, sizes], rest) = rest.split_first_chunk().ok_or_else(damaged)?;
    let has = |flag: u8| flags & flag != 0;
    if flags & VERSION != VERSION_1 || has(HAS_DICTIONARY) {
        return Err(damaged());
    }
    let block_bytes_max = match sizes >> 4 {
        size @ 4..=7 => 1 << (8 + 2 * size),
        _ => return Err(damaged()),
    };
    // A checksum of the head, behind the size of the content.
    let head = if has(HAS_CONTENT_SIZE) { 9 } else { 1 };
    let mut rest = rest.get(head..).ok_or_else(damaged)?;
    let mut content = Vec::new();
    loop {
        let (length, blocks) = rest.split_first_chunk().ok_or_else(damaged)?;
        let length = u32::from_le_bytes(*length);
        if length == 0 {
            return Ok(Some(content));
        }
        let bytes = usize::try_from(length & !IS_STORED).map_err(io::Error::other)?;
        let (block, blocks) = blocks.split_at_checked(bytes).ok_or_else(damaged)?;
        let begin = content.len();
        if length & IS_STORED != 0 {
            content.extend_from_slice(block);
        } else {
            let most = block.len().saturating_mul(RATIO_MAX).min(block_bytes_max);
            content.resize(begin + most, 0);
            let (before, room) = content.split_at_mut(begin);
            let window: &[u8] = match has(HAS_INDEPENDENT_BLOCKS) {
                true => &[],
                false => &before[begin.saturating_sub(WINDOW_BYTES)..],
            };
            let written = decompress_into_with_dict(block, room, window);
            content.truncate(begin + written.map_err(io::Error::other)?);
        }
        if content.len() > bytes_max {
            return Ok(None);
        }
        let checksum = if has(HAS_BLOCK_CHECKSUMS) { 4 } else { 0 };
        rest = blocks.get(checksum..).ok_or_else(damaged)?;
    }
}
