//! The function `alphabetical`, and the order of strings that it uses.

use unicode_normalization::{UnicodeNormalization as _, char::is_combining_mark};

use crate::{call::Call, message::print_value, value::Value};

/// In the order of Unicode's default collation. They come before digits and letters.
const PUNCTUATION: &str = "\t\n\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$";

/// Orders by base letters, then by accents, then with lower case first.
pub(crate) fn collation_key(text: &str) -> impl Ord + use<> {
    let folded: Vec<char> = text.nfd().flat_map(char::to_lowercase).collect();
    let rank = |letter: &char| {
        PUNCTUATION
            .find(*letter)
            .unwrap_or(PUNCTUATION.len() + *letter as usize)
    };
    let base: Vec<usize> = folded
        .iter()
        .filter(|letter| !is_combining_mark(**letter))
        .map(rank)
        .collect();
    (
        base,
        folded,
        text.chars().map(char::is_uppercase).collect::<Vec<_>>(),
    )
}

fn is_after(first: &Value, second: &Value) -> bool {
    let number = |value: &Value| {
        value
            .to_text()
            .trim()
            .parse::<f64>()
            .ok()
            .filter(|number| number.is_finite())
    };
    match (first, second) {
        (Value::Number(first), _) => number(second).is_some_and(|second| first - second >= 1.0),
        // Spectral does not order a word and a string of digits.
        (Value::String(_), _) if number(first).is_none() && number(second).is_some() => false,
        (Value::String(first), Value::String(second)) => {
            collation_key(first) > collation_key(second)
        }
        _ => false,
    }
}

pub(super) fn alphabetical(input: &Value, keyed_by: Option<&str>, call: &mut Call<'_>) {
    let mut values: Vec<Value> = match input {
        Value::Array(items) => items.to_vec(),
        _ => input.members().map(|(key, _)| key.into()).collect(),
    };
    call.budget.spend(100 * values.len());
    if values.len() < 2 {
        return;
    }
    if let Some(key) = keyed_by {
        if values.iter().any(|value| value.address().is_none()) {
            return call.report(&[], r#"#{{print("property")}}must hold objects"#);
        }
        values = values
            .iter()
            .map(|value| value.get(key).cloned().unwrap_or_default())
            .collect();
    }
    if values
        .iter()
        .any(|value| !matches!(value, Value::String(_) | Value::Number(_)))
    {
        return call.report(
            &[],
            r#"#{{print("property")}}can be sorted only by strings or numbers"#,
        );
    }
    let Some(position) = values
        .windows(2)
        .position(|pair| is_after(&pair[0], &pair[1]))
    else {
        return;
    };
    let message = format!(
        "{} belongs after {}",
        print_value(&values[position]),
        print_value(&values[position + 1])
    );
    match input.child(position).filter(|_| keyed_by.is_none()) {
        Some((segment, _)) => call.report(&[&segment], message),
        None => call.report(&[], message),
    }
}
