//! Declares a struct and its schema together.

use crate::schema::Shape;

pub(super) const PORT: Shape = Shape::Integer(1, 65_535);
pub(super) const PROTOCOL: Shape = Shape::Words(&["http", "https"]);

/// Declares serde structs, each with the `object!` that follows its `=>`. Fields with their default value are not written.
macro_rules! manifest_structs {
    ($($(#[$meta:meta])* pub struct $name:ident => $object:ident {
        $($(#[doc = $doc:literal])+ pub $field:ident: $type:ty => $key:ident: $shape:expr,)+
    })+) => {$(
        $(#[$meta])*
        #[derive(Clone, Debug, Default, PartialEq, Eq, Hash, ::serde::Serialize, ::serde::Deserialize)]
        #[serde(default, deny_unknown_fields, rename_all = "camelCase")]
        pub struct $name {$(
            $(#[doc = $doc])+
            #[serde(skip_serializing_if = "super::declare::is_default")]
            pub $field: $type,
        )+}

        $crate::schema::object! { $object { $($(#[doc = $doc])+ $key: $shape,)+ } }
    )+};
}
pub(super) use manifest_structs;

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
