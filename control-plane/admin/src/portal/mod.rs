//! The developer portal, `tidegate.portal.v1`: the catalogue, what consumers do with their applications, and the kind
//! `Portal`.

mod admission;
mod audience;
mod catalogue;
mod connection;
mod consumer;
mod curl;
mod details;
mod kafka_client;
mod kind;
mod listings;
mod own;
mod search;

pub use self::catalogue::PortalSettings;
pub(crate) use self::{
    admission::Admission,
    audience::{is_offered, shows_page},
    catalogue::CatalogueService,
    consumer::ConsumerService,
    kind::Portals,
};
