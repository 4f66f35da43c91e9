//! The stable codes that the control plane gives to programs. Each table generates its page of the manual.

mod declare;
mod errors;
mod findings;
mod notices;
mod severity;

pub use errors::ErrorCode;
pub use findings::FindingCode;
pub use notices::NoticeCode;
pub use severity::NoticeSeverity;
