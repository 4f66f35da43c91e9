//! The form in which rules see a definition: a Gravitee export, without secrets.

use serde_json::{Value, json};
use tidegate_model::{DocumentFormat, ExportInfo, export, page::PageType};

/// Not empty, so that rules can tell that a secret is there.
const MASK: &str = "********";
/// How the names of secret fields, headers and properties end, in lower case and without separators. Rules need
/// what only begins so, such as `tokenEndpoint`.
const SECRET_ENDINGS: &[&str] = &[
    "accesskey",
    "apikey",
    "authorization",
    "cookie",
    "credentials",
    "jaasconfig",
    "keycontent",
    "passphrase",
    "password",
    "privatekey",
    "resolverparameter",
    "secret",
    "secretkey",
    "token",
];

/// Returns the export of a draft. It lists the draft's own pages and `pages`, without their content.
pub(crate) fn scored_form(mut draft: Value, pages: &[Value]) -> String {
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
    mask("", &mut draft);
    export(&draft, DocumentFormat::Envelope, &ExportInfo::default())
}

/// Masks the secrets in the value of the field `name`.
fn mask(name: &str, value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| mask(name, item)),
        Value::Object(fields) => {
            let is_encrypted = fields.get("encrypted").is_some_and(|flag| flag == true);
            let label = ["name", "key"]
                .iter()
                .find_map(|field| fields.get(*field)?.as_str());
            let label = label.unwrap_or_default().to_owned();
            for (field, value) in fields {
                match field.as_str() {
                    "value" if is_encrypted => *value = MASK.into(),
                    "value" => mask(&label, value),
                    "content" if name == "keyStore" => mask("keyContent", value),
                    field => mask(field, value),
                }
            }
        }
        Value::Number(_) if is_secret(name) => *value = MASK.into(),
        // Rules must be able to tell a reference to a secret from the secret.
        Value::String(text) if is_secret(name) && text.contains("{#") => {
            *text = format!("{{#{MASK}}}");
        }
        Value::String(text) if text.is_empty() || text.starts_with("secret://") => {}
        Value::String(text) if is_secret(name) || text.contains("PRIVATE KEY") => {
            *value = MASK.into()
        }
        Value::String(text) => mask_user_info(text),
        _ => {}
    }
}

fn is_secret(name: &str) -> bool {
    let name = name.replace(['.', '-', '_'], "").to_ascii_lowercase();
    SECRET_ENDINGS.iter().any(|ending| name.ends_with(ending))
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
