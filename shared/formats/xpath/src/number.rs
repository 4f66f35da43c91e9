//! Numbers as text: plain, or by a pattern (`format-number`, XSLT 1.0 §12.3).

/// Most digits that a pattern may ask for.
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

/// Writes a number by a pattern of `java.text.DecimalFormat`, with English signs.
///
/// # Errors
/// Says what is wrong with the pattern.
pub fn format_number(number: f64, pattern: &str) -> Result<String, String> {
    format(number, pattern, &Signs::default())
}

/// The signs of a pattern.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in `xsl:decimal-format`")]
pub struct Signs {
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

impl Default for Signs {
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

/// One half of a pattern, taken apart.
#[derive(Default)]
struct Picture {
    prefix: String,
    suffix: String,
    integers_min: usize,
    fractions_min: usize,
    fractions_max: usize,
    /// Digits of a group; 0 for no groups.
    group: usize,
    factor: f64,
}

/// Writes a number by a pattern.
///
/// # Errors
/// Says what is wrong with the pattern.
pub fn format(number: f64, pattern: &str, signs: &Signs) -> Result<String, String> {
    if number.is_nan() {
        return Ok(signs.nan.clone());
    }
    let (positive, negative) = match pattern.split_once(signs.separator) {
        Some((positive, negative)) => (positive, Some(negative)),
        None => (pattern, None),
    };
    let mut picture = picture(positive, signs)?;
    if number < 0.0 {
        match negative {
            Some(negative) => {
                let negative = self::picture(negative, signs)?;
                (picture.prefix, picture.suffix) = (negative.prefix, negative.suffix);
            }
            None => picture.prefix.insert(0, signs.minus),
        }
    }
    let magnitude = number.abs() * picture.factor;
    let digits = if magnitude.is_infinite() {
        signs.infinity.clone()
    } else {
        digits(magnitude, &picture, signs)
    };
    Ok(format!("{}{digits}{}", picture.prefix, picture.suffix))
}

fn picture(pattern: &str, signs: &Signs) -> Result<Picture, String> {
    let mut picture = Picture {
        factor: 1.0,
        ..Picture::default()
    };
    let (mut has_digits, mut is_fraction, mut is_suffix) = (false, false, false);
    let mut since_group = None;
    for character in pattern.chars() {
        let is_digit = character == signs.zero || character == signs.digit;
        let is_active = is_digit || character == signs.decimal || character == signs.grouping;
        if is_active && is_suffix {
            return Err(format!("{pattern:?} has digits behind other text"));
        }
        if is_digit {
            has_digits = true;
            if is_fraction {
                picture.fractions_max += 1;
                picture.fractions_min += usize::from(character == signs.zero);
            } else {
                picture.integers_min += usize::from(character == signs.zero);
                since_group = since_group.map(|count: usize| count + 1);
            }
        } else if character == signs.decimal {
            if std::mem::replace(&mut is_fraction, true) {
                return Err(format!("{pattern:?} has two decimal points"));
            }
        } else if character == signs.grouping {
            since_group = Some(0);
        } else {
            if character == signs.percent {
                picture.factor = 100.0;
            } else if character == signs.per_mille {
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

fn digits(magnitude: f64, picture: &Picture, signs: &Signs) -> String {
    let written = format!("{magnitude:.*}", picture.fractions_max);
    let (integers, fractions) = written.split_once('.').unwrap_or((&written, ""));
    let integers = integers.trim_start_matches('0');
    let padding = picture.integers_min.saturating_sub(integers.len());
    let integers = format!("{}{integers}", "0".repeat(padding));
    let kept = fractions
        .trim_end_matches('0')
        .len()
        .max(picture.fractions_min);
    let fractions = fractions.get(..kept).unwrap_or(fractions);
    let mut out = String::new();
    for (index, digit) in integers.chars().enumerate() {
        let left = integers.len() - index;
        if index > 0 && picture.group > 0 && left % picture.group == 0 {
            out.push(signs.grouping);
        }
        out.push(shifted(digit, signs));
    }
    if !fractions.is_empty() {
        out.push(signs.decimal);
        out.extend(fractions.chars().map(|digit| shifted(digit, signs)));
    }
    if out.is_empty() {
        out.push(signs.zero);
    }
    out
}

/// The digit in the script of the pattern's zero.
fn shifted(digit: char, signs: &Signs) -> char {
    let value = digit.to_digit(10).unwrap_or(0);
    char::from_u32(u32::from(signs.zero) + value).unwrap_or(digit)
}

#[cfg(test)]
mod tests {
    use super::{Signs, format, plain};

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
                format(number, pattern, &Signs::default()).unwrap(),
                text,
                "{pattern}"
            );
        }
        for pattern in ["", "abc", "0.0.0", "0a0"] {
            assert!(
                format(1.0, pattern, &Signs::default()).is_err(),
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
