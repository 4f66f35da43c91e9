//! The names and the validation of both kinds.

use super::{Gateway, Route};
use crate::{Kind, document::PlainKind};

/// The kind of a [`Gateway`], in storage and in views.
pub const GATEWAY_KIND: &str = Kind::Gateway.name();
/// The kind of a [`Route`], in storage and in views.
pub const ROUTE_KIND: &str = Kind::Route.name();

/// The manifest `Gateway`.
pub const GATEWAY: PlainKind = PlainKind {
    kind: Kind::Gateway,
    validate: |spec| Gateway::read(spec).err().unwrap_or_default(),
};

/// The manifest `Route`.
pub const ROUTE: PlainKind = PlainKind {
    kind: Kind::Route,
    validate: |spec| Route::read(spec).err().unwrap_or_default(),
};
