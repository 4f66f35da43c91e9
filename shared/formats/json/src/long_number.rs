//! Finds the digits of the numbers that `serde_json` rounds.

use std::{iter, ops::Range};

/// Returns whether a float may come from an integer that does not fit 64 bits.
pub(crate) fn is_long(number: f64) -> bool {
    number.abs() >= 9_223_372_036_854_775_808.0
}

/// Returns the next number that the parser presents as a [long](is_long) float. `at` is outside any string.
pub(crate) fn find(text: &str, at: usize) -> Option<Range<usize>> {
    numbers(text.as_bytes(), at)
        .find(|(_, number)| !fits_integer(number) && number.parse().is_ok_and(is_long))
        .map(|(range, _)| range)
}

pub(crate) fn fits_integer(number: &str) -> bool {
    number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok()
}

/// Returns the numbers of a JSON text with their positions. `at` is outside any string.
pub(crate) fn numbers(text: &[u8], mut at: usize) -> impl Iterator<Item = (Range<usize>, &str)> {
    let mut is_in_string = false;
    iter::from_fn(move || {
        loop {
            let start = at;
            at += 1;
            match text.get(start)? {
                b'\\' => at += 1,
                b'"' => is_in_string = !is_in_string,
                b'-' | b'0'..=b'9' if !is_in_string => {
                    let rest = text[at..].iter();
                    at += rest
                        .take_while(|byte| b"0123456789+-.eE".contains(byte))
                        .count();
                    return Some((start..at, str::from_utf8(&text[start..at]).ok()?));
                }
                _ => {}
            }
        }
    })
}
