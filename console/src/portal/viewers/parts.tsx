/** Parts of the AsyncAPI viewer. */

import { marked } from "marked";
import { type ReactNode, useState } from "react";
import { Html } from "./Html";

/** Untrusted Markdown. */
export function Description({ text }: { text: string }): ReactNode {
  return text && <Html html={marked.parse(text, { async: false })} />;
}

interface Props {
  summary: ReactNode;
  startsOpen?: boolean;
  className?: string;
  children: ReactNode;
}

/** Renders its children only while it is open, so a schema may contain itself. */
export function Disclosure({ summary, startsOpen = false, className, children }: Props): ReactNode {
  const [isOpen, setIsOpen] = useState(startsOpen);
  return (
    <details className={className} open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>{summary}</summary>
      {isOpen && children}
    </details>
  );
}
