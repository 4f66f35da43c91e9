/** Turns the names and descriptions of a schema into the text of a form. */

import { Code } from "@mantine/core";
import type { ReactNode } from "react";

const ACRONYMS = /^(acl|api|arn|http|id|ip|json|jwks|jwt|qos|sasl|soap|ssl|tls|ttl|uri|url|x509|xml|xsd|yaml)(s?)$/;

/** `redirectToURL` becomes "Redirect to URL". */
export function labelOf(name: string): string {
  const words = name
    .replace(/([a-z\d])([A-Z])|([A-Z])([A-Z][a-z])/g, "$1$3 $2$4")
    .toLowerCase()
    .split(/[ _-]+/)
    .map((word) => word.replace(ACRONYMS, (_all, acronym: string, plural: string) => acronym.toUpperCase() + plural));
  const text = words.join(" ").replace(/ ms$/, " (ms)");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Returns what one item of a list is called: "header" for `addHeaders`. */
export function nounOf(name: string): string {
  const last = labelOf(name).toLowerCase().split(" ").at(-1) ?? "";
  return /[^s]s$/.test(last) ? last.replace(/ies$/, "y").replace(/s$/, "") : "item";
}

/** Returns whether a text without a `contentMediaType` usually has several lines. */
export function isLongText(name: string): boolean {
  return /(script|schema|definition|specification|stylesheet|envelope|body|content|payload|template|source(json|yaml)|resolverParameter)$/i.test(
    name,
  );
}

/** Shows a description, whose only markup is backticks. */
export function Prose({ text }: { text: string }): ReactNode {
  return [...text.matchAll(/`([^`]+)`|[^`]+/g)].map(({ 0: plain, 1: code, index }) =>
    code ? (
      <Code key={index} fz="0.95em" px={3} py={0} c="inherit">
        {code}
      </Code>
    ) : (
      plain
    ),
  );
}
