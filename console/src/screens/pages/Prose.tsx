import DOMPurify from "dompurify";
import { type ReactNode, useMemo } from "react";
import classes from "./prose.module.css";

const OPTIONS = {
  USE_PROFILES: { html: true },
  FORBID_TAGS: ["style", "form", "input", "button"],
  FORBID_ATTR: ["style", "class"],
};

/** The HTML of a page. */
export function Prose({ html }: { html: string }): ReactNode {
  const __html = useMemo(() => DOMPurify.sanitize(html, OPTIONS), [html]);
  // biome-ignore lint/security/noDangerouslySetInnerHtml: It is sanitised above.
  return <div className={classes.prose} dangerouslySetInnerHTML={{ __html }} />;
}
