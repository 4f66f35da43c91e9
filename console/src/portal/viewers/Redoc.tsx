import { useMantineTheme } from "@mantine/core";
import { type ReactNode, useEffect, useRef, useState } from "react";
import redoc from "redoc/bundles/redoc.standalone.js";
import type { JsonObject } from "@/editor/json";
import classes from "./redoc.module.css";

export default function Redoc({ document }: { document: JsonObject }): ReactNode {
  const ref = useRef<HTMLDivElement>(null);
  const [isLoaded, setIsLoaded] = useState(false);
  const { colors, primaryColor, fontFamily, fontFamilyMonospace } = useMantineTheme();
  const main = colors[primaryColor]?.[9];
  useEffect(() => {
    const element = ref.current?.appendChild(window.document.createElement("div"));
    const theme = {
      colors: { primary: { main }, http: { get: "#1864ab", post: "#1b6b2c", put: "#9a3412", delete: "#a61e1e" } },
      typography: {
        fontFamily,
        headings: { fontFamily, fontWeight: "600" },
        code: { fontFamily: fontFamilyMonospace },
      },
      spacing: { sectionHorizontal: 20, sectionVertical: 12 },
      // The page is too narrow for samples beside the text.
      breakpoints: { small: "64rem", medium: "1000rem", large: "1000rem" },
      sidebar: { width: "200px" },
    };
    // Its search runs in a worker from a `blob:` URL, which the content security policy forbids.
    const options = { sanitize: true, disableSearch: true, hideDownloadButtons: true, nativeScrollbars: true, theme };
    // It changes the document.
    if (element) redoc.init(structuredClone(document), options, element, () => setIsLoaded(true));
    return () => element?.remove();
  }, [document, main, fontFamily, fontFamilyMonospace]);
  return <div ref={ref} className={classes.redoc} aria-busy={!isLoaded} />;
}
