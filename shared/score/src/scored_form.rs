//! The form in which rules see a definition: a Gravitee export, without secrets.

use serde_json::{Value, json};
use tidegate_model::{DocumentFormat, ExportInfo, Kind, export, page::PageType};
use tidegate_policies::secrets::secret_values;

/// Not empty, so that rules can tell that a secret is there.
const MASK: &str = "********";

/// Returns the export of a draft. It lists the draft's own pages and `pages`, without their content.
#[must_use]
pub fn scored_form(mut draft: Value, pages: &[Value]) -> String {
    let own = draft.get_mut("pages").and_then(Value::as_array_mut);
    let mut listed = own.map(std::mem::take).unwrap_or_default();
    listed.retain(|page| page[tidegate_model::page::STORED_MARK] != true);
    for page in listed.iter_mut().filter_map(Value::as_object_mut) {
        page.shift_remove("content");
    }
    listed.extend(pages.iter().map(|page| {
        let is_asyncapi = PageType::of(page) == Some(PageType::Asyncapi);
        let kind = if is_asyncapi { "ASYNCAPI" } else { "SWAGGER" };
        json!({"id": page["id"], "name": page["name"], "type": kind})
    }));
    if let Some(fields) = draft.as_object_mut() {
        fields.insert("pages".to_owned(), listed.into());
    }
    mask_secrets(&mut draft);
    mask_urls(&mut draft);
    export(&draft, DocumentFormat::Envelope, &ExportInfo::default())
}

fn mask_secrets(draft: &mut Value) {
    let secrets = secret_values(Kind::Api, draft)
        .into_iter()
        .filter(|secret| !secret.text.starts_with("secret://"));
    for (is_literal, path) in
        Vec::from_iter(secrets.map(|secret| (secret.is_literal(), secret.path)))
    {
        let value = path
            .iter()
            .fold(&mut *draft, |value, name| match name.parse::<usize>() {
                Ok(index) if value.is_array() => &mut value[index],
                _ => &mut value[name],
            });
        // Rules must be able to tell a reference to a secret from the secret.
        *value = if is_literal {
            MASK.into()
        } else {
            format!("{{#{MASK}}}").into()
        };
    }
}

fn mask_urls(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(mask_urls),
        Value::Object(fields) => fields.values_mut().for_each(mask_urls),
        Value::String(text) => mask_user_info(text),
        _ => {}
    }
}

fn mask_user_info(text: &mut String) {
    let Some((scheme, rest)) = text.split_once("://") else {
        return;
    };
    let authority = rest.split(['/', '?', '#', ' ']).next().unwrap_or_default();
    if let Some(at) = authority.rfind('@') {
        *text = format!("{scheme}://{MASK}{}", &rest[at..]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_see_settings_and_no_secret() {
        let configuration = json!({
            "target": "https://user:s3cret@example.org/v1",
            "tokenEndpoint": "https://example.org/token",
            "clientSecret": "{#secrets.get('/vault/s3cret:key')}",
            "proxy": {"password": 530537},
            "ssl": {"keyStore": {"type": "PKCS12", "content": "s3cret"}},
            "headers": [{"name": "X-Api-Key", "value": "s3cret"}, {"name": "Accept", "value": "text/csv"}],
            "sasl.jaas.config": "s3cret",
        });
        let draft = json!({
            "name": "a",
            "properties": [{"key": "a", "value": "s3cret", "encrypted": true}, {"key": "db_password", "value": "s3cret"}],
            "endpointGroups": [{"endpoints": [{"configuration": configuration}]}],
            "pages": [{"name": "Notes", "content": "s3cret"}],
        });
        let text = scored_form(
            draft,
            &[json!({"name": "Events", "type": "asyncapi", "content": "s3cret"})],
        );
        assert!(
            !text.contains("s3cret") && !text.contains("530537"),
            "{text}"
        );
        for kept in [
            "@example.org/v1",
            "example.org/token",
            "{#",
            "PKCS12",
            "text/csv",
            "Notes",
            "ASYNCAPI",
        ] {
            assert!(text.contains(kept), "{kept}: {text}");
        }
    }
}
