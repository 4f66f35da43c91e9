//! Checks the sources of dynamic properties and dictionaries.

use tidegate_jolt::Transformation;
use tidegate_model::{
    Api, Asset, Violation,
    asset::{Dictionary, DictionarySource, DynamicValueSource},
};

/// Lists what keeps the dynamic property service of an API from being deployed.
pub(crate) fn property_violations(api: &Api) -> impl Iterator<Item = Violation> {
    let service = api.services.dynamic_property.as_ref();
    let found = match service.map(DynamicValueSource::from_service) {
        Some(Ok(Some(source))) => {
            Vec::from_iter(transformation(&source, "configuration.transformation"))
        }
        Some(Err(violations)) => violations,
        Some(Ok(None)) | None => Vec::new(),
    };
    found
        .into_iter()
        .map(|violation| violation.under("services.dynamicProperty"))
}

/// Returns why the transformation of a dynamic dictionary does not compile.
#[must_use]
pub fn dictionary_violation(asset: &Asset) -> Option<Violation> {
    let Asset::Dictionary(Dictionary {
        source: DictionarySource::Dynamic(source),
        ..
    }) = asset
    else {
        return None;
    };
    transformation(source, "provider.configuration.specification")
}

fn transformation(source: &DynamicValueSource, path: &str) -> Option<Violation> {
    let error = Transformation::compile(source.transformation.as_ref()?).err()?;
    Some(Violation::new(
        path,
        "",
        format!("a JOLT specification: {error}"),
    ))
}
