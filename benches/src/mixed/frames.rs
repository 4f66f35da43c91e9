//! Kafka's frames on a blocking connection.

use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

use bytes::Bytes;
use tidegate_kafka_codec::Frame;

/// Returns the next frame without its length prefix.
pub(super) fn read(stream: &mut TcpStream) -> anyhow::Result<Bytes> {
    let mut length = [0; 4];
    stream.read_exact(&mut length)?;
    let mut content = Vec::new();
    stream
        .take(u32::from_be_bytes(length).into())
        .read_to_end(&mut content)?;
    Ok(content.into())
}

/// Sends a frame and its length prefix in one write.
pub(super) fn write(stream: &mut TcpStream, frame: &Frame) -> anyhow::Result<()> {
    let content = frame.content();
    let length = u32::try_from(content.len())?.to_be_bytes();
    Ok(stream.write_all(&[&length[..], &content].concat())?)
}
