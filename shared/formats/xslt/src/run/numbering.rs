//! Number formats of `xsl:number` (XSLT 1.0 §7.7.1).

/// Largest width to which a number is padded with zeros.
const DIGITS_MAX: usize = 100;
/// Largest number written in Roman numerals.
const ROMAN_MAX: u64 = 4_999;

/// Formats numbers for `xsl:number`. Each alphanumeric run of `format` is a token for one number;
/// other text separates them.
pub(crate) fn numbering(numbers: &[u64], format: &str) -> String {
    let mut tokens: Vec<(String, String)> = Vec::new();
    let mut text = String::new();
    let mut token = String::new();
    for character in format.chars() {
        if character.is_alphanumeric() {
            token.push(character);
        } else {
            if !token.is_empty() {
                tokens.push((std::mem::take(&mut text), std::mem::take(&mut token)));
            }
            text.push(character);
        }
    }
    if !token.is_empty() {
        tokens.push((std::mem::take(&mut text), token));
    }
    let default = (String::new(), "1".to_owned());
    let mut out = String::new();
    for (index, number) in numbers.iter().enumerate() {
        let (before, token) = tokens.get(index).or(tokens.last()).unwrap_or(&default);
        // With more numbers than tokens, repeat the last token after its separator or a dot.
        match (index, before.as_str()) {
            (0, before) => out.push_str(before),
            (_, "") => out.push('.'),
            (index, before) if index < tokens.len() || tokens.len() > 1 => out.push_str(before),
            _ => out.push('.'),
        }
        out.push_str(&format_token(*number, token));
    }
    out.push_str(&text);
    out
}

fn format_token(number: u64, token: &str) -> String {
    match token {
        "a" | "A" if number > 0 => {
            let letters = letters(number);
            if token == "A" {
                letters
            } else {
                letters.to_lowercase()
            }
        }
        "i" | "I" if (1..=ROMAN_MAX).contains(&number) => {
            let numerals = roman(number);
            if token == "I" {
                numerals
            } else {
                numerals.to_lowercase()
            }
        }
        token => format!(
            "{number:0>width$}",
            width = token.chars().count().min(DIGITS_MAX)
        ),
    }
}

fn letters(mut number: u64) -> String {
    let mut letters = Vec::new();
    while number > 0 {
        number -= 1;
        let letter = u8::try_from(number % 26).unwrap_or_default();
        letters.push(char::from(b'A' + letter));
        number /= 26;
    }
    letters.iter().rev().collect()
}

fn roman(mut number: u64) -> String {
    const NUMERALS: &[(u64, &str)] = &[
        (1000, "M"),
        (900, "CM"),
        (500, "D"),
        (400, "CD"),
        (100, "C"),
        (90, "XC"),
        (50, "L"),
        (40, "XL"),
        (10, "X"),
        (9, "IX"),
        (5, "V"),
        (4, "IV"),
        (1, "I"),
    ];
    let mut out = String::new();
    for (value, numeral) in NUMERALS {
        while number >= *value {
            out.push_str(numeral);
            number -= value;
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::numbering;

    #[test]
    fn numberings_follow_their_format() {
        for (numbers, pattern, text) in [
            (&[3][..], "1", "3"),
            (&[3], "01. ", "03. "),
            (&[28], "A", "AB"),
            (&[4, 9], "I.i", "IV.ix"),
            (&[1, 2, 3], "1.1", "1.2.3"),
            (&[1, 2], "(a)", "(a.b)"),
            (&[0], "a", "0"),
        ] {
            assert_eq!(numbering(numbers, pattern), text, "{pattern}");
        }
    }
}
