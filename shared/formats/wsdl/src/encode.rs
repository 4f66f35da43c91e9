//! Writes the envelope of a request from its JSON form.

use serde_json::{Map, Value};

use crate::{
    Complex, Field, HEADER_KEY, MessageError, Operation, Scalar, SoapVersion, TEXT_KEY, Type, Wsdl,
    xml::{self, XSI},
};

/// Maximum size of an envelope in bytes.
const ENVELOPE_BYTES_MAX: usize = 16 * 1024 * 1024;

type Object = Map<String, Value>;
type Written = Result<(), MessageError>;

impl Wsdl {
    /// Returns the JSON form of a request from query parameters. Those that the operation does not have are ignored:
    /// they may be for the gateway.
    pub fn input_of_query<'q>(
        &self,
        operation: &Operation,
        parameters: impl Iterator<Item = (&'q str, &'q str)>,
    ) -> Value {
        let input = self.complex(operation.input.content);
        let mut object = Object::new();
        for (name, value) in parameters {
            if input.is_some_and(|input| input.field(name).is_some()) {
                crate::decode::append(&mut object, name, value.into());
            }
        }
        Value::Object(object)
    }

    /// Returns the envelope that calls an operation.
    ///
    /// # Errors
    /// Names the first field that is missing, unknown or of another type.
    pub fn encode(&self, operation: &Operation, mut input: Value) -> Result<String, MessageError> {
        let (version, message) = (operation.version, &operation.input);
        let mut writer = Writer {
            wsdl: self,
            xml: format!(
                "<?xml version=\"1.0\" encoding=\"UTF-8\"?><soap:Envelope xmlns:soap=\"{}\" xmlns:xsi=\"{XSI}\"{}>",
                version.envelope(),
                self.declarations
            ),
            encoding: None,
        };
        if let Some(header) = operation.header
            && let Some(given) = input
                .as_object_mut()
                .and_then(|all| all.shift_remove(HEADER_KEY))
            && !given.is_null()
        {
            let written = writer.element(&wrapper("soap:Header", header), &given, "");
            written.map_err(|error| error.under(HEADER_KEY))?;
        }
        writer.encoding = message.is_encoded.then_some(version);
        let uri = version.encoding();
        let style = format!(" xmlns:enc=\"{uri}\" soap:encodingStyle=\"{uri}\"");
        let style = if message.is_encoded { &style } else { "" };
        match &message.wrapper {
            Some(tag) => {
                writer.xml.push_str("<soap:Body>");
                writer.element(&wrapper(tag, message.content), &input, style)?;
                writer.xml.push_str("</soap:Body>");
            }
            None => writer.element(&wrapper("soap:Body", message.content), &input, style)?,
        }
        Ok(writer.xml + "</soap:Envelope>")
    }
}

fn wrapper(tag: &str, content: Type) -> Field {
    Field::optional("", tag.to_owned(), content)
}

/// Recurses as deep as the JSON is nested, which its parser limits.
struct Writer<'w> {
    wsdl: &'w Wsdl,
    xml: String,
    /// Present if values state their types, as the SOAP encoding requires.
    encoding: Option<SoapVersion>,
}

/// A value of an object with its field; with `None`, a wildcard allows it.
type Entry<'v> = (&'v str, Option<&'v Field>, &'v Value);

