//! Documents and messages.

use serde_json::{Value, json};

use crate::{Reply, Wsdl};

const SHOP: &str = include_str!("../testdata/shop.wsdl");
const UPDATE: usize = 0;
const FIND: usize = 1;
const SORT: usize = 3;

/// Returns the envelope without its start tag, or the error.
fn encoded(operation: usize, input: &Value) -> String {
    let wsdl = Wsdl::parse(SHOP).unwrap();
    match wsdl.encode(&wsdl.operations[operation], input.clone()) {
        Ok(envelope) => envelope.splitn(3, '>').nth(2).unwrap().to_owned(),
        Err(error) => error.to_string(),
    }
}

fn decoded(operation: usize, body: &str) -> Result<Reply, String> {
    let wsdl = Wsdl::parse(SHOP).unwrap();
    let envelope = format!(
        "<e:Envelope xmlns:e='http://www.w3.org/2003/05/soap-envelope' \
         xmlns:i='http://www.w3.org/2001/XMLSchema-instance'><e:Body>{body}</e:Body></e:Envelope>"
    );
    let reply = wsdl.decode(&wsdl.operations[operation], &envelope);
    reply.map_err(|error| error.to_string())
}

#[test]
fn each_operation_of_each_port_has_a_method_and_a_path() {
    let wsdl = Wsdl::parse(SHOP).unwrap();
    let operations = wsdl.operations.iter();
    let routes = operations.map(|one| format!("{} {} {:?}", one.method, one.path, one.version));
    let expected = [
        "PUT /Items/Old/updateItem V11",
        "GET /Items/Old/findItem V11",
        "GET /Items/New/findItem V12",
        "POST /Sums/getSorted V11",
    ];
    assert_eq!(routes.collect::<Vec<_>>(), expected);
}

#[test]
fn requests_follow_the_order_and_namespaces_of_the_schema_and_are_escaped() {
    let input = json!({
        "{urn:x}note": {"@by": "\"a\"", "line": ["1", 2]},
        "part": [{"price": null, "name": "b", "weight": null}],
        "price": {"#text": 1e-7, "@currency": "EUR"},
        "name": "</name>&\r", "@id": "7", "soapHeader": {"token": "t"},
    });
    let expected = "<soap:Header><ns0:token>t</ns0:token></soap:Header><soap:Body><ns0:item id=\"7\">\
        <ns0:name>&lt;/name&gt;&amp;&#13;</ns0:name><ns0:price currency=\"EUR\">0.0000001</ns0:price>\
        <ns0:part><ns0:name>b</ns0:name><ns0:price xsi:nil=\"true\"/></ns0:part>\
        <note xmlns=\"urn:x\" by=\"&quot;a&quot;\"><line>1</line><line>2</line></note>\
        </ns0:item></soap:Body></soap:Envelope>";
    assert_eq!(encoded(UPDATE, &input), expected);

    let sorted = encoded(SORT, &json!({"numbers": [2]}));
    let expected = "<numbers xsi:type=\"ns0:Numbers\" enc:arrayType=\"ns1:int[1]\"><item xsi:type=\"ns1:int\">2</item>";
    assert!(sorted.contains(expected), "{sorted}");
}

#[test]
fn an_invalid_request_names_its_field() {
    for (operation, input, expected) in [
        (UPDATE, json!({}), "name: required"),
        (UPDATE, json!([]), "body: expected an object"),
        (
            UPDATE,
            json!({"name": "a", "part": [{"name": "b", "@id": 1.5}]}),
            "part[0].@id: expected a whole number",
        ),
        (
            UPDATE,
            json!({"name": "a", "a><b": 1}),
            "a><b: expected the name of an element",
        ),
        (
            UPDATE,
            json!({"name": "a", "@xmlns": "urn:x"}),
            "@xmlns: expected the name of an attribute",
        ),
        (UPDATE, json!({"name": "\0"}), "name: XML does not have"),
        (FIND, json!({"word": "a", "limt": 1}), "limt: unknown field"),
        (
            FIND,
            json!({"word": "a", "limit": ["1", "2"]}),
            "limit: expected a whole number",
        ),
    ] {
        let found = encoded(operation, &input);
        assert!(found.starts_with(expected), "{found}");
    }
}

