//! Decides the scope of the consumer groups of a message API, which its first deployment fixes.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, ChangeRule, PendingWrite, lookup, write::Notices};
use tidegate_model::{
    ApiObject, Messaging, api::GroupScope, lenient::Lenient as _, outline::Outline,
};
use tidegate_state::{Op, StateReader};

use crate::deployments::object_bytes;

/// The write rule that gives the deployments of message APIs their scope.
pub struct ConsumerGroupScope;

impl ChangeRule for ConsumerGroupScope {
    fn change(
        &self,
        write: &mut PendingWrite<'_>,
        _notices: &mut Notices,
    ) -> Result<(), AdminError> {
        add_messaging(write.state, &mut write.prepared.ops)
    }
}

/// Adds [`Messaging`] to the deployments of message APIs among `ops`.
fn add_messaging(state: &dyn StateReader, ops: &mut [Op]) -> Result<(), AdminError> {
    for op in ops {
        let Op::Deploy(op) = op else { continue };
        let object: ApiObject<Value> = serde_json::from_slice(&op.object)
            .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
        if !is_message_api(&object) {
            continue;
        }
        let before = lookup::newest_object(state, &op.environment, &op.api_id)?;
        let group_scope = before.map_or(GroupScope::Api, |before| group_scope(&before));
        op.object = object_bytes(&ApiObject {
            messaging: Some(Messaging { group_scope }),
            ..object
        })?;
    }
    Ok(())
}

pub fn is_message_api(object: &ApiObject<Value>) -> bool {
    let kind = Outline::of(&object.definition).kind;
    kind.eq_ignore_ascii_case("message")
}

/// Returns the scope for the endpoints that set none.
pub fn group_scope(object: &ApiObject<Value>) -> GroupScope {
    object
        .messaging
        .map_or(GroupScope::Api, |messaging| messaging.group_scope)
}
