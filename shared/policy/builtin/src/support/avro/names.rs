//! Allows hyphens in names. Registries have them in namespaces, although the specification does not.

use std::sync::Once;

use apache_avro::{
    AvroResult,
    validator::{self, SchemaNameValidator, SchemaNamespaceValidator},
};

struct Specification;

impl SchemaNameValidator for Specification {}
impl SchemaNamespaceValidator for Specification {}

struct WithHyphens;

impl SchemaNameValidator for WithHyphens {
    fn validate(&self, name: &str) -> AvroResult<usize> {
        SchemaNameValidator::validate(&Specification, &name.replace('-', "_"))
    }
}

impl SchemaNamespaceValidator for WithHyphens {
    fn validate(&self, namespace: &str) -> AvroResult<()> {
        SchemaNamespaceValidator::validate(&Specification, &namespace.replace('-', "_"))
    }
}

/// Sets the parser's rules for the whole process. Call it before parsing a schema.
pub(super) fn allow_hyphens() {
    static SET: Once = Once::new();
    SET.call_once(|| {
        // These fail only after a schema was parsed, and the stricter rules then stay.
        let _ = validator::set_schema_name_validator(Box::new(WithHyphens));
        let _ = validator::set_schema_namespace_validator(Box::new(WithHyphens));
    });
}
