//! Documentation pages of APIs and of the portal, and the terms and conditions of plans.
//!
//! The `DOCUMENTATION` permission of a page's API covers it, or that of the environment for a page of the portal. Each
//! write of a page also writes its outline, so that trees are read without any content.

mod access;
mod derived;
mod edit;
mod hooks;
mod portal;
mod rendering;
mod resolve;
mod service;
mod stored;
mod terms;

pub(crate) use self::{
    access::{PERMISSION, Visitor, may_edit, may_read, may_read_page, target},
    derived::tree_event_id,
    hooks::Pages,
    service::PageService,
    stored::{all_of, api_of, is_derived},
    terms::{accept_terms, accepted_terms, missing_terms, terms_not_accepted, terms_of},
};
