//! Signatures of the built-ins, and compile-time checks of their arguments.

use tidegate_expression::Value;

use crate::{
    builtins::Builtin,
    date::{Date, DateKind},
    formats::{DATE_FORMATS, NUMBER_FORMATS},
    number_format::NumberFormat,
    objects,
    objects::object,
    search::{Search, flags_position},
    tree::Expression,
};

/// Minimum and maximum number of arguments, and the names of the built-ins.
const SIGNATURES: &[(usize, usize, &str)] = &[
    (
        0,
        0,
        "boolean c c_lower_case c_upper_case cap_first capitalize chop_linebreak eval eval_json",
    ),
    (
        0,
        0,
        "groups html j_string js_string json_string length lower_case number trim uncap_first",
    ),
    (
        0,
        0,
        "upper_case word_list xhtml xml abs ceiling double floor int long lower_abc upper_abc round",
    ),
    (
        0,
        0,
        "number_to_date number_to_datetime number_to_time is_infinite is_nan",
    ),
    (0, 0, "date_if_unknown datetime_if_unknown time_if_unknown"),
    (
        0,
        0,
        "iso_utc iso_utc_h iso_utc_m iso_utc_ms iso_utc_nz iso_utc_h_nz iso_utc_m_nz iso_utc_ms_nz",
    ),
    (
        0,
        0,
        "iso_local iso_local_h iso_local_m iso_local_ms iso_local_nz iso_local_h_nz",
    ),
    (
        0,
        0,
        "iso_local_m_nz iso_local_ms_nz first last max min reverse sequence size sort keys values",
    ),
    (
        0,
        0,
        "counter has_next index is_even_item is_first is_last is_odd_item item_parity item_parity_cap",
    ),
    (
        0,
        0,
        "exists has_content if_exists is_boolean is_date is_date_like is_enumerable is_hash",
    ),
    (
        0,
        0,
        "is_hash_ex is_indexable is_number is_sequence is_string",
    ),
    (0, 1, "date datetime time url url_path"),
    (0, 2, "string"),
    (
        1,
        1,
        "contains ends_with ensure_ends_with ensure_starts_with remove_beginning remove_ending",
    ),
    (
        1,
        1,
        "starts_with default drop_while filter map seq_contains sort_by take_while",
    ),
    (
        1,
        2,
        "index_of keep_after keep_after_last keep_before keep_before_last last_index_of left_pad",
    ),
    (
        1,
        2,
        "matches right_pad split substring truncate truncate_c truncate_w chunk seq_index_of",
    ),
    (1, 2, "seq_last_index_of"),
    (1, 3, "join"),
    (1, usize::MAX, "item_cycle"),
    (2, 2, "then"),
    (2, 3, "replace"),
    (2, usize::MAX, "switch"),
];

/// Built-ins whose argument is a lambda expression.
pub(crate) const WITH_LAMBDA: [&str; 4] = ["drop_while", "filter", "map", "take_while"];

/// Returns all built-ins.
pub(crate) fn all() -> impl Iterator<Item = Builtin> {
    SIGNATURES
        .iter()
        .flat_map(|&(arguments_min, arguments_max, names)| {
            names.split(' ').map(move |name| Builtin {
                name,
                arguments_min,
                arguments_max,
            })
        })
}

/// Converts a camel-case name such as `upperCase` to `upper_case`.
pub(crate) fn snake_case(name: &str) -> String {
    let mut out = String::new();
    for char in name.replace("NZ", "Nz").chars() {
        out.extend(char.is_ascii_uppercase().then_some('_'));
        out.push(char.to_ascii_lowercase());
    }
    out
}

/// Checks constant formats and compiles constant patterns. The error is what was found and what was expected.
pub(crate) fn prepare(
    base: &Expression,
    name: &str,
    arguments: &mut [Expression],
) -> Result<(), (String, String)> {
    let constant = |index: usize| match arguments.get(index) {
        Some(Expression::Text(text)) => Some(text.clone()),
        Some(_) => None,
        None => Some("".into()),
    };
    let Some(first) = constant(0).filter(|_| !arguments.is_empty()) else {
        return Ok(());
    };
    let rejected = |expected: &str| Err((format!("?{name}({first:?})"), expected.to_owned()));
    if let Some(flags) = flags_position(name).and_then(constant) {
        match Search::new(name, &first, &flags) {
            Ok(search) => arguments[0] = Expression::Constant(object(search)),
            Err(error) => return rejected(&format!("a regular expression ({error})")),
        }
        return Ok(());
    }
    let is_string = name == "string" && arguments.len() == 1;
    let is_date = DateKind::named(name).is_some() || is_string && is_date(base);
    // The type of the operand is rarely known, but only number formats have digit placeholders.
    let is_number =
        is_string && !is_date && first.contains(['0', '#']) && !first.contains(['y', 'H']);
    let is_number_format = || NumberFormat::parse(&first).is_some();
    match name {
        "url" | "url_path" if !first.eq_ignore_ascii_case("UTF-8") => rejected("UTF-8"),
        _ if is_number && !is_number_format() => rejected(NUMBER_FORMATS),
        _ if is_date && !Date::is_format(&first) => rejected(DATE_FORMATS),
        _ if is_string && !is_number_format() && !Date::is_format(&first) => {
            rejected(&format!("{NUMBER_FORMATS}; or {DATE_FORMATS}"))
        }
        _ => Ok(()),
    }
}

fn is_date(expression: &Expression) -> bool {
    match expression {
        Expression::Now => true,
        Expression::Group(inner) => is_date(inner),
        Expression::Builtin(_, builtin, _) => DateKind::named(builtin.name).is_some(),
        _ => false,
    }
}

/// Returns whether a built-in with these arguments may search by backtracking.
pub(crate) fn may_backtrack(name: &str, arguments: &[Expression]) -> bool {
    match (flags_position(name), arguments.first()) {
        (None, _) => false,
        (_, Some(Expression::Constant(search @ Value::Object(_)))) => {
            objects::downcast::<Search>(search).is_some_and(|search| !search.is_linear())
        }
        (Some(flags), _) => name == "matches" || arguments.len() > flags,
    }
}
