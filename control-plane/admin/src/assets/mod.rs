//! Assets: resources shared by the APIs of an environment, each with a deployment history.

mod apply;
mod deploy;
mod groups;
mod kind;
mod render;
mod service;
mod stored;

use self::stored::{deployed_definition, document_of, live_object, object, parse_definition};
pub(crate) use self::{
    apply::group_of,
    deploy::check_transformation,
    groups::{Groups, NewGroup, References},
    kind::{model_kind, stored_kind},
    render::{fetched, proto_kind},
    service::{AssetService, kind_of},
};
