import type { ReactNode } from "react";
import { useRights } from "@/client/permissions";
import { type Json, textAt } from "@/editor/json";
import { YamlEditor } from "@/editor/lazy";
import { ActionButton } from "@/ui/ActionButton";
import { Section } from "@/ui/Page";
import { usePaths } from "@/ui/paths";
import { ManifestPage } from "../admin/manifests/ManifestPage";

const KINDS = {
  gateway: { title: "Gateway", deletion: "Edges close its ports, and its routes get no more requests there." },
  route: { title: "Route", deletion: "Its requests go to other routes that match them, or get 404." },
} as const;

interface Props {
  kind: keyof typeof KINDS;
  id: string;
  document: Json | undefined;
  /** The link to its analytics. */
  traffic: { label: string; query: string };
  children: ReactNode;
}

/** The page of a gateway or a route. It is read-only if the controller would undo a change. */
export function RoutingPage({ kind, id, document, traffic, children }: Props): ReactNode {
  const [{ title, deletion }, rights, path] = [KINDS[kind], useRights("environment"), usePaths()];
  const isFromKubernetes = textAt(document, "x-tidegate-metadata", "managedBy").startsWith("gateway-api/");
  return (
    <ManifestPage
      kind={kind}
      manifestKind={title}
      resource={id}
      list={[`${title}s`, `${kind}s`]}
      deletion={deletion}
      denied={(action) => (isFromKubernetes ? `Change this ${kind} in Kubernetes` : rights.denied("GATEWAY", action))}
      actions={
        traffic.query && (
          <ActionButton
            variant="default"
            denied={rights.denied("PLATFORM", "R")}
            to={`${path("analytics")}?${traffic.query}`}
          >
            {traffic.label}
          </ActionButton>
        )
      }
    >
      {children}
      <Section title="Definition">
        <YamlEditor label={title} />
      </Section>
    </ManifestPage>
  );
}
