/** Returns the first paragraph of a description as text. The parsed document loads and runs nothing. */
export function firstParagraph(html: string): string {
  const { body } = new DOMParser().parseFromString(html, "text/html");
  return (body.querySelector("p") ?? body).textContent.trim();
}
