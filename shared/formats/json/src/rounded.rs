//! Carries the numbers that a float would round through code that has only floats.

use std::{
    borrow::Cow,
    collections::{HashMap, HashSet},
};

use crate::long_number::{fits_integer, numbers};

/// A float keeps every number with this many digits.
const EXACT_DIGITS: usize = f64::DIGITS as usize;

/// Returns whether reading a number as a 64-bit integer or float, and writing it again, changes its digits.
#[must_use]
pub fn is_rounded(number: &str) -> bool {
    let digits = |number: &str| {
        let mantissa = number.split(['e', 'E']).next().unwrap_or_default();
        mantissa
            .replace(['-', '.'], "")
            .trim_matches('0')
            .to_owned()
    };
    number.len() > EXACT_DIGITS
        && !fits_integer(number)
        && number.parse::<f64>().is_ok_and(|float| {
            !number.contains(['.', 'e', 'E']) || digits(number) != digits(&format!("{float:e}"))
        })
}

/// Turns the [rounded](is_rounded) numbers of a JSON text into strings.
#[must_use]
pub fn quote_rounded(text: &[u8]) -> Cow<'_, [u8]> {
    replace_numbers(text, |number| {
        is_rounded(number).then(|| format!("\"{number}\""))
    })
}

/// The [rounded](is_rounded) numbers of a JSON text, each with a nearby float that stands for nothing else in it.
#[derive(Debug)]
pub struct RoundedNumbers<'t> {
    text: &'t [u8],
    floats: HashMap<&'t str, f64>,
}

impl<'t> RoundedNumbers<'t> {
    /// Returns `None` if the text has no such number.
    #[must_use]
    pub fn of(text: &'t [u8]) -> Option<Self> {
        let all = || numbers(text, 0).map(|(_, number)| number);
        let mut rounded: Vec<(f64, &str)> = all()
            .filter(|number| is_rounded(number))
            .filter_map(|number| Some((number.parse().ok()?, number)))
            .collect();
        if rounded.is_empty() {
            return None;
        }
        let exact = all().filter(|number| !is_rounded(number));
        let taken: HashSet<u64> = exact
            .filter_map(|number| number.parse().ok().map(f64::to_bits))
            .collect();
        // In ascending order, each search for a free float continues the previous one.
        rounded
            .sort_unstable_by(|left, right| left.0.total_cmp(&right.0).then(left.1.cmp(right.1)));
        let mut floats = HashMap::new();
        let mut previous = f64::NEG_INFINITY;
        for (nearest, number) in rounded {
            floats.entry(number).or_insert_with(|| {
                previous = nearest.max(previous.next_up());
                while previous.is_finite() && taken.contains(&previous.to_bits()) {
                    previous = previous.next_up();
                }
                previous
            });
        }
        Some(Self { text, floats })
    }

    /// Returns the text with the floats in place of those numbers.
    #[must_use]
    pub fn substituted(&self) -> Cow<'t, [u8]> {
        replace_numbers(self.text, |number| {
            Some(format!("{:e}", self.floats.get(number)?))
        })
    }

    /// Returns a JSON text with the original digits in place of those floats.
    #[must_use]
    pub fn restored(&self, text: &[u8]) -> Vec<u8> {
        let originals = self
            .floats
            .iter()
            .map(|(number, float)| (float.to_bits(), *number));
        let originals: HashMap<u64, &str> = originals.collect();
        let original = |number: &str| {
            let float: f64 = number.parse().ok().filter(|_| !fits_integer(number))?;
            originals.get(&float.to_bits()).copied()
        };
        replace_numbers(text, original).into_owned()
    }
}

fn replace_numbers<T: AsRef<str>>(
    text: &[u8],
    replacement: impl Fn(&str) -> Option<T>,
) -> Cow<'_, [u8]> {
    let mut replaced = Vec::new();
    let mut copied = 0;
    for (range, number) in numbers(text, 0) {
        if let Some(other) = replacement(number) {
            replaced.extend_from_slice(&text[copied..range.start]);
            replaced.extend_from_slice(other.as_ref().as_bytes());
            copied = range.end;
        }
    }
    if copied == 0 {
        return Cow::Borrowed(text);
    }
    replaced.extend_from_slice(&text[copied..]);
    Cow::Owned(replaced)
}
