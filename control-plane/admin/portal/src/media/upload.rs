//! Prepares the write that stores a file, within the limits of its environment.

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_access::{ENVIRONMENTS, decode};
use tidegate_control_admin_core::{AdminError, PreparedWrite, resource};
use tidegate_model::{
    Violation,
    access::media_bytes_max,
    media::{MEDIA_BYTES_MAX, content_type, file_name},
};
use tidegate_state::{Collection as _, DocumentRecord, EnvironmentId, Op, StateReader};

use super::stored::{self, CONTENTS, MEDIA, Media, UPLOAD_LOCK, hash_of};

/// Files per environment, with those of its APIs. Uploads and lists read the description of each.
const FILES_MAX: usize = 5_000;
const LOCK_ID: &str = "uploads";

/// Adds a file of `api`, or of the environment, to a write, unless it is stored or in the write already.
pub fn put(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    api: Option<&str>,
    name: &str,
    content: Bytes,
) -> Result<Media, AdminError> {
    if !(1..=MEDIA_BYTES_MAX).contains(&content.len()) {
        let (size, expected) = (content.len(), format!("1 to {MEDIA_BYTES_MAX} bytes"));
        return Err(Violation::new("content", format!("{size} bytes"), expected).into());
    }
    resource::check_level(state, "a media file", MEDIA.level)?;
    let media = Media {
        hash: hash_of(&content),
        name: file_name(name),
        content_type: content_type(&content).to_owned(),
        size: u64::try_from(content.len()).unwrap_or(u64::MAX),
        api: api.map(str::to_owned),
    };
    let id = media.id();
    if let Some(stored) = MEDIA.get(state, environment, &id)? {
        return Ok(decode(&stored.value)?);
    }
    let others = with_pending(state, write, environment)?;
    let is_same = |other: &&Media| other.hash == media.hash && other.api == media.api;
    if let Some(pending) = others.iter().find(is_same) {
        return Ok(pending.clone());
    }
    check_room(state, environment, &others, media.size)?;

    let lock = UPLOAD_LOCK.get(state, environment, LOCK_ID)?;
    let revision = lock.map_or(0, |lock| lock.revision);
    let unchanged = UPLOAD_LOCK.precondition(environment, LOCK_ID, revision);
    write.preconditions.push(unchanged);
    let record = |id: &str| DocumentRecord {
        id: id.to_owned(),
        name: id.to_owned(),
        ..DocumentRecord::default()
    };
    let bytes = DocumentRecord {
        document: content,
        owners: vec![MEDIA.resource_key(environment, &id)],
        ..record(&id)
    };
    write.ops.extend([
        UPLOAD_LOCK.put_op(environment, record(LOCK_ID)),
        MEDIA.put_op(environment, media.record(environment)),
        CONTENTS.put_op(environment, bytes),
    ]);
    Ok(media)
}

/// Returns the limit on the total size of an environment's files.
pub(crate) fn bytes_max(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<u64, AdminError> {
    let settings = ENVIRONMENTS.get(state, EnvironmentId::NONE, environment)?;
    let settings: Option<Value> = settings.map(|found| decode(&found.value)).transpose()?;
    Ok(media_bytes_max(&settings.unwrap_or_default()))
}

/// Returns the files that the environment has after `write`.
fn with_pending(
    state: &dyn StateReader,
    write: &PreparedWrite,
    environment: &EnvironmentId,
) -> Result<Vec<Media>, AdminError> {
    let stored = stored::all(state, environment)?.into_iter();
    let mut files: Vec<_> = stored.map(|(media, _)| media).collect();
    for op in &write.ops {
        if let Op::PutDocument(op) = op
            && op.kind == MEDIA.kind
            && MEDIA.get(state, environment, &op.record.id)?.is_none()
        {
            files.push(decode(&op.record)?);
        }
    }
    Ok(files)
}

fn check_room(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    others: &[Media],
    size: u64,
) -> Result<(), AdminError> {
    let used: u64 = others.iter().map(|other| other.size).sum();
    let message = match bytes_max(state, environment)? {
        0 => format!("uploads are turned off: the mediaLimit of environment {environment:?} is 0"),
        limit if used + size > limit => format!(
            "no room for {size} bytes: the files of environment {environment:?} take {used} of its mediaLimit of {limit} bytes"
        ),
        _ if others.len() >= FILES_MAX => format!("an environment has at most {FILES_MAX} files"),
        _ => return Ok(()),
    };
    Err(AdminError::precondition("LIMIT", message))
}