impl Writer<'_> {
    /// Writes one element. `attributes` is XML.
    fn element(&mut self, field: &Field, value: &Value, attributes: &str) -> Written {
        if self.xml.len() > ENVELOPE_BYTES_MAX {
            let cause = format!("the envelope exceeds {ENVELOPE_BYTES_MAX} bytes");
            return Err(MessageError::new(cause));
        }
        self.xml.extend(["<", &field.tag, attributes]);
        if value.is_null() && field.is_nillable {
            self.xml.push_str(" xsi:nil=\"true\"/>");
            return Ok(());
        }
        if let Some(name) = field.type_tag.as_ref().filter(|_| self.encoding.is_some()) {
            self.xml.extend([" xsi:type=\"", name, "\""]);
        }
        let wsdl = self.wsdl;
        match (wsdl.complex(field.content), value) {
            (Some(array), _) if array.is_array => self.array(array, value)?,
            (Some(complex), Value::Object(object)) => self.object(Some(complex), object)?,
            (Some(complex), _) => match complex.field(TEXT_KEY) {
                Some(text) if complex.required.is_empty() => {
                    self.xml.push('>');
                    self.text(text.content, value)?;
                }
                _ => return Err(MessageError::new("expected an object")),
            },
            (None, Value::Object(object)) if field.content == Type::Any => {
                self.object(None, object)?;
            }
            (None, _) => {
                self.xml.push('>');
                self.text(field.content, value)?;
            }
        }
        self.xml.extend(["</", &field.tag, ">"]);
        Ok(())
    }

    fn text(&mut self, content: Type, value: &Value) -> Written {
        let scalar = self.wsdl.scalar(content).unwrap_or(Scalar::Text);
        let text = scalar.write(value).map_err(MessageError::new)?;
        xml::escape(&text, &mut self.xml).map_err(|character| {
            MessageError::new(format!("XML does not have the character {character:?}"))
        })
    }

    /// Writes the attributes, the end of the start tag, and the content.
    fn object(&mut self, complex: Option<&Complex>, object: &Object) -> Written {
        let (attributes, content): (Vec<_>, Vec<_>) = entries(complex, object)?
            .into_iter()
            .partition(|(key, ..)| key.starts_with('@'));
        for (key, field, value) in attributes {
            let written = self.attribute(key, field, value);
            written.map_err(|error| error.under(key))?;
        }
        self.xml.push('>');
        for (key, field, value) in content {
            let written = match field {
                _ if key == TEXT_KEY => {
                    self.text(field.map_or(Type::Any, |one| one.content), value)
                }
                Some(field) if field.is_repeated => self.elements(field, value, ""),
                Some(field) => self.element(field, value, ""),
                None => self.undeclared(key, value),
            };
            written.map_err(|error| error.under(key))?;
        }
        Ok(())
    }

    fn attribute(&mut self, key: &str, field: Option<&Field>, value: &Value) -> Written {
        let name = field.map_or(&key[1..], |field| field.tag.as_str());
        if field.is_none() && name != "xml:lang" && (!xml::is_name(name) || name == "xmlns") {
            return Err(MessageError::new("expected the name of an attribute"));
        }
        self.xml.extend([" ", name, "=\""]);
        self.text(field.map_or(Type::Any, |field| field.content), value)?;
        self.xml.push('"');
        Ok(())
    }

    /// Writes an element for each item of a list, or for a single value.
    fn elements(&mut self, field: &Field, value: &Value, attributes: &str) -> Written {
        let Value::Array(items) = value else {
            return self.element(field, value, attributes);
        };
        for (index, item) in items.iter().enumerate() {
            let written = self.element(field, item, attributes);
            written.map_err(|error| error.under(&format!("[{index}]")))?;
        }
        Ok(())
    }

    /// Writes what a wildcard allows. `{uri}name` sets the default namespace, which nested elements inherit.
    fn undeclared(&mut self, key: &str, value: &Value) -> Written {
        let qualified = key.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let (mut declaration, mut name) = (String::new(), key);
        let mut is_valid = true;
        if let Some((uri, local)) = qualified {
            declaration.push_str(" xmlns=\"");
            is_valid = xml::escape(uri, &mut declaration).is_ok();
            declaration.push('"');
            name = local;
        }
        if !is_valid || !xml::is_name(name) {
            let expected = "expected the name of an element, or {namespace}name";
            return Err(MessageError::new(expected));
        }
        let field = Field {
            is_nillable: true,
            ..wrapper(name, Type::Any)
        };
        self.elements(&field, value, &declaration)
    }

    fn array(&mut self, array: &Complex, value: &Value) -> Written {
        let (Some(item), Value::Array(items)) = (array.fields.first(), value) else {
            return Err(MessageError::new("expected a list"));
        };
        let count = items.len();
        self.xml += &match (self.encoding, &item.type_tag) {
            (Some(SoapVersion::V11), Some(name)) => format!(" enc:arrayType=\"{name}[{count}]\">"),
            (Some(SoapVersion::V12), Some(name)) => {
                format!(" enc:itemType=\"{name}\" enc:arraySize=\"{count}\">")
            }
            _ => ">".to_owned(),
        };
        self.elements(item, value, "")
    }
}

/// Returns the values of an object in the order of the schema, and then those of wildcards. `null` leaves out a field
/// that cannot be nil.
fn entries<'v>(
    complex: Option<&'v Complex>,
    object: &'v Object,
) -> Result<Vec<Entry<'v>>, MessageError> {
    let mut entries = Vec::new();
    for (key, value) in object {
        let position = complex.and_then(|complex| complex.positions.get(key).copied());
        let field = complex.and_then(|complex| complex.fields.get(position?));
        if field.is_none() && complex.is_some_and(|complex| !complex.is_open) {
            return Err(MessageError::new("unknown field").under(key));
        }
        if !value.is_null() || field.is_some_and(|field| field.is_nillable) {
            entries.push((position.unwrap_or(usize::MAX), (key.as_str(), field, value)));
        }
    }
    let required = complex.into_iter().flat_map(|complex| {
        let positions = complex.required.iter();
        positions.filter_map(|position| complex.fields.get(*position))
    });
    for field in required {
        let value = object.get(&field.key);
        if value.is_none_or(|value| value.is_null() && !field.is_nillable) {
            return Err(MessageError::new("required").under(&field.key));
        }
    }
    entries.sort_by_key(|(position, _)| *position);
    Ok(entries.into_iter().map(|(_, entry)| entry).collect())
}
