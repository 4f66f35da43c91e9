//! Generates the console's types for permissions, kinds and audit events, so that a misspelt name fails to compile there too.

use std::{env, fs, path::Path};

use strum::VariantArray as _;
use tidegate_model::{Kind, access::Permission, audit_event::AuditEvent};

fn union(name: &str, members: impl Iterator<Item = impl ToString>) -> String {
    let members: String = members
        .map(|member| format!("\n  | {:?}", member.to_string()))
        .collect();
    format!("\nexport type {name} ={members};\n")
}

#[test]
fn the_console_has_the_current_names() {
    let kinds = || Kind::VARIANTS.iter();
    let expected = [
        "// Generated from the enums of `tidegate-model` by `make fix`.\n".to_owned(),
        union("Permission", Permission::VARIANTS.iter()),
        union("KindName", kinds()),
        union(
            "ManifestKind",
            kinds()
                .map(|kind| kind.manifest_kind())
                .filter(|kind| !kind.is_empty()),
        ),
        union("AuditEvent", AuditEvent::all()),
    ]
    .concat();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../console/src/client/names.ts");
    if env::var_os("UPDATE_GENERATED").is_some() {
        fs::write(&path, &expected).unwrap();
    }
    assert!(
        fs::read_to_string(path).unwrap() == expected,
        "out of date: run `make fix`"
    );
}
