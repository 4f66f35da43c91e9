//! Finds the close frame in the bytes that a WebSocket server sends (RFC 6455 §5.2). It reads only the heads of frames.

/// The first byte of a close frame.
const CLOSE: u8 = 0x88;
/// Stands for a close frame without a code.
const NO_CODE: u16 = 1005;

#[derive(Debug, Default)]
pub(super) struct CloseFrameScanner {
    head: [u8; 10],
    head_len: usize,
    /// The rest of the current frame's payload.
    remaining: u64,
    /// The code of the close frame, once that has passed.
    pub(super) code: Option<u16>,
}

impl CloseFrameScanner {
    pub(super) fn scan(&mut self, mut bytes: &[u8]) {
        while self.code.is_none() {
            let skipped = bytes
                .len()
                .min(usize::try_from(self.remaining).unwrap_or(usize::MAX));
            self.remaining -= skipped as u64;
            let [next, rest @ ..] = &bytes[skipped..] else {
                return;
            };
            (self.head[self.head_len], bytes) = (*next, rest);
            self.head_len += 1;
            let length = match self.head[..self.head_len] {
                // A server masks no frame, so after one the stream cannot be followed.
                [CLOSE, 0] | [_, 128..=255] => return self.code = Some(NO_CODE),
                [CLOSE, _, high, low] => return self.code = Some(u16::from_be_bytes([high, low])),
                [CLOSE, ..] => continue,
                [_, length @ 0..=125] => length.into(),
                [_, 126, high, low] => u16::from_be_bytes([high, low]).into(),
                [_, 127, a, b, c, d, e, f, g, h] => u64::from_be_bytes([a, b, c, d, e, f, g, h]),
                _ => continue,
            };
            (self.head_len, self.remaining) = (0, length);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_code_however_the_bytes_are_split() {
        let frames = [
            &[0x81, 2, CLOSE, 0][..],
            &[0x89, 0],
            &[0x82, 126, 1, 0],
            &[CLOSE; 256],
            &[0x82, 127, 0, 0, 0, 0, 0, 1, 0, 0],
            &vec![CLOSE; 65_536],
        ]
        .concat();
        for size in [1, 3, 100_000] {
            let mut scanner = CloseFrameScanner::default();
            frames.chunks(size).for_each(|chunk| scanner.scan(chunk));
            assert_eq!(scanner.code, None);
            [CLOSE, 4, 0x03, 0xf3, b'n', b'o']
                .chunks(size)
                .for_each(|chunk| scanner.scan(chunk));
            assert_eq!(scanner.code, Some(1011));
        }
    }
}
