//! Finds the elements that a selector matches, in time linear in the size of the document.
//!
//! `scraper` matches the compound selectors. Combinators are applied here, from left to right with one pass each:
//! `scraper` would search backwards from every element, which is quadratic for `a ~ b`.

use std::collections::HashSet;

use scraper::{ElementRef, Html};

use super::selector::{Combinator, Compound, Selector};

/// Maximum number of siblings that the `:…-of-type` pseudo-classes of one compound selector may
/// visit.
const OF_TYPE_VISITS_MAX: usize = 64 * 1024 * 1024;

/// The elements of a document, in document order.
pub(super) struct Document<'t> {
    root: ElementRef<'t>,
    entries: Vec<Entry<'t>>,
}

/// An element with the indexes of its parent and its previous sibling.
struct Entry<'t> {
    element: ElementRef<'t>,
    parent: Option<usize>,
    previous: Option<usize>,
}

impl<'t> Document<'t> {
    pub(super) fn new(html: &'t Html) -> Self {
        let root = html.root_element();
        let mut entries: Vec<Entry<'t>> = Vec::new();
        for element in root.descendent_elements() {
            // The parent is the last entry or one of its ancestors; the one passed on the way up is the sibling.
            let (mut parent, mut previous) = (entries.len().checked_sub(1), None);
            while let Some(index) = parent
                && element.parent() != Some(*entries[index].element)
            {
                (parent, previous) = (entries[index].parent, parent);
            }
            entries.push(Entry {
                element,
                parent,
                previous,
            });
        }
        Self { root, entries }
    }

    /// Returns the elements that match a selector, in document order.
    ///
    /// # Errors
    /// The selector counts siblings by type, and there are too many types among them.
    pub(super) fn find(&self, selector: &Selector) -> Result<Vec<ElementRef<'t>>, String> {
        let mut found = vec![false; self.entries.len()];
        for path in &selector.0 {
            let mut matched: Option<Vec<bool>> = None;
            for (combinator, compound) in path {
                let mut next = self.matching(compound)?;
                if let Some(left) = matched {
                    for (is_match, is_related) in
                        next.iter_mut().zip(self.related(&left, *combinator))
                    {
                        *is_match &= is_related;
                    }
                }
                matched = Some(next);
            }
            for (known, new) in found.iter_mut().zip(matched.unwrap_or_default()) {
                *known |= new;
            }
        }
        let entries = self.entries.iter().zip(found);
        Ok(entries
            .filter_map(|(entry, is_found)| is_found.then_some(entry.element))
            .collect())
    }

    /// Returns for each element whether it matches a compound selector.
    fn matching(&self, compound: &Compound) -> Result<Vec<bool>, String> {
        if compound.of_type_count > 0
            && self.of_type_visits() > OF_TYPE_VISITS_MAX / compound.of_type_count
        {
            return Err("too many element types among siblings".to_owned());
        }
        // `select` skips the element that it starts from.
        let root = Some(self.root).filter(|root| compound.css.matches(root));
        let mut matches = root
            .into_iter()
            .chain(self.root.select(&compound.css))
            .peekable();
        let entries = self.entries.iter();
        Ok(entries
            .map(|entry| matches.next_if_eq(&entry.element).is_some())
            .collect())
    }

    /// Returns for each element whether a combinator relates it to one of the `left` elements.
    fn related(&self, left: &[bool], combinator: Combinator) -> Vec<bool> {
        let mut related = Vec::with_capacity(self.entries.len());
        for entry in &self.entries {
            // Parents and earlier siblings come first in the order of the document.
            related.push(match combinator {
                Combinator::Child => entry.parent.is_some_and(|index| left[index]),
                Combinator::Descendant => entry
                    .parent
                    .is_some_and(|index| left[index] || related[index]),
                Combinator::NextSibling => entry.previous.is_some_and(|index| left[index]),
                Combinator::SubsequentSibling => entry
                    .previous
                    .is_some_and(|index| left[index] || related[index]),
            });
        }
        related
    }

    /// Returns the cost of one `:…-of-type`: `scraper` visits the children of an element once per type among them.
    fn of_type_visits(&self) -> usize {
        let visits = self.entries.iter().map(|entry| {
            let children = entry.element.child_elements();
            let types: HashSet<_> = children.map(|child| child.value().name()).collect();
            types.len() * entry.element.children().count()
        });
        visits.sum()
    }
}
