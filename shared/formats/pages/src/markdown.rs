//! Turns Markdown into sanitised HTML.

use std::{borrow::Cow, collections::HashMap};

use ammonia::{Builder, UrlRelative, UrlRelativeEvaluate};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html::push_html};

use crate::{links::ID_PREFIX, unclosed::has_few_copies};

/// Returns the URL for a relative link, or `None` to keep the link.
pub(crate) type Resolve<'a> = &'a (dyn Fn(&str) -> Option<String> + Sync);

/// Maximum nesting of Markdown, and maximum number of raw HTML tags, which may all nest. An HTML parser takes time in
/// proportion to the depth for each tag.
const DEPTH_MAX: usize = 100;
const TAGS_MAX: usize = 10_000;
const OPTIONS: Options = Options::ENABLE_TABLES
    .union(Options::ENABLE_FOOTNOTES)
    .union(Options::ENABLE_STRIKETHROUGH);

/// Returns the HTML of `source`, without its front matter. Beyond the limits, that is its source as preformatted text.
pub(crate) fn html(source: &str, resolve: Resolve<'_>) -> String {
    let source = source.trim_start_matches('\u{feff}');
    let body = front_matter(source).map_or(source, |(_, body)| body);
    let mut events = Vec::from_iter(Parser::new_ext(body, OPTIONS));
    let preformatted = || format!("<pre>{}</pre>", ammonia::clean_text(source));
    if !is_within_limits(&events) {
        return preformatted();
    }
    name_headings(&mut events);
    let mut html = String::new();
    push_html(&mut html, events.into_iter());
    if !has_few_copies(&html) {
        return preformatted();
    }
    let mut sanitiser = Builder::default();
    for tag in ["h1", "h2", "h3", "h4", "h5", "h6", "div", "a"] {
        sanitiser.add_tag_attributes(tag, ["id"].as_slice());
    }
    sanitiser
        .add_tag_attributes("code", ["class"].as_slice())
        .add_tag_attributes("th", ["style"].as_slice())
        .add_tag_attributes("td", ["style"].as_slice())
        .filter_style_properties(["text-align"].into())
        .attribute_filter(|_tag, name, value| {
            let is_language =
                value.starts_with("language-") && !value.contains(char::is_whitespace);
            (name != "class" || is_language).then_some(value.into())
        })
        .id_prefix(Some(ID_PREFIX))
        .url_relative(UrlRelative::Custom(Box::new(Relative(resolve))));
    sanitiser.clean(&html).to_string()
}

/// Splits Markdown into its YAML front matter and the rest.
#[must_use]
pub fn front_matter(source: &str) -> Option<(&str, &str)> {
    let mut lines = source.split_inclusive('\n');
    let start = lines.next().filter(|line| line.trim_end() == "---")?.len();
    // Otherwise the first line is a horizontal rule.
    let is_content = |line: &&str| !line.trim().is_empty() && !line.starts_with('#');
    let (key, _) = lines.clone().find(is_content)?.split_once(':')?;
    if key.trim().contains(char::is_whitespace) {
        return None;
    }
    let mut end = start;
    for line in lines {
        if line.trim_end() == "---" {
            return Some((&source[start..end], &source[end + line.len()..]));
        }
        end += line.len();
    }
    None
}

struct Relative<'a>(Resolve<'a>);

impl<'a> UrlRelativeEvaluate<'a> for Relative<'a> {
    fn evaluate<'url>(&self, url: &'url str) -> Option<Cow<'url, str>> {
        Some(match url.strip_prefix('#') {
            Some(fragment) => format!("#{ID_PREFIX}{fragment}").into(),
            None => (self.0)(url).map_or(url.into(), Cow::Owned),
        })
    }
}

fn is_within_limits(events: &[Event<'_>]) -> bool {
    let (mut depth, mut tags) = (0_usize, 0);
    events.iter().all(|event| {
        match event {
            Event::Start(_) => depth += 1,
            Event::End(_) => depth = depth.saturating_sub(1),
            Event::Html(html) | Event::InlineHtml(html) => tags += html.matches('<').count(),
            _ => {}
        }
        depth <= DEPTH_MAX && tags <= TAGS_MAX
    })
}

/// Gives headings the IDs that GitHub does.
fn name_headings(events: &mut [Event<'_>]) {
    let (mut start, mut text, mut counts) = (None, String::new(), HashMap::<String, usize>::new());
    for at in 0..events.len() {
        match &events[at] {
            Event::Start(Tag::Heading { .. }) => (start, text) = (Some(at), String::new()),
            Event::Text(words) | Event::Code(words) if start.is_some() => text.push_str(words),
            Event::End(TagEnd::Heading(_)) => {
                let mut slug = text.to_lowercase().replace(' ', "-");
                slug.retain(|char| char.is_alphanumeric() || matches!(char, '-' | '_'));
                let count = counts.entry(slug.clone()).or_default();
                let name = if *count == 0 {
                    slug
                } else {
                    format!("{slug}-{count}")
                };
                *count += 1;
                if let Some(Event::Start(Tag::Heading { id, .. })) =
                    start.take().and_then(|at| events.get_mut(at))
                {
                    *id = Some(name.into());
                }
            }
            _ => {}
        }
    }
}
