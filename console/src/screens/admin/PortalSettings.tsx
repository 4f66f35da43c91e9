import "@mantine/core/styles/ColorSwatch.css";
import "@mantine/core/styles/ColorPicker.css";
import "@mantine/core/styles/ColorInput.css";
import { Code } from "@connectrpc/connect";
import { Button, ColorInput, SimpleGrid } from "@mantine/core";
import { IconExternalLink } from "@tabler/icons-react";
import { type ReactNode, useState } from "react";
import { useLocation } from "react-router";
import { useEnvironment } from "@/client/calls";
import { hasCode } from "@/client/errors";
import { useRights } from "@/client/permissions";
import { DraftEditor } from "@/editor/DraftEditor";
import { FormOrYaml } from "@/editor/FormOrYaml";
import { type FieldProps, ListField, SelectField, SwitchField, TagsField, TextField, useField } from "@/editor/fields";
import { textAt } from "@/editor/json";
import { type Stored, useDraft } from "@/editor/useDraft";
import { MediaPicker } from "@/screens/media/MediaPicker";
import { Page, Section } from "@/ui/Page";
import { QueryState } from "@/ui/QueryState";
import { ManagedBy } from "./manifests/ManagedBy";
import { useStored } from "./manifests/useStored";

const NAME = "default";
const DEFAULTS: Stored = { document: { name: NAME, id: NAME }, etag: "" };

export function Component(): ReactNode {
  const query = useStored("portal", NAME);
  const [wasMissing, setWasMissing] = useState(false);
  const isMissing = hasCode(query.error, Code.NotFound);
  if (isMissing && !wasMissing) setWasMissing(true);
  // The first save creates it. Until then each refresh clears the error, which must not unmount the form.
  const shown = isMissing || (wasMissing && !query.data) ? { ...query, data: DEFAULTS, error: null } : query;
  return <QueryState<Stored> query={shown}>{(stored) => <Editing stored={stored} />}</QueryState>;
}

function Editing({ stored }: { stored: Stored }): ReactNode {
  const [environment, rights] = [useEnvironment(), useRights("environment")];
  const isReadOnly = !rights.may("SETTINGS", stored.etag ? "U" : "C");
  const draft = useDraft({ kind: "Portal", id: NAME, stored, isReadOnly });
  const href = environment === "DEFAULT" ? "/portal/" : `/portal/environments/${encodeURIComponent(environment)}/`;
  return (
    <Page
      title="Portal"
      description="Where consumers find the published APIs of this environment, and subscribe to them."
      badges={<ManagedBy document={stored.document} />}
      actions={
        <Button
          component="a"
          href={href}
          target="_blank"
          variant="default"
          rightSection={<IconExternalLink size={14} aria-hidden />}
        >
          Open the portal
        </Button>
      }
    >
      <DraftEditor draft={draft} scope={useLocation().pathname}>
        <FormOrYaml label="Portal">
          <Appearance />
          <Registration />
          <Gateways />
        </FormOrYaml>
      </DraftEditor>
    </Page>
  );
}

function Appearance(): ReactNode {
  const logo = useField({ path: ["logo"], label: "Logo" });
  return (
    <Section title="Appearance and access">
      <SimpleGrid cols={{ base: 1, sm: 3 }}>
        <TextField path={["title"]} label="Title" />
        <ColorField path={["primaryColor"]} label="Colour of links and buttons" />
        <ColorField path={["headerColor"]} label="Colour of the header" />
      </SimpleGrid>
      <TextField path={["description"]} label="Description" isMultiline />
      <MediaPicker
        label="Logo"
        imagesOnly
        value={textAt(logo.value)}
        disabled={logo.input.readOnly}
        onChange={(file) => logo.set(file?.hash)}
      />
      <SwitchField
        path={["loginRequired"]}
        label="Require a login"
        description="Otherwise everyone who reaches the portal sees its public APIs."
      />
    </Section>
  );
}

const REGISTRATIONS = [
  { value: "closed", label: "Closed" },
  { value: "open", label: "Open to everyone with an e-mail address" },
  { value: "approval", label: "An administrator approves each account" },
];

function Registration(): ReactNode {
  return (
    <Section
      title="Registration"
      description="Visitors confirm their address by e-mail, and get the role USER. The nodes need the setting smtp-url."
    >
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        <SelectField
          path={["registration"]}
          label="Registration of visitors"
          byDefault="closed"
          options={REGISTRATIONS}
        />
        <TextField
          path={["url"]}
          label="Address of the portal"
          placeholder={location.origin}
          description="The links in the e-mails begin with it."
        />
      </SimpleGrid>
    </Section>
  );
}

function ColorField(props: FieldProps): ReactNode {
  const { value, set, input } = useField(props);
  return (
    <ColorInput
      {...input}
      placeholder="Default"
      withEyeDropper={false}
      fixOnBlur={false}
      value={textAt(value)}
      onChange={(color) => set(color || undefined)}
    />
  );
}

function Gateways(): ReactNode {
  return (
    <Section
      title="Gateways"
      description="The portal builds URLs and example commands from these addresses. Without any, it uses the nodes' setting portal-gateways."
    >
      <ListField path={["gateways"]} label="Public addresses" noun="gateway" hasCards create={() => ({})}>
        {(path) => (
          <SimpleGrid cols={{ base: 1, sm: 3 }}>
            <TextField path={[...path, "url"]} label="URL" placeholder="https://api.example.org" />
            <TagsField
              path={[...path, "tags"]}
              label="Sharding tags"
              description="As on its edges: none for untagged APIs, * for all."
            />
            <TextField path={[...path, "apiKeyHeader"]} label="Header of API keys" placeholder="X-Gravitee-Api-Key" />
            <TextField
              path={[...path, "kafka"]}
              label="Kafka with TLS"
              placeholder="{host}.kafka.example.org:9092"
              description="{host} stands for the host of an API."
            />
            <TextField path={[...path, "kafkaPlain"]} label="Kafka without TLS" placeholder="kafka.example.org:9092" />
          </SimpleGrid>
        )}
      </ListField>
    </Section>
  );
}
