//! Content codings (RFC 9110 §8.4): bodies that steps read are decoded for them.

use std::io::{self, Read};

use bytes::Bytes;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use http::{HeaderName, header::CONTENT_ENCODING};
use tidegate_policy::Headers;

/// The codings that are understood, for `Accept-Encoding`.
pub(crate) const CODINGS: &str = "gzip, deflate, br, zstd";

/// How many times longer than its coded form a body may become. Text seldom shrinks to a thirtieth; what shrinks to
/// less than this was made to fill memory.
const RATIO_MAX: u64 = 100;

/// Bodies up to this many bytes are decoded whatever they are made of: they hold the worker for a few milliseconds.
const BYTES_FREE: u64 = 1024 * 1024;

/// Largest window of a Zstandard frame, as a power of two: 8 MiB, what every decoder must support (RFC 8878 §3.1.1.1.2).
const ZSTD_WINDOW_LOG_MAX: u32 = 23;

/// Bytes the Brotli decoder reads at a time.
const BUFFER_BYTES: usize = 4096;

/// Why a body stays coded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CodingError {
    /// The sender used a coding that this edge does not have, or several.
    #[error("the content coding {0:?} is not known")]
    Unknown(String),
    /// The body is not what its coding says.
    #[error("the body does not fit its content coding")]
    Malformed(#[source] io::Error),
    /// The body is longer than it may be once it is decoded.
    #[error("the decoded body is larger than {bytes_max} bytes")]
    TooLarge {
        /// The limit that was passed.
        bytes_max: u64,
    },
}

/// Decodes a body of at most `bytes_max` bytes; `None` if it is not coded.
pub(crate) fn decode(
    headers: &Headers,
    coded: &Bytes,
    bytes_max: u64,
) -> Result<Option<Bytes>, CodingError> {
    let Some(coding) = coding(headers) else {
        return Ok(None);
    };
    if coded.is_empty() {
        return Ok(None);
    }
    let reader: &[u8] = coded;
    let mut reader: Box<dyn Read + '_> = match coding.as_str() {
        "gzip" | "x-gzip" => Box::new(MultiGzDecoder::new(reader)),
        // The name stands for the zlib format; some senders leave its frame out.
        "deflate" if is_zlib(reader) => Box::new(ZlibDecoder::new(reader)),
        "deflate" => Box::new(DeflateDecoder::new(reader)),
        "br" => Box::new(brotli_decompressor::Decompressor::new(reader, BUFFER_BYTES)),
        "zstd" => {
            let mut decoder =
                zstd::stream::read::Decoder::with_buffer(reader).map_err(CodingError::Malformed)?;
            decoder
                .window_log_max(ZSTD_WINDOW_LOG_MAX)
                .map_err(CodingError::Malformed)?;
            Box::new(decoder)
        }
        _ => return Err(CodingError::Unknown(coding)),
    };
    let length = coded.len() as u64;
    let bytes_max = bytes_max.min(length.saturating_mul(RATIO_MAX).max(BYTES_FREE));
    let mut decoded = Vec::new();
    let read = reader
        .by_ref()
        .take(bytes_max + 1)
        .read_to_end(&mut decoded);
    if read.map_err(CodingError::Malformed)? as u64 > bytes_max {
        return Err(CodingError::TooLarge { bytes_max });
    }
    Ok(Some(decoded.into()))
}

/// Whether the body has a content coding.
pub(crate) fn is_coded(headers: &Headers) -> bool {
    coding(headers).is_some()
}

/// What was done to the body, in lower case; `None` if nothing was.
fn coding(headers: &Headers) -> Option<String> {
    const NAME: &HeaderName = &CONTENT_ENCODING;
    headers.find(NAME)?;
    let values = headers.get_all(NAME).iter();
    let values = values.map(|value| String::from_utf8_lossy(value.as_bytes()).to_ascii_lowercase());
    let listed = values.collect::<Vec<_>>().join(",");
    let codings = listed.split(',').map(str::trim);
    let codings: Vec<&str> = codings
        .filter(|coding| !matches!(*coding, "" | "identity"))
        .collect();
    (!codings.is_empty()).then(|| codings.join(", "))
}

