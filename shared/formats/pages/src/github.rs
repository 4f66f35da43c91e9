//! The parts of GitHub's Markdown that the parser leaves out: bare addresses, and the titles of alerts.

use linkify::{LinkFinder, LinkKind};
use pulldown_cmark::{BlockQuoteKind, Event, LinkType, Tag, TagEnd};

/// Adds them to events in which adjacent texts are merged.
pub(crate) fn extended(events: Vec<Event<'_>>) -> Vec<Event<'_>> {
    let (mut extended, mut enclosing) = (Vec::with_capacity(events.len()), 0_usize);
    let is_tag = |html: &str, starts: [&str; 4]| {
        starts.iter().any(|start| {
            html.get(..start.len())
                .is_some_and(|own| own.eq_ignore_ascii_case(start))
        })
    };
    for event in events {
        match &event {
            // In these, an address stays text.
            Event::Start(Tag::Link { .. } | Tag::Image { .. } | Tag::CodeBlock(_)) => {
                enclosing += 1
            }
            Event::InlineHtml(html)
                if is_tag(html, ["<a ", "<a>", "<code ", "<code>"]) && !html.ends_with("/>") =>
            {
                enclosing += 1
            }
            Event::End(TagEnd::Link | TagEnd::Image | TagEnd::CodeBlock) => {
                enclosing = enclosing.saturating_sub(1)
            }
            Event::InlineHtml(html) if is_tag(html, ["</a ", "</a>", "</code ", "</code>"]) => {
                enclosing = enclosing.saturating_sub(1)
            }
            Event::End(
                TagEnd::Paragraph | TagEnd::Heading(_) | TagEnd::Item | TagEnd::TableCell,
            ) => enclosing = 0,
            Event::Text(text)
                if enclosing == 0
                    && ["://", "www.", "@"].iter().any(|mark| text.contains(mark)) =>
            {
                add_links(text, &mut extended);
                continue;
            }
            Event::Start(Tag::BlockQuote(Some(kind))) => {
                let title = Event::Html(format!("<p><strong>{}</strong></p>", title(*kind)).into());
                extended.extend([event, title]);
                continue;
            }
            _ => {}
        }
        extended.push(event);
    }
    extended
}

fn title(kind: BlockQuoteKind) -> &'static str {
    match kind {
        BlockQuoteKind::Note => "Note",
        BlockQuoteKind::Tip => "Tip",
        BlockQuoteKind::Important => "Important",
        BlockQuoteKind::Warning => "Warning",
        BlockQuoteKind::Caution => "Caution",
    }
}

fn add_links(text: &str, events: &mut Vec<Event<'_>>) {
    for span in LinkFinder::new().url_must_have_scheme(false).spans(text) {
        let written = span.as_str();
        let scheme = match span.kind() {
            Some(LinkKind::Email) => Some("mailto:"),
            Some(_) if written.starts_with("www.") => Some("http://"),
            Some(_) if written.starts_with("http://") || written.starts_with("https://") => {
                Some("")
            }
            _ => None,
        };
        let link = scheme.map(|scheme| Tag::Link {
            link_type: LinkType::Autolink,
            dest_url: format!("{scheme}{written}").into(),
            title: "".into(),
            id: "".into(),
        });
        events.extend(link.map(Event::Start));
        events.push(Event::Text(written.to_owned().into()));
        events.extend(scheme.map(|_| Event::End(TagEnd::Link)));
    }
}
