//! The parameters of a signature: draft-cavage-http-signatures-12 §2.1.

use std::borrow::Cow;

use super::signing::{FIELDS_MAX, Field};

/// Maximum size of the signature header, in bytes.
const SIGNATURE_BYTES_MAX: usize = 8 * 1024;

/// Maximum number of parameters; a signature has seven.
const PARAMETERS_MAX: usize = 32;

const SCHEME: &str = "signature ";

/// Signature parameters as sent by the client.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct SignatureParams<'t> {
    pub(super) key_id: &'t str,
    pub(super) algorithm: &'t str,
    pub(super) signature: &'t str,
    pub(super) fields: Vec<Field>,
    /// Seconds since the Unix epoch, as written.
    pub(super) created: Option<&'t str>,
    /// Seconds since the Unix epoch, maybe with a fraction, as written.
    pub(super) expires: Option<&'t str>,
}

impl<'t> SignatureParams<'t> {
    /// Parses the parameters, skipping the scheme name if present.
    ///
    /// # Errors
    /// Returns a description of the syntax error.
    pub(super) fn parse(text: &'t str, is_strict: bool) -> Result<Self, &'static str> {
        if text.len() > SIGNATURE_BYTES_MAX {
            return Err("too long");
        }
        let text = text.trim();
        let text = match text.split_at_checked(SCHEME.len()) {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case(SCHEME) => rest,
            _ => text,
        };
        let parameters = if !is_strict && !text.contains('"') {
            parse_unquoted(text)?
        } else {
            parse_quoted(text)?
        };
        let text_of = |name: &str| {
            let found = parameters.iter().find(|found| found.name == name);
            found.filter(|found| found.is_text || !is_strict)
        };
        let number_of = |name: &str| parameters.iter().find(|found| found.name == name);
        let names = text_of("headers").map_or("date", |found| found.value);
        let fields: Vec<Field> = names
            .split_ascii_whitespace()
            .take(FIELDS_MAX + 1)
            .map(|name| Field::parse(name).ok_or("an unknown name in headers"))
            .collect::<Result<_, _>>()?;
        if fields.is_empty() || fields.len() > FIELDS_MAX {
            return Err("no headers or too many");
        }
        Ok(Self {
            key_id: text_of("keyid").ok_or("no keyId")?.value,
            algorithm: text_of("algorithm").ok_or("no algorithm")?.value,
            signature: text_of("signature").ok_or("no signature")?.value,
            fields,
            created: number_of("created").map(|found| found.value),
            expires: number_of("expires").map(|found| found.value),
        })
    }
}

#[derive(Debug)]
struct Parameter<'t> {
    name: Cow<'t, str>,
    value: &'t str,
    is_text: bool,
}

/// Parses comma-separated `name="text"` and `name=number` pairs. Names must be unique.
fn parse_quoted(text: &str) -> Result<Vec<Parameter<'_>>, &'static str> {
    let mut parameters: Vec<Parameter<'_>> = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() {
        let (name, tail) = rest.split_once('=').ok_or("a parameter without a value")?;
        let tail = tail.trim_start();
        let (value, tail, is_text) = match tail.strip_prefix('"') {
            Some(tail) => {
                let (value, tail) = tail.split_once('"').ok_or("unterminated quote")?;
                (value, tail, true)
            }
            None => {
                let end = tail.find(',').unwrap_or(tail.len());
                (tail[..end].trim(), &tail[end..], false)
            }
        };
        add(&mut parameters, name, value, is_text)?;
        rest = tail.trim_start();
        if !rest.is_empty() {
            rest = rest
                .strip_prefix(',')
                .ok_or("no comma between parameters")?
                .trim_start();
        }
    }
    Ok(parameters)
}

/// `name=value` without quotes, separated by commas.
fn parse_unquoted(text: &str) -> Result<Vec<Parameter<'_>>, &'static str> {
    let mut parameters = Vec::new();
    for pair in text.split(',').filter(|pair| !pair.trim().is_empty()) {
        let (name, value) = pair.split_once('=').ok_or("a parameter without a value")?;
        add(&mut parameters, name, value.trim(), true)?;
    }
    Ok(parameters)
}

fn add<'t>(
    parameters: &mut Vec<Parameter<'t>>,
    name: &'t str,
    value: &'t str,
    is_text: bool,
) -> Result<(), &'static str> {
    let name = match name.trim() {
        lower if !lower.bytes().any(|byte| byte.is_ascii_uppercase()) => Cow::Borrowed(lower),
        mixed => Cow::Owned(mixed.to_ascii_lowercase()),
    };
    if parameters.len() >= PARAMETERS_MAX || parameters.iter().any(|existing| existing.name == name)
    {
        return Err("too many or duplicate parameters");
    }
    parameters.push(Parameter {
        name,
        value,
        is_text,
    });
    Ok(())
}
