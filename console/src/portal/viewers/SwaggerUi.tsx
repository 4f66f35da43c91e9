import "swagger-ui-dist/swagger-ui.css";
import "./swagger.css";
import { Alert } from "@mantine/core";
import type { Api } from "@portal/catalogue_pb";
import { type ReactNode, useEffect, useEffectEvent, useRef } from "react";
import render from "swagger-ui-dist/swagger-ui-bundle.js";
import type { JsonObject } from "@/editor/json";
import { OAUTH2_REDIRECT } from "../paths";
import { CredentialInputs, useCredentials } from "./Credentials";
import { isBelow } from "./isolate";

const METHODS = ["get", "put", "post", "delete", "options", "head", "patch", "trace"];

interface Props {
  document: JsonObject;
  /** The `configuration` of the page. */
  settings: Record<string, string>;
  /** The servers that get the visitor's credentials. */
  urls: string[];
  api?: Api;
  mayTry: boolean;
}

interface Request {
  url: string;
  headers: Record<string, string>;
}

/** Swagger UI leaves some inputs without a name, and its blocks of code out of the keyboard's reach. */
function repairAccessibility(root: HTMLElement): void {
  for (const input of root.querySelectorAll(":is(select, textarea):not([aria-label])")) {
    const parameter = input.closest("[data-param-name]")?.getAttribute("data-param-name");
    const other = input.tagName === "SELECT" ? "Example" : "Request body";
    input.setAttribute("aria-label", input.closest(".servers") ? "Server" : (parameter ?? other));
  }
  for (const block of root.querySelectorAll<HTMLElement>("pre.microlight:not([tabindex])")) block.tabIndex = 0;
}

export default function SwaggerUi({ document, settings, urls, api, mayTry }: Props): ReactNode {
  const [ref, credentials] = [useRef<HTMLDivElement>(null), useCredentials(api)];
  // A document must not make the browser send the portal's session.
  const intercept = useEffectEvent((request: Request) => ({
    ...request,
    credentials: "omit",
    headers: { ...request.headers, ...(isBelow(request.url, urls) && credentials.headers) },
  }));
  useEffect(() => {
    const domNode = ref.current?.appendChild(window.document.createElement("div"));
    const isOn = (name: string) => settings[name] === "true";
    const tagsMax = Number(settings.maxDisplayedTags);
    render({
      domNode,
      spec: document,
      validatorUrl: null,
      supportedSubmitMethods: mayTry ? METHODS : [],
      requestInterceptor: (request: Request) => intercept(request),
      oauth2RedirectUrl: location.origin + OAUTH2_REDIRECT,
      docExpansion: settings.docExpansion?.toLowerCase() || "list",
      displayOperationId: isOn("displayOperationId"),
      filter: isOn("enableFiltering"),
      showExtensions: isOn("showExtensions"),
      showCommonExtensions: isOn("showCommonExtensions"),
      maxDisplayedTags: tagsMax > 0 ? tagsMax : -1,
      syntaxHighlight: { activated: !isOn("disableSyntaxHighlight") },
    }).initOAuth({ usePkceWithAuthorizationCodeGrant: isOn("usePkce") });
    const observer = new MutationObserver(() => domNode && repairAccessibility(domNode));
    if (domNode) observer.observe(domNode, { childList: true, subtree: true });
    return () => {
      observer.disconnect();
      domNode?.remove();
    };
  }, [document, settings, mayTry, ref]);
  return (
    <>
      {mayTry && credentials.inputs.length > 0 && (
        <Alert role="group" color="gray" title="Try it">
          <CredentialInputs {...credentials} />
        </Alert>
      )}
      <div ref={ref} className="swagger" data-try-it={mayTry} />
    </>
  );
}
