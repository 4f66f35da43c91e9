/** Shows a JSON Schema or an Avro record as a list of fields. */

import { Text } from "@mantine/core";
import type { ReactNode } from "react";
import { isObject, type Json, type JsonObject, listAt, stringifyJson, textAt } from "@/editor/json";
import classes from "./asyncapi.module.css";
import { entriesOf, resolve } from "./outline";
import { Description, Disclosure } from "./parts";

const CONSTRAINTS = ["const", "enum", "symbols", "default", "minimum", "maximum", "minLength", "maxLength", "pattern"];
const COMBINATIONS = { allOf: "All of", oneOf: "One of", anyOf: "Any of" };

interface Props {
  document: JsonObject;
  schema: Json | undefined;
}

export function Schema({ document, schema }: Props): ReactNode {
  const outer = resolve(document, schema);
  // AsyncAPI 3 wraps schemas of other formats.
  const resolved = outer.schemaFormat ? resolve(document, outer.schema) : outer;
  const fields = fieldsOf(document, resolved);
  return (
    <div className={classes.fields}>
      {(fields.length > 0 ? fields : [["", resolved] as const]).map(([name, field]) => (
        <Field
          key={name}
          document={document}
          name={name}
          field={field}
          isRequired={listAt(resolved, "required").includes(name)}
        />
      ))}
    </div>
  );
}

function fieldsOf(document: JsonObject, schema: JsonObject): [string, JsonObject][] {
  const avro = listAt(schema, "fields")
    .filter(isObject)
    .map((field): [string, JsonObject] => [
      textAt(field, "name"),
      { ...field, ...(isObject(field.type) && field.type) },
    ]);
  const combined = Object.entries(COMBINATIONS).flatMap(([keyword, label]) =>
    listAt(schema, keyword).map((item, index): [string, JsonObject] => [
      `${label}, ${index + 1}`,
      resolve(document, item),
    ]),
  );
  const items = schema.items
    ? entriesOf(document, { "Each item": isObject(schema.items) ? schema.items : { type: schema.items } })
    : [];
  return [...entriesOf(document, schema.properties), ...avro, ...combined, ...items];
}

interface FieldProps {
  document: JsonObject;
  name: string;
  field: JsonObject;
  isRequired: boolean;
}

function Field({ document, name, field, isRequired }: FieldProps): ReactNode {
  const types = [field.type ?? []].flat().map((type) => (isObject(type) ? textAt(type, "type") : String(type)));
  const notes = [types.join(" or ") || textAt(field, "$ref"), textAt(field, "format"), isRequired && "required"];
  const heading = (
    <>
      {name && <code>{name}</code>}{" "}
      <Text component="span" size="xs" c="dimmed">
        {notes.filter(Boolean).join(" · ")}
      </Text>
    </>
  );
  return (
    <div className={classes.field}>
      {fieldsOf(document, field).length > 0 ? (
        <Disclosure summary={heading}>
          <Schema document={document} schema={field} />
        </Disclosure>
      ) : (
        heading
      )}
      <Description text={textAt(field, "description") || textAt(field, "doc")} />
      {CONSTRAINTS.filter((keyword) => field[keyword] !== undefined).map((keyword) => (
        <Text key={keyword} size="xs" c="dimmed">
          {keyword}: {stringifyJson(field[keyword])}
        </Text>
      ))}
    </div>
  );
}
