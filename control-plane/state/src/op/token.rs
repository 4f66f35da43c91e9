//! Bearer tokens.

use bytes::Bytes;

use crate::{
    EnvironmentId, ResourceKind, Role, Table, TokenRecord, code, key,
    key::Index,
    query::stored_hash,
    rejection::{NAME_BYTES_MAX, OpError, check_hash, check_id, check_text, reject},
    txn_overlay::TxnOverlay,
};

/// Writes a token. Its secret is unique.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct PutToken {
    /// The token.
    #[prost(message, required, tag = "1")]
    pub record: TokenRecord,
}

/// Removes a token.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DeleteToken {
    /// ID of the token.
    #[prost(string, tag = "1")]
    pub id: String,
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutToken) -> Result<(), OpError> {
    let record = &op.record;
    check_id("record.id", &record.id)?;
    check_text("record.name", &record.name, NAME_BYTES_MAX)?;
    check_hash("record.secret_hash", &record.secret_hash)?;
    if record.role() == Role::Unspecified {
        return Err(reject(
            code::INVALID,
            "record.role",
            "expected a known role",
        ));
    }
    let secret = secret_index(record)?;
    overlay.require_free(
        Index::TokenSecret,
        EnvironmentId::NONE,
        &secret,
        &record.id,
        |_| {
            reject(
                code::TOKEN_TAKEN,
                "record.secret_hash",
                "another token has the secret",
            )
        },
    )?;
    let before = overlay.record::<TokenRecord>(EnvironmentId::NONE, &record.id)?;
    if let Some(before) = &before {
        list_for_user(overlay, &before.value, false);
    }
    list_for_user(overlay, record, true);
    let before = before
        .map(|before| secret_index(&before.value))
        .transpose()?;
    overlay.reindex(
        Index::TokenSecret,
        EnvironmentId::NONE,
        &record.id,
        &before,
        [&secret],
    );
    overlay.put_record(EnvironmentId::NONE, &record.id, record)?;
    overlay.changed(
        ResourceKind::Token,
        EnvironmentId::NONE,
        &record.id,
        &record.name,
        false,
    );
    Ok(())
}

pub(super) fn delete(overlay: &mut TxnOverlay<'_>, op: &DeleteToken) -> Result<(), OpError> {
    let Some(before) = overlay.record::<TokenRecord>(EnvironmentId::NONE, &op.id)? else {
        let message = format!("token \"{}\" does not exist", op.id);
        return Err(reject(code::NOT_FOUND, "id", message));
    };
    overlay.reindex(
        Index::TokenSecret,
        EnvironmentId::NONE,
        &op.id,
        [&secret_index(&before.value)?],
        [],
    );
    list_for_user(overlay, &before.value, false);
    overlay.delete_record(ResourceKind::Token, EnvironmentId::NONE, &op.id);
    overlay.changed(
        ResourceKind::Token,
        EnvironmentId::NONE,
        &op.id,
        &before.value.name,
        true,
    );
    Ok(())
}

fn list_for_user(overlay: &mut TxnOverlay<'_>, token: &TokenRecord, is_listed: bool) {
    if !token.user.is_empty() {
        let entry = key::index_member(Index::TokenUser, "", &token.user, &token.id);
        overlay.write(Table::Index, entry, is_listed.then(Bytes::new));
    }
}

fn secret_index(record: &TokenRecord) -> Result<String, OpError> {
    let hash = stored_hash(Table::Resource, &record.secret_hash)?;
    Ok(blake3::Hash::from(hash).to_hex().to_string())
}
