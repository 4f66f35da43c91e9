//! Raw HTTP/2 client that can send frames that no library would (RFC 9113, 7541).

use std::{
    io::{ErrorKind, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
};

use crate::client::connect;

pub const DATA: u8 = 0x0;
pub const HEADERS: u8 = 0x1;
pub const RST_STREAM: u8 = 0x3;
pub const SETTINGS: u8 = 0x4;
pub const PUSH_PROMISE: u8 = 0x5;
pub const PING: u8 = 0x6;
pub const GOAWAY: u8 = 0x7;
pub const WINDOW_UPDATE: u8 = 0x8;
pub const CONTINUATION: u8 = 0x9;

/// Of `SETTINGS` and `PING`.
pub const ACK: u8 = 0x1;
pub const END_STREAM: u8 = 0x1;
pub const END_HEADERS: u8 = 0x4;

pub const PROTOCOL_ERROR: u32 = 0x1;
pub const FLOW_CONTROL_ERROR: u32 = 0x3;
pub const STREAM_CLOSED: u32 = 0x5;
pub const FRAME_SIZE_ERROR: u32 = 0x6;
pub const CANCEL: u32 = 0x8;
pub const COMPRESSION_ERROR: u32 = 0x9;
pub const ENHANCE_YOUR_CALM: u32 = 0xb;

#[derive(Debug)]
pub struct Frame {
    pub kind: u8,
    pub flags: u8,
    pub stream: u32,
    pub payload: Vec<u8>,
}

impl Frame {
    /// The code of a reset or of the end of a connection.
    fn code(&self) -> u32 {
        let at = if self.kind == GOAWAY { 4 } else { 0 };
        u32::from_be_bytes(self.payload[at..at + 4].try_into().unwrap())
    }
}

/// How a stream went.
#[derive(Debug, PartialEq, Eq, Clone, Copy)]
pub enum Outcome {
    Status(u16),
    Reset(u32),
    GoneAway(u32),
    /// The connection closed without GOAWAY.
    Closed,
}

pub struct Frames(pub TcpStream);

impl Frames {
    /// Sends the preface with `settings`.
    pub fn connect(edge: SocketAddr, settings: &[(u16, u32)]) -> Self {
        let mut frames = Self(connect(edge));
        frames
            .0
            .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            .unwrap();
        let mut payload = Vec::new();
        for (name, value) in settings {
            payload.extend(name.to_be_bytes());
            payload.extend(value.to_be_bytes());
        }
        frames.send(SETTINGS, 0, 0, &payload);
        frames
    }

    /// Sends a frame; a server may have closed already.
    pub fn send(&mut self, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
        self.send_together(&[(kind, flags, stream, payload)]);
    }

    /// Sends frames that the server reads at once.
    pub fn send_together(&mut self, frames: &[(u8, u8, u32, &[u8])]) {
        let mut bytes = Vec::new();
        for (kind, flags, stream, payload) in frames {
            let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
            bytes.extend([length[1], length[2], length[3], *kind, *flags]);
            bytes.extend(stream.to_be_bytes());
            bytes.extend(*payload);
        }
        let _ = self.0.write_all(&bytes);
    }

    /// The next frame; `None` at the end of the connection.
    pub fn receive(&mut self) -> Option<Frame> {
        let mut head = [0; 9];
        self.read(&mut head)?;
        let length = u32::from_be_bytes([0, head[0], head[1], head[2]]);
        let mut payload = vec![0; usize::try_from(length).unwrap()];
        self.read(&mut payload)?;
        let stream = u32::from_be_bytes(head[5..9].try_into().unwrap());
        Some(Frame {
            kind: head[3],
            flags: head[4],
            stream,
            payload,
        })
    }

    fn read(&mut self, bytes: &mut [u8]) -> Option<()> {
        match self.0.read_exact(bytes) {
            Ok(()) => Some(()),
            Err(error) if error.kind() == ErrorKind::WouldBlock => panic!("the server hangs"),
            Err(_) => None,
        }
    }

    /// Waits for the response to `stream`, or for the connection to close.
    pub fn outcome(&mut self, stream: u32) -> Outcome {
        while let Some(frame) = self.receive() {
            match frame.kind {
                HEADERS if frame.stream == stream => {
                    return Outcome::Status(status(&frame.payload));
                }
                RST_STREAM if frame.stream == stream => return Outcome::Reset(frame.code()),
                GOAWAY if frame.code() != 0 => return Outcome::GoneAway(frame.code()),
                _ => {}
            }
        }
        Outcome::Closed
    }
}

/// A field block without compression.
pub fn block(fields: &[(&str, &str)]) -> Vec<u8> {
    let mut block = Vec::new();
    for (name, value) in fields {
        block.push(0);
        for text in [name, value] {
            // One byte of length is enough here (RFC 7541 §5.1).
            assert!(text.len() < 127);
            block.push(u8::try_from(text.len()).unwrap());
            block.extend(text.as_bytes());
        }
    }
    block
}

/// The status of the first response of a connection, which is the first field of its block.
pub fn status(block: &[u8]) -> u16 {
    const INDEXED: [u16; 7] = [200, 204, 206, 304, 400, 404, 500];
    match block {
        [index @ 0x88..=0x8e, ..] => INDEXED[usize::from(index - 0x88)],
        // A literal for the name of entry 8, in digits or in their Huffman codes (RFC 7541 §5.2, appendix B).
        [0x08 | 0x18 | 0x48, 3, digits @ ..] => {
            let text = std::str::from_utf8(&digits[..3]);
            text.unwrap().parse().unwrap()
        }
        [0x08 | 0x18 | 0x48, length, codes @ ..] => {
            let codes = &codes[..usize::from(length & 0x7f)];
            let bits = codes
                .iter()
                .fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
            let mut left = codes.len() * 8;
            let mut take = |count: usize| {
                left -= count;
                u16::try_from(bits >> left & ((1 << count) - 1)).unwrap()
            };
            (0..3).fold(0, |status, _| {
                // Five bits for 0 to 2, six for the others.
                let code = take(5);
                let digit = if code < 3 {
                    code
                } else {
                    (code << 1 | take(1)) - 0x19 + 3
                };
                status * 10 + digit
            })
        }
        _ => panic!("no status in {block:?}"),
    }
}
