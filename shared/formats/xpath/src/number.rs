//! Number formatting: plain, or by pattern (`format-number`, XSLT 1.0 §12.3).

/// Maximum number of digits in a pattern.
const DIGITS_MAX: usize = 100;

/// The text of a number without exponent.
pub fn plain(number: f64) -> String {
    if number.is_nan() {
        "NaN".to_owned()
    } else if number.is_infinite() {
        if number > 0.0 {
            "Infinity"
        } else {
            "-Infinity"
        }
        .to_owned()
    } else if number == 0.0 {
        "0".to_owned()
    } else {
        number.to_string()
    }
}

/// Formats a number by a `java.text.DecimalFormat` pattern, with English symbols.
///
/// # Errors
/// The pattern is invalid.
pub fn format_number(number: f64, pattern: &str) -> Result<String, String> {
    format(number, pattern, &DecimalSymbols::default())
}

/// The symbols of a decimal format.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in `xsl:decimal-format`")]
pub struct DecimalSymbols {
    pub decimal: char,
    pub grouping: char,
    pub percent: char,
    pub per_mille: char,
    pub zero: char,
    pub digit: char,
    pub separator: char,
    pub minus: char,
    pub infinity: String,
    pub nan: String,
}

impl Default for DecimalSymbols {
    fn default() -> Self {
        Self {
            decimal: '.',
            grouping: ',',
            percent: '%',
            per_mille: '\u{2030}',
            zero: '0',
            digit: '#',
            separator: ';',
            minus: '-',
            infinity: "Infinity".to_owned(),
            nan: "NaN".to_owned(),
        }
    }
}

/// A parsed positive or negative sub-pattern.
#[derive(Default)]
struct SubPattern {
    prefix: String,
    suffix: String,
    integers_min: usize,
    fractions_min: usize,
    fractions_max: usize,
    /// Digits of a group; 0 for no groups.
    group: usize,
    factor: f64,
}

/// Formats a number by a pattern.
///
/// # Errors
/// The pattern is invalid.
pub fn format(number: f64, pattern: &str, symbols: &DecimalSymbols) -> Result<String, String> {
    if number.is_nan() {
        return Ok(symbols.nan.clone());
    }
    let (positive, negative) = match pattern.split_once(symbols.separator) {
        Some((positive, negative)) => (positive, Some(negative)),
        None => (pattern, None),
    };
    let mut picture = picture(positive, symbols)?;
    if number < 0.0 {
        match negative {
            Some(negative) => {
                let negative = self::picture(negative, symbols)?;
                (picture.prefix, picture.suffix) = (negative.prefix, negative.suffix);
            }
            None => picture.prefix.insert(0, symbols.minus),
        }
    }
    let magnitude = number.abs() * picture.factor;
    let digits = if magnitude.is_infinite() {
        symbols.infinity.clone()
    } else {
        digits(magnitude, &picture, symbols)
    };
    Ok(format!("{}{digits}{}", picture.prefix, picture.suffix))
}

fn picture(pattern: &str, symbols: &DecimalSymbols) -> Result<SubPattern, String> {
    let mut picture = SubPattern {
        factor: 1.0,
        ..SubPattern::default()
    };
    let (mut has_digits, mut is_fraction, mut is_suffix) = (false, false, false);
    let mut since_group = None;
    for character in pattern.chars() {
        let is_digit = character == symbols.zero || character == symbols.digit;
        let is_active = is_digit || character == symbols.decimal || character == symbols.grouping;
        if is_active && is_suffix {
            return Err(format!("{pattern:?} has digits after its suffix"));
        }
        if is_digit {
            has_digits = true;
            if is_fraction {
                picture.fractions_max += 1;
                picture.fractions_min += usize::from(character == symbols.zero);
            } else {
                picture.integers_min += usize::from(character == symbols.zero);
                since_group = since_group.map(|count: usize| count + 1);
            }
        } else if character == symbols.decimal {
            if std::mem::replace(&mut is_fraction, true) {
                return Err(format!("{pattern:?} has two decimal points"));
            }
        } else if character == symbols.grouping {
            since_group = Some(0);
        } else {
            if character == symbols.percent {
                picture.factor = 100.0;
            } else if character == symbols.per_mille {
                picture.factor = 1000.0;
            }
            if has_digits || is_fraction {
                is_suffix = true;
                picture.suffix.push(character);
            } else {
                picture.prefix.push(character);
            }
        }
    }
    if !has_digits {
        return Err(format!("{pattern:?} has no digits"));
    }
    if picture.integers_min > DIGITS_MAX || picture.fractions_max > DIGITS_MAX {
        return Err(format!("more than {DIGITS_MAX} digits"));
    }
    picture.group = since_group.unwrap_or(0);
    Ok(picture)
}

fn digits(magnitude: f64, picture: &SubPattern, symbols: &DecimalSymbols) -> String {
    let written = format!("{magnitude:.*}", picture.fractions_max);
    let (integers, fractions) = written.split_once('.').unwrap_or((&written, ""));
    let integers = integers.trim_start_matches('0');
    let padding = picture.integers_min.saturating_sub(integers.len());
    let integers = format!("{}{integers}", "0".repeat(padding));
    let fraction_length = fractions
        .trim_end_matches('0')
        .len()
        .max(picture.fractions_min);
    let fractions = fractions.get(..fraction_length).unwrap_or(fractions);
    let mut out = String::new();
    for (index, digit) in integers.chars().enumerate() {
        let left = integers.len() - index;
        if index > 0 && picture.group > 0 && left % picture.group == 0 {
            out.push(symbols.grouping);
        }
        out.push(localize_digit(digit, symbols));
    }
    if !fractions.is_empty() {
        out.push(symbols.decimal);
        out.extend(
            fractions
                .chars()
                .map(|digit| localize_digit(digit, symbols)),
        );
    }
    if out.is_empty() {
        out.push(symbols.zero);
    }
    out
}

/// The digit in the script of the pattern's zero.
fn localize_digit(digit: char, symbols: &DecimalSymbols) -> char {
    let value = digit.to_digit(10).unwrap_or(0);
    char::from_u32(u32::from(symbols.zero) + value).unwrap_or(digit)
}

#[cfg(test)]
mod tests {
    use super::{DecimalSymbols, format, plain};

    #[test]
    fn numbers_are_written_by_their_pattern() {
        for (number, pattern, text) in [
            (1234.5, "#,##0.00", "1,234.50"),
            (0.5, "#", "0"),
            (0.25, "0%", "25%"),
            (-3.0, "0.0", "-3.0"),
            (-3.0, "0;(0)", "(3)"),
            (1_000_000.0, "#,###", "1,000,000"),
            (7.0, "000", "007"),
            (f64::NAN, "0", "NaN"),
            (f64::INFINITY, "0", "Infinity"),
            (0.126, "$0.##", "$0.13"),
        ] {
            assert_eq!(
                format(number, pattern, &DecimalSymbols::default()).unwrap(),
                text,
                "{pattern}"
            );
        }
        for pattern in ["", "abc", "0.0.0", "0a0"] {
            assert!(
                format(1.0, pattern, &DecimalSymbols::default()).is_err(),
                "{pattern}"
            );
        }
    }

    #[test]
    fn plain_numbers_have_no_exponent_and_no_negative_zero() {
        assert_eq!(plain(1e21), "1000000000000000000000");
        assert_eq!(plain(-0.0), "0");
    }
}