#[test]
fn responses_have_the_types_of_the_schema() {
    let body = "<item id='7' i:type='x'><name>007</name><price currency='EUR'>1.50</price>\
        <part><name/><weight>INF</weight><price i:nil='true'/></part><more a='1'><b>1</b><b>2</b></more></item>";
    let expected = json!({
        "@id": 7, "name": "007", "price": {"@currency": "EUR", "#text": 1.5},
        "part": [{"name": "", "weight": "INF", "price": null}], "more": {"@a": "1", "b": ["1", "2"]},
    });
    assert_eq!(decoded(FIND, body), Ok(Reply::Output(expected)));
    let exact = json!({"price": {"#text": "0.12345678901234567890"}});
    let body = "<item><price>0.12345678901234567890</price></item>";
    assert_eq!(decoded(FIND, body), Ok(Reply::Output(exact)));

    let fault = "<e:Fault><e:Code><e:Value>e:Sender</e:Value></e:Code><e:Reason><e:Text>No</e:Text></e:Reason></e:Fault>";
    let expected = Reply::Fault {
        code: "Sender".to_owned(),
        message: "No".to_owned(),
        detail: Value::Null,
    };
    assert_eq!(decoded(FIND, fault), Ok(expected));
}

#[test]
fn references_of_the_soap_encoding_are_followed_within_limits() {
    let body = "<r><numbers href='#a'/></r><m id='a'><n>1</n><n href='#b'/></m><m id='b'>2</m>";
    let expected = Reply::Output(json!({"numbers": [1, 2]}));
    assert_eq!(decoded(SORT, body), Ok(expected));
    let cycle = "<r><x href='#a'/></r><m id='a'><x href='#a'/><x href='#a'/></m>";
    assert!(decoded(SORT, cycle).unwrap_err().contains("cyclic"));
}

#[test]
fn a_broken_document_is_reported_with_line_and_column() {
    let nested = "<a>".repeat(200);
    for (from, to, expected) in [
        (
            "<definitions ",
            "<!DOCTYPE d [<!ENTITY a 'b'>]><definitions ",
            "line 2, column 1: a document type",
        ),
        (
            "<types>",
            "<import location='other.wsdl'/><types>",
            "line 7, column 3: an import of \"other.wsdl\"",
        ),
        (
            "<x:simpleType ",
            "<x:include schemaLocation='a.xsd'/><x:simpleType ",
            "line 9, column 7: an import of",
        ),
        ("</types>", "</type>", "line 49, column 3: "),
        ("</definitions>", "", "line 88, column 1: "),
        ("<types>", "<u:types/><types>", "line 7, column 4: "),
        (
            "type=\"s:Size\"",
            "type=\"s:Sise\"",
            "line 25, column 25: the type \"Sise\"",
        ),
        (
            "type=\"s:Size\"",
            "type=\"u:Size\"",
            "line 25, column 25: the prefix",
        ),
        ("base=\"s:Named\"", "base=\"s:Item\"", "more levels"),
        ("<types>", nested.as_str(), "deeper nesting"),
        (
            "/soap/http",
            "/soap/jms",
            "line 2, column 1: no SOAP operation",
        ),
    ] {
        let found = Wsdl::parse(&SHOP.replace(from, to))
            .unwrap_err()
            .to_string();
        assert!(found.contains(expected), "{to}: {found}");
    }
}

#[test]
fn groups_that_multiply_are_rejected() {
    let group = |level: usize| {
        let next = format!("<x:group ref='s:g{}'/>", level + 1).repeat(9);
        let content = if level < 20 { next.as_str() } else { "" };
        format!("<x:group name='g{level}'><x:sequence>{content}</x:sequence></x:group>")
    };
    let groups: String = (0..=20).map(group).collect();
    let text = SHOP
        .replace("</x:schema>", &(groups + "</x:schema>"))
        .replace("<x:any ", "<x:group ref='s:g0'/><x:any ");
    assert_eq!(Wsdl::parse(&text).unwrap_err().found, "more nodes");
}