/// Whether a body begins like one in the zlib format (RFC 1950 §2.2).
fn is_zlib(coded: &[u8]) -> bool {
    match coded {
        [method, flags, ..] => {
            method & 0x0f == 8 && (u16::from(*method) << 8 | u16::from(*flags)) % 31 == 0
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::{
        Compression,
        write::{DeflateEncoder, GzEncoder, ZlibEncoder},
    };
    use http::{HeaderMap, HeaderValue};

    use super::*;

    const TEXT: &[u8] = br#"{"name": "Ada", "name2": "Ada"}"#;
    const LIMIT: u64 = 10 * 1024 * 1024;

    fn headers(values: &[&str]) -> Headers {
        let mut headers = HeaderMap::new();
        for value in values {
            headers.append(CONTENT_ENCODING, HeaderValue::from_str(value).unwrap());
        }
        headers.into()
    }

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn every_coding_gives_the_text_back() {
        let mut zlib = ZlibEncoder::new(Vec::new(), Compression::default());
        zlib.write_all(TEXT).unwrap();
        let mut raw = DeflateEncoder::new(Vec::new(), Compression::default());
        raw.write_all(TEXT).unwrap();
        let twice = [gzip(&TEXT[..9]), gzip(&TEXT[9..])].concat();
        // A stored meta-block, as an encoder writes it for a text this short (RFC 7932 §9.2).
        let brotli = [b"\x0b\x0f\x80", TEXT, b"\x03"].concat();
        for (coding, coded) in [
            ("gzip", gzip(TEXT)),
            ("X-GZip", gzip(TEXT)),
            ("gzip", twice),
            ("identity, gzip", gzip(TEXT)),
            ("deflate", zlib.finish().unwrap()),
            ("deflate", raw.finish().unwrap()),
            ("br", brotli),
            ("zstd", zstd::encode_all(TEXT, 3).unwrap()),
        ] {
            let decoded = decode(&headers(&[coding]), &coded.into(), LIMIT).unwrap();
            assert_eq!(decoded.as_deref(), Some(TEXT), "{coding}");
        }
    }

    #[test]
    fn what_is_not_coded_stays() {
        for values in [&[][..], &["identity"], &[""]] {
            let decoded = decode(&headers(values), &Bytes::from_static(TEXT), LIMIT).unwrap();
            assert_eq!(decoded, None, "{values:?}");
        }
        assert_eq!(
            decode(&headers(&["gzip"]), &Bytes::new(), LIMIT).unwrap(),
            None
        );
    }

    #[test]
    fn a_bomb_ends_at_its_limit() {
        let zeros = vec![0; 32 * 1024 * 1024];
        for coded in [gzip(&zeros), zstd::encode_all(&zeros[..], 3).unwrap()] {
            let coding = if coded.starts_with(&[0x1f, 0x8b]) {
                "gzip"
            } else {
                "zstd"
            };
            let coded = Bytes::from(coded);
            let error = decode(&headers(&[coding]), &coded, u64::MAX / 2).unwrap_err();
            let CodingError::TooLarge { bytes_max } = error else {
                panic!("{error}");
            };
            assert!(bytes_max < 8 * 1024 * 1024, "{coding}: {bytes_max}");
        }
        let error = decode(&headers(&["gzip"]), &gzip(TEXT).into(), 8).unwrap_err();
        assert!(matches!(error, CodingError::TooLarge { bytes_max: 8 }));
    }

    #[test]
    fn what_cannot_be_decoded_says_why() {
        let check = |values: &[&str], expected: &str| {
            let error = decode(&headers(values), &Bytes::from_static(TEXT), LIMIT).unwrap_err();
            assert_eq!(error.to_string(), expected, "{values:?}");
        };
        let broken = "the body does not fit its content coding";
        check(&["gzip"], broken);
        check(&["deflate"], broken);
        check(&["zstd"], broken);
        check(&["br"], broken);
        check(
            &["compress"],
            "the content coding \"compress\" is not known",
        );
        check(
            &["gzip", "gzip"],
            "the content coding \"gzip, gzip\" is not known",
        );
    }
}
