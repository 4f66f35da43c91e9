//! Several sharding tags, which `tidegate/v2` writes as `{all: [...]}` or `{any: [...]}`.

use serde_json::{Value, json};
use tidegate_model::{
    Kind, ShardingTags, Violation, field_path, lenient::Lenient as _, manifests, schema::is_one_of,
};

use super::{
    expansion::Expansion,
    inference::{fill, has, items_mut, take},
};

const TAGS: &str = "tags";
const TAG_MATCH: &str = "tagMatch";

/// Calls `visit` with each object of a manifest whose tags select edges, and its path in the `spec`.
fn for_each_owner(manifest: &mut Value, mut visit: impl FnMut(&mut Value, &str)) {
    let kind = manifests::find(<&str>::of_field(manifest.get("kind"))).map(|(kind, _)| *kind);
    let Some(spec) = manifest.get_mut("spec") else {
        return;
    };
    if matches!(kind, Some(Kind::Api | Kind::Certificate)) {
        visit(spec, "");
    }
    let list = match kind {
        Some(Kind::Api) => "plans",
        Some(Kind::Organization) => "flows",
        _ => return,
    };
    for (index, owner) in items_mut(spec, list).iter_mut().enumerate() {
        visit(owner, &format!("{list}[{index}]"));
    }
}

fn has_several(owner: &Value) -> bool {
    ShardingTags::of_object(owner).len() > 1
}

/// Returns a violation for each list of several tags that does not say how many an edge needs. The manifest must not be
/// expanded yet, and stays as it is.
pub(super) fn ambiguous_tags(manifest: &mut Value) -> Vec<Violation> {
    let mut found = Vec::new();
    for_each_owner(manifest, |owner, path| {
        if has_several(owner) && !has(owner, TAG_MATCH) {
            let names = <&[Value]>::of_field(owner.get(TAGS)).iter();
            let names: Vec<&str> = names.filter_map(Value::as_str).collect();
            let list = names.join(", ");
            let expected = format!(
                "`{{all: [{list}]}}` for the edges that have every tag, or `{{any: [{list}]}}` for those that have one"
            );
            let path = field_path(path, TAGS);
            found.push(Violation::with_reason(path, "several tags", expected));
        }
    });
    found
}

/// Replaces each list of several tags by the object that means the same.
pub(super) fn spell_out_tags(manifest: &mut Value) {
    for_each_owner(manifest, |owner, _path| {
        let written = owner.get(TAG_MATCH).filter(|value| !value.is_null());
        let name = match written {
            Some(value) if is_one_of(value, &["all"]) => "all",
            Some(value) if !is_one_of(value, &["any"]) => return,
            _ => "any",
        };
        if has_several(owner) {
            take(owner, TAG_MATCH);
            let names = owner[TAGS].take();
            owner[TAGS] = Value::from_iter([(name, names)]);
        }
    });
}

impl Expansion {
    /// Replaces each object of tags by the fields `tags` and `tagMatch`.
    pub(super) fn tags(&mut self, manifest: &mut Value) {
        for_each_owner(manifest, |owner, path| self.tags_of(owner, path));
    }

    fn tags_of(&mut self, owner: &mut Value, path: &str) {
        let Some(Value::Object(fields)) = owner.get(TAGS) else {
            return;
        };
        let written = field_path(path, TAGS);
        let only = fields.iter().next().filter(|(name, names)| {
            fields.len() == 1
                && matches!(name.as_str(), "all" | "any")
                && names.as_array().is_some_and(|names| !names.is_empty())
        });
        let Some((name, names)) = only.map(|(name, names)| (name.clone(), names.clone())) else {
            take(owner, TAGS);
            let expected = "either `all` or `any`, with a list of at least one tag";
            self.reject(&written, "", expected);
            return;
        };
        if take(owner, TAG_MATCH).is_some() {
            let expected = "no `tagMatch` beside `all` or `any`";
            self.reject(&field_path(path, TAG_MATCH), "", expected);
        }
        self.origins.moved(&written, &field_path(&written, &name));
        owner[TAGS] = names;
        // Otherwise the manifest needs no field that an earlier feature level lacks.
        if name == "all" && has_several(owner) {
            fill(owner, TAG_MATCH, json!("all"));
            self.origins
                .generated(&field_path(path, TAG_MATCH), &written);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse_file;

    /// Returns the manifests in which `fields` are those of each kind of owner, with the owner's path.
    fn manifests_with(fields: &Value) -> [(Value, &'static str); 4] {
        [
            ("Api", fields.clone(), "tags"),
            ("Api", json!({"plans": [{}, fields]}), "plans[1].tags"),
            ("Certificate", fields.clone(), "tags"),
            ("Organization", json!({"flows": [fields]}), "flows[0].tags"),
        ]
        .map(|(kind, spec, path)| (json!({"kind": kind, "spec": spec}), path))
    }

    #[test]
    fn several_tags_must_say_all_or_any() {
        for (mut manifest, path) in manifests_with(&json!({"tags": ["internal", "eu"]})) {
            let found = ambiguous_tags(&mut manifest);
            assert_eq!(found.len(), 1, "{manifest}");
            assert_eq!(found[0].path, path);
            assert!(found[0].expected.contains("{all: [internal, eu]}"));
        }
        for tags in [json!(["eu"]), json!({"any": ["eu", "us"]})] {
            for (mut manifest, _) in manifests_with(&json!({"tags": tags})) {
                assert!(ambiguous_tags(&mut manifest).is_empty(), "{manifest}");
            }
        }
    }

    #[test]
    fn an_export_spells_out_what_the_reader_expands() {
        for (short, long) in [
            (json!({"any": ["a", "b"]}), json!({"tags": ["a", "b"]})),
            (
                json!({"all": ["a", "b"]}),
                json!({"tags": ["a", "b"], "tagMatch": "all"}),
            ),
        ] {
            let written = manifests_with(&json!({"tags": short})).into_iter();
            for ((written, _), (stored, _)) in written.zip(manifests_with(&long)) {
                let mut manifest = written.clone();
                Expansion::default().tags(&mut manifest);
                assert_eq!(manifest, stored);
                spell_out_tags(&mut manifest);
                assert_eq!(manifest, written);
            }
        }
    }

    #[test]
    fn the_reader_accepts_only_one_meaning() {
        for (tags, is_valid) in [
            ("{all: [a, b]}", true),
            ("{any: [a, b]}", true),
            ("[a]", true),
            ("[a, b]", false),
            ("{all: []}", false),
            ("{all: a}", false),
            ("{every: [a, b]}", false),
            ("{all: [a], any: [b]}", false),
        ] {
            let text = format!(
                "apiVersion: tidegate/v2\nkind: Api\nmetadata: {{name: a}}\n\
                 spec: {{path: /a, target: 'http://a.test', plans: [{{name: Keys, security: api-key}}], tags: {tags}}}"
            );
            let found = parse_file("a.yaml", text.as_bytes()).violations;
            assert_eq!(found.is_empty(), is_valid, "{tags}: {found:?}");
        }
    }
}
