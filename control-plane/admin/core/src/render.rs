//! Converts what all services return.

use tidegate_proto::admin::v1::Notice;

pub fn notice(notice: &tidegate_model::Notice) -> Notice {
    Notice {
        code: notice.code.to_string(),
        path: notice.path.clone(),
        message: notice.message.clone(),
        remedy: notice.remedy.clone(),
        line: 0,
    }
}
