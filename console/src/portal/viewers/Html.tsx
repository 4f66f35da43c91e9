import { type ReactNode, useLayoutEffect, useRef } from "react";
import { useNavigate } from "react-router";
import { BASE } from "../paths";
import classes from "./prose.module.css";
import { sanitise } from "./sanitise";

interface Props {
  /** Untrusted. */
  html: string;
  /** The heading of a whole page, unless the HTML starts with its own. */
  title?: string;
}

export function Html({ html, title }: Props): ReactNode {
  const [ref, navigate] = [useRef<HTMLDivElement>(null), useNavigate()];
  useLayoutEffect(() => {
    const fragment = sanitise(html);
    if (title && fragment.firstElementChild?.tagName !== "H2")
      fragment.prepend(Object.assign(document.createElement("h2"), { textContent: title }));
    ref.current?.replaceChildren(fragment);
    // The browser has looked for the heading before it was there.
    [...(ref.current?.querySelectorAll("[id]") ?? [])]
      .find(({ id }) => `#${encodeURI(id)}` === location.hash)
      ?.scrollIntoView();
  }, [html, title, ref]);
  useLayoutEffect(() => {
    const follow = (event: MouseEvent) => {
      const href = event.target instanceof Element ? event.target.closest("a")?.getAttribute("href") : undefined;
      if (!href?.startsWith(`${BASE}/`) || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      void navigate(href.slice(BASE.length).replace(/^[/\\]+/, "/"));
    };
    const element = ref.current;
    element?.addEventListener("click", follow);
    return () => element?.removeEventListener("click", follow);
  }, [navigate, ref]);
  return <div ref={ref} className={classes.prose} data-page={title !== undefined || undefined} />;
}
