//! Every fault of a configuration, though a policy stops at the first one it meets: what is wrong is taken out, and the
//! rest is compiled again.

use serde_json::Value;
use tidegate_policy::ConfigError;

/// Most faults that are looked for in one configuration.
const FAULTS_MAX: usize = 20;
/// What can stand in for a text that is wrong.
const STAND_INS: &[&str] = &["", "x", "1", "/"];

/// Compiles a configuration again and again until nothing is wrong with what is left of it.
pub(crate) fn every_fault(
    configuration: &Value,
    compile: &dyn Fn(&Value) -> Result<(), ConfigError>,
) -> Vec<ConfigError> {
    let mut rest = configuration.clone();
    let mut taken_out = Vec::new();
    let mut faults: Vec<ConfigError> = Vec::new();
    while faults.len() < FAULTS_MAX {
        let Err(error) = compile(&rest) else {
            break;
        };
        let place = Place::parse(&error.path);
        let path = place.before(&taken_out).to_string();
        // A fault that comes back, or one about what was taken out, says nothing new.
        let is_known = faults.iter().any(|known| known.path == path);
        let is_there = faults.is_empty() || place.is_in(&rest);
        if is_known || !is_there {
            break;
        }
        faults.push(ConfigError { path, ..error });
        if !take_out(&mut rest, &place, &mut taken_out, compile) {
            break;
        }
    }
    faults
}

/// A path in a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Place(Vec<Segment>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Segment {
    Member(String),
    Element(usize),
}

impl Place {
    fn parse(path: &str) -> Self {
        let parts = path.split(['.', '[']).filter(|part| !part.is_empty());
        Self(
            parts
                .map(|part| match part.strip_suffix(']').map(str::parse) {
                    Some(Ok(index)) => Segment::Element(index),
                    Some(Err(_)) | None => Segment::Member(part.to_owned()),
                })
                .collect(),
        )
    }

    fn is_in(&self, configuration: &Value) -> bool {
        let (depth, _) = self.deepest(configuration);
        depth > 0
    }

    /// How many segments lead to something, and what the last one of them leads to.
    fn deepest<'v>(&self, configuration: &'v Value) -> (usize, &'v Value) {
        let mut value = configuration;
        for (depth, segment) in self.0.iter().enumerate() {
            match segment.of(value) {
                Some(next) => value = next,
                None => return (depth, value),
            }
        }
        (self.0.len(), value)
    }

    /// The path as it was before elements in front of it were taken out of their lists.
    fn before(&self, taken_out: &[Self]) -> Self {
        let mut place = self.clone();
        for taken in taken_out.iter().rev() {
            let Some((Segment::Element(gone), list)) = taken.0.split_last() else {
                continue;
            };
            if place.0.starts_with(list)
                && let Some(Segment::Element(index)) = place.0.get_mut(list.len())
                && *index >= *gone
            {
                *index += 1;
            }
        }
        place
    }
}

impl std::fmt::Display for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        for (index, segment) in self.0.iter().enumerate() {
            match segment {
                Segment::Member(name) if index > 0 => write!(f, ".{name}")?,
                Segment::Member(name) => f.write_str(name)?,
                Segment::Element(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

impl Segment {
    fn of<'v>(&self, value: &'v Value) -> Option<&'v Value> {
        match self {
            Self::Member(name) => value.get(name),
            Self::Element(index) => value.get(index),
        }
    }

    fn of_mut<'v>(&self, value: &'v mut Value) -> Option<&'v mut Value> {
        match self {
            Self::Member(name) => value.get_mut(name),
            Self::Element(index) => value.get_mut(index),
        }
    }
}

/// Takes what is at `place` out: the innermost element of a list with it, else its text. False if nothing helps.
fn take_out(
    configuration: &mut Value,
    place: &Place,
    taken_out: &mut Vec<Place>,
    compile: &dyn Fn(&Value) -> Result<(), ConfigError>,
) -> bool {
    let (depth, _) = place.deepest(configuration);
    let existing = place.0.get(..depth).unwrap_or_default();
    let element = existing
        .iter()
        .rposition(|segment| matches!(segment, Segment::Element(_)));
    if let Some(at) = element
        && let Some((Segment::Element(index), list)) =
            existing.get(..=at).and_then(<[_]>::split_last)
        && let Some(Value::Array(items)) = at_mut(configuration, list)
        && *index < items.len()
    {
        items.remove(*index);
        taken_out.push(Place(existing[..=at].to_vec()));
        return true;
    }
    let is_text = at_mut(configuration, existing).is_some_and(|value| value.is_string());
    if !is_text {
        return false;
    }
    for stand_in in STAND_INS {
        if let Some(value) = at_mut(configuration, existing) {
            *value = Value::from(*stand_in);
        }
        let is_accepted = compile(configuration)
            .err()
            .is_none_or(|error| Place::parse(&error.path) != *place);
        if is_accepted {
            return true;
        }
    }
    false
}

fn at_mut<'v>(configuration: &'v mut Value, path: &[Segment]) -> Option<&'v mut Value> {
    path.iter()
        .try_fold(configuration, |value, segment| segment.of_mut(value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Takes texts without an exclamation mark; `name` must not be empty.
    fn compile(configuration: &Value) -> Result<(), ConfigError> {
        let refuse = |path: String, text: &Value| match text.as_str() {
            Some(text) if text.contains('!') => Err(ConfigError::new(path, text, "peace")),
            _ => Ok(()),
        };
        refuse("url".to_owned(), &configuration["url"])?;
        for (index, item) in configuration["items"]
            .as_array()
            .into_iter()
            .flatten()
            .enumerate()
        {
            refuse(format!("items[{index}].value"), &item["value"])?;
        }
        if configuration["name"] == "" {
            return Err(ConfigError::new("name", "nothing", "a name"));
        }
        refuse("name".to_owned(), &configuration["name"])
    }

    fn paths(configuration: &Value) -> Vec<String> {
        let faults = every_fault(configuration, &compile);
        faults.into_iter().map(|fault| fault.path).collect()
    }

    #[test]
    fn every_fault_is_found_at_its_place() {
        let configuration = json!({
            "url": "a!", "name": "b!",
            "items": [{"value": "c!"}, {"value": "d"}, {"value": "e!"}, {"value": "f!"}],
        });
        let expected = [
            "url",
            "items[0].value",
            "items[2].value",
            "items[3].value",
            "name",
        ];
        assert_eq!(paths(&configuration), expected);
        assert_eq!(paths(&json!({"url": "a", "name": ""})), ["name"]);
        assert_eq!(paths(&json!({"url": "a"})), [""; 0]);
    }

    #[test]
    fn a_fault_that_cannot_be_taken_out_ends_the_search() {
        let stubborn = |_: &Value| Err(ConfigError::new("a.b", "c", "d"));
        assert_eq!(every_fault(&json!({"a": {"b": "c"}}), &stubborn).len(), 1);
        assert_eq!(every_fault(&json!({}), &stubborn).len(), 1);
    }
}
