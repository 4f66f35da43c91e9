import { Anchor } from "@mantine/core";
import type { Api } from "@portal/catalogue_pb";
import { type ReactNode, useState } from "react";
import { Html } from "../viewers/Html";

/** The description of an API in its heading. A long one begins with its first paragraph. */
export function Description({ api }: { api: Api }): ReactNode {
  const [isWhole, setIsWhole] = useState(false);
  if (!api.descriptionHtml) return null;
  const html = api.descriptionHtml.trim();
  const first = new DOMParser().parseFromString(html, "text/html").querySelector("body > p");
  const hasMore = Boolean(first?.previousElementSibling ?? first?.nextElementSibling);
  return (
    <>
      <Html html={first && hasMore && !isWhole ? first.outerHTML : html} />
      {hasMore && (
        <Anchor component="button" type="button" size="sm" aria-expanded={isWhole} onClick={() => setIsWhole(!isWhole)}>
          {isWhole ? "Show less" : "Show more"}
        </Anchor>
      )}
    </>
  );
}
