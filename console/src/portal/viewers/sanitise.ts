import DOMPurify from "dompurify";

/** Returns HTML without scripts, styles, forms and content of other servers. Its headings are one level lower. */
export function sanitise(html: string): DocumentFragment {
  const fragment =
    DOMPurify.sanitize(html, {
      USE_PROFILES: { html: true },
      FORBID_TAGS: ["style", "form", "button", "select", "textarea", "audio", "video", "source", "track", "dialog"],
      FORBID_ATTR: ["style", "srcset", "background", "popover", "tabindex"],
      RETURN_DOM_FRAGMENT: true,
    }) ?? new DocumentFragment();
  const create = (tag: string, properties: object) =>
    Object.assign(fragment.ownerDocument.createElement(tag), properties);
  for (const input of fragment.querySelectorAll("input")) input.replaceWith(markOf(input));
  for (const image of fragment.querySelectorAll("img")) {
    const source = image.getAttribute("src") ?? "";
    if (source.startsWith("data:image/") || isLocal(source)) continue;
    const textContent = image.alt || source;
    const isLink = /^(https?:)?\/\//i.test(source) && !image.closest("a");
    image.replaceWith(isLink ? create("a", { href: source, textContent }) : textContent);
  }
  for (const link of fragment.querySelectorAll("a")) {
    if (!isLocal(link.getAttribute("href") ?? ""))
      Object.assign(link, { target: "_blank", rel: "noopener noreferrer" });
  }
  for (const heading of fragment.querySelectorAll("h1, h2, h3, h4, h5")) {
    const lower = create(`h${Number(heading.tagName[1]) + 1}`, heading.id ? { id: heading.id } : {});
    lower.append(...heading.childNodes);
    heading.replaceWith(lower);
  }
  // They scroll sideways, also by keyboard.
  for (const block of fragment.querySelectorAll<HTMLElement>("pre, table")) block.tabIndex = 0;
  return fragment;
}

function isLocal(url: string): boolean {
  return URL.parse(url, location.href)?.origin === location.origin;
}

/** Task lists have checkboxes. */
function markOf({ type, checked }: HTMLInputElement): string {
  if (type !== "checkbox") return "";
  return checked ? "☑" : "☐";
}
