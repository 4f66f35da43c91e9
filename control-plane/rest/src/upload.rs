//! Request bodies of the type `multipart/form-data` that carry one file.

use std::convert::Infallible;

use axum::body::{Body, Bytes};
use http::{HeaderMap, StatusCode, header};
use schemars::{Schema, json_schema};
use tidegate_model::{ErrorCode, media::MEDIA_BYTES_MAX};
use tidegate_wire::problem::Problem;

use crate::input::{self, invalid_field};

pub(crate) const MULTIPART: &str = "multipart/form-data";
/// Room for boundaries, headers and the other parts.
const FRAMING_BYTES_MAX: usize = 16 * 1024;

/// An uploaded file.
#[derive(Debug)]
pub(crate) struct Upload {
    /// As the client has sent it; may be empty.
    pub name: String,
    pub content: Bytes,
}

impl Upload {
    pub(crate) fn schema() -> Schema {
        json_schema!({
            "type": "object",
            "required": ["file"],
            "properties": {
                "file": {"type": "string", "format": "binary", "description": "At most 1 MiB"},
                "fileName": {"type": "string", "description": "Replaces the name of the file"},
            },
        })
    }

    /// Reads the parts `file` and `fileName`, and ignores the others.
    pub(crate) async fn read(headers: &HeaderMap, body: Body) -> Result<Self, Problem> {
        let too_large = || {
            let message = format!("a file has at most {MEDIA_BYTES_MAX} bytes");
            Problem::of_http(StatusCode::PAYLOAD_TOO_LARGE, ErrorCode::TooLarge, message)
        };
        let bytes = input::bytes(body, MEDIA_BYTES_MAX + FRAMING_BYTES_MAX).await;
        let bytes = bytes.map_err(|problem| match problem.status() {
            StatusCode::PAYLOAD_TOO_LARGE => too_large(),
            _ => problem,
        })?;
        let content_type = headers.get(header::CONTENT_TYPE);
        let content_type = content_type.and_then(|value| value.to_str().ok());
        let boundary = multer::parse_boundary(content_type.unwrap_or_default());
        let boundary = boundary.map_err(|_another_type| {
            let message = format!("content type must be {MULTIPART} with a boundary");
            Problem::of_http(
                StatusCode::UNSUPPORTED_MEDIA_TYPE,
                ErrorCode::MediaType,
                message,
            )
        })?;
        let malformed =
            |error: multer::Error| invalid_field("", &format!("no {MULTIPART}: {error}"));
        let stream = futures::stream::iter([Ok::<_, Infallible>(bytes)]);
        let mut parts = multer::Multipart::new(stream, boundary);
        let (mut file, mut name) = (None, String::new());
        while let Some(part) = parts.next_field().await.map_err(malformed)? {
            match part.name() {
                Some("file") if file.is_some() => {
                    return Err(invalid_field("file", "given more than once"));
                }
                Some("file") => {
                    file = Some(Self {
                        name: part.file_name().unwrap_or_default().to_owned(),
                        content: part.bytes().await.map_err(malformed)?,
                    });
                }
                Some("fileName") => name = part.text().await.map_err(malformed)?,
                _ => {}
            }
        }
        match file {
            None => Err(invalid_field("file", "expected a part of this name")),
            Some(file) if file.content.len() > MEDIA_BYTES_MAX => Err(too_large()),
            Some(file) if name.is_empty() => Ok(file),
            Some(file) => Ok(Self { name, ..file }),
        }
    }
}
