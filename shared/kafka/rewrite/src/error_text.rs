//! Names in the error messages of brokers: mapped to the client's names, or redacted if the client may not see them.

use std::borrow::Cow;

use tidegate_policy::{KafkaOperation, KafkaResource};

use crate::names::Names;

/// Replaces a name that the client may not see.
const REDACTED: &str = "<hidden>";

/// The words with which brokers introduce a name, as in "collides with existing topic: a_b".
const NOUNS: &[(&str, KafkaResource)] = &[
    ("topic", KafkaResource::Topic),
    ("topics", KafkaResource::Topic),
    ("partition", KafkaResource::Topic),
    ("partitions", KafkaResource::Topic),
    ("topic-partition", KafkaResource::Topic),
    ("group", KafkaResource::Group),
    ("groups", KafkaResource::Group),
    ("groupId", KafkaResource::Group),
    ("transactionalId", KafkaResource::TransactionalId),
];

const RESOURCES: [KafkaResource; 3] = [
    KafkaResource::Topic,
    KafkaResource::Group,
    KafkaResource::TransactionalId,
];

/// Rewrites an error message for the client. `subject` is the client's name of the resource that
/// the error is about: the client sent it, so it needs no permission to see it.
pub(crate) fn rewrite(message: &str, names: &Names, subject: &str) -> String {
    let mut rewritten = String::with_capacity(message.len());
    let mut introduced = None;
    let mut is_in_list = false;
    let mut rest = message;
    while let Some(start) = rest.find(is_name_character) {
        let (before, from_word) = rest.split_at(start);
        let end = from_word.find(|c| !is_name_character(c));
        let (word, after) = from_word.split_at(end.unwrap_or(from_word.len()));
        let is_introduced = !is_in_list || before.contains(',');
        let resource = introduced.filter(|_| is_introduced && looks_like_name(before, word, after));
        rewritten.push_str(before);
        match resource {
            Some(resource) => rewritten.push_str(&visible_name(word, resource, names, subject)),
            None => rewritten.push_str(&mapped_word(word, names)),
        }
        is_in_list = resource.is_some();
        introduced = resource.or_else(|| noun(word));
        rest = after;
    }
    rewritten.push_str(rest);
    rewritten
}

fn is_name_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

fn noun(word: &str) -> Option<KafkaResource> {
    let mut nouns = NOUNS.iter();
    let found = nouns.find(|(noun, _)| noun.eq_ignore_ascii_case(word));
    found.map(|(_, resource)| *resource)
}

/// Distinguishes a name after a noun from prose, as in "Topic authorization failed." and "partition
/// 3".
fn looks_like_name(before: &str, word: &str, after: &str) -> bool {
    let quotes = ['\'', '"'];
    let has_punctuation = word.trim_end_matches('.').contains(['.', '_', '-']);
    before.ends_with(quotes) && after.starts_with(quotes)
        || before.ends_with('=')
        || has_punctuation && word.parse::<i64>().is_err()
}

/// Returns the ways to read a word as a name and a suffix: the full stop of a sentence, or the number of a partition.
fn readings(word: &str) -> impl Iterator<Item = (&str, &str)> {
    let name = word.trim_end_matches('.');
    let partition = name.rsplit_once('-');
    let partition = partition.filter(|(_, number)| number.parse::<u32>().is_ok());
    let names = [Some(name), Some(word), partition.map(|(topic, _)| topic)];
    let names = names.into_iter().flatten();
    names.map(move |name| word.split_at(name.len()))
}

/// Returns the client's name for a word that is known to be a name, or [`REDACTED`].
fn visible_name<'a>(
    word: &'a str,
    resource: KafkaResource,
    names: &Names,
    subject: &str,
) -> Cow<'a, str> {
    let is_visible = |name: &str| {
        let describe = Some(KafkaOperation::Describe);
        names.to_client(resource, name, describe).is_some()
            || names.to_client(resource, name, None).as_deref() == Some(subject)
    };
    if readings(word).any(|(name, _)| is_visible(name)) {
        mapped(word, resource, names).map_or(Cow::Borrowed(word), Cow::Owned)
    } else {
        Cow::Borrowed(REDACTED)
    }
}

/// Returns the client's name for a word that may be a name of any kind, or else the word.
fn mapped_word<'a>(word: &'a str, names: &Names) -> Cow<'a, str> {
    let mut resources = RESOURCES.into_iter();
    let mapped = resources.find_map(|resource| mapped(word, resource, names));
    mapped.map_or(Cow::Borrowed(word), Cow::Owned)
}

/// Returns the word with the client's name in it; `None` if that changes nothing.
fn mapped(word: &str, resource: KafkaResource, names: &Names) -> Option<String> {
    readings(word).find_map(|(name, suffix)| {
        let mapped = names.to_client(resource, name, None)?;
        (mapped != name).then(|| format!("{mapped}{suffix}"))
    })
}
