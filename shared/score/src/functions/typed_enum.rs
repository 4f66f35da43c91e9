//! The function `typedEnum`.

use crate::{call::Call, message::print_value, value::Value};

pub(crate) fn typed_enum(schema: &Value, call: &mut Call<'_>) {
    let types: Option<Vec<_>> = match schema.get("type") {
        Some(Value::Array(types)) => types.iter().map(Value::as_str).collect(),
        single => single.and_then(Value::as_str).map(|name| vec![name]),
    };
    let Some(mut types) = types else { return };
    if (schema.is_true("nullable") && call.has_format("oas30"))
        || (schema.is_true("x-nullable") && call.has_format("oas2"))
    {
        types.push("null");
    }
    for (index, value) in schema.items_of("enum").iter().enumerate() {
        let is_integer = matches!(value, Value::Number(number) if number.fract() == 0.0);
        if !(types.contains(&value.type_name()) || (is_integer && types.contains(&"integer"))) {
            call.report(
                &[&"enum", &index],
                format!(
                    "{} is not of type {}",
                    print_value(value),
                    types.join(" or ")
                ),
            );
        }
    }
}
