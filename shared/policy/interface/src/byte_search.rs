//! Searches short texts, such as names and IDs, for a class of bytes.

/// Whether any byte matches. If `is_match` has no branches, the compiler checks many bytes at once.
#[inline]
pub fn any_byte(bytes: &[u8], is_match: impl Fn(u8) -> bool + Copy) -> bool {
    any_in_blocks::<16>(bytes, is_match)
        .or_else(|| any_in_blocks::<8>(bytes, is_match))
        .unwrap_or_else(|| bytes.iter().copied().any(is_match))
}

/// Returns `None` for less than one block. The last block overlaps the others, so no single bytes remain.
#[inline]
fn any_in_blocks<const SIZE: usize>(bytes: &[u8], is_match: impl Fn(u8) -> bool) -> Option<bool> {
    let has_match = |block: &[u8; SIZE]| {
        block
            .iter()
            .fold(false, |found, byte| found | is_match(*byte))
    };
    Some(has_match(bytes.last_chunk()?) || bytes.as_chunks().0.iter().any(has_match))
}

#[cfg(test)]
mod tests {
    use super::any_byte;

    #[test]
    fn a_byte_is_found_at_every_position() {
        for length in 0..50 {
            let bytes: Vec<u8> = (0..length).collect();
            for wanted in 0..=length {
                assert_eq!(any_byte(&bytes, |byte| byte == wanted), wanted < length);
            }
        }
    }
}
