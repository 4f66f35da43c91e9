import { convert } from "@asciidoctor/core";

/** Secure mode reads no files or URLs. Headings get the same IDs as in Markdown. */
const OPTIONS = { safe: "secure", attributes: { showtitle: "", "idprefix@": "doc-", "idseparator@": "-" } };

/** Converts AsciiDoc. The result is not sanitised. */
export async function toHtml(source: string): Promise<string> {
  return String(await convert(source, OPTIONS));
}
