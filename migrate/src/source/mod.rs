//! One environment of a Gravitee installation, as plain data.
//!
//! Enumerations stay upper-case strings, so that translation can treat an unknown value as closed. Absent text is empty,
//! times are Unix milliseconds, and lists are sorted by ID.

mod apis;
mod consumers;
mod identity;
mod installation;

pub use apis::{Api, Category, Dictionary, Organization, Plan, SharedGroup};
pub use consumers::{ApiKey, Application, Subscription};
pub use identity::{Access, Group, GroupMember, LoginProvider, Member, MemberId, Role, Tag, User};
pub use installation::{Installation, Unread};
