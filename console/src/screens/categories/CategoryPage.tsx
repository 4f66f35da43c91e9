import { SimpleGrid } from "@mantine/core";
import type { ReactNode } from "react";
import { useParams } from "react-router";
import { useRights } from "@/client/permissions";
import { NumberField, SwitchField, TextField, useField } from "@/editor/fields";
import { textAt } from "@/editor/json";
import { ManifestPage } from "@/screens/admin/manifests/ManifestPage";
import { MediaPicker } from "@/screens/media/MediaPicker";
import { Section } from "@/ui/Page";

export function Component(): ReactNode {
  const [{ id = "" }, rights] = [useParams(), useRights("environment")];
  return (
    <ManifestPage
      kind="category"
      manifestKind="Category"
      resource={id}
      list={["Categories", "categories"]}
      deletion="Its APIs stay as they are, and the portal no longer lists them under it."
      denied={(action) => rights.denied("CATEGORY", action)}
    >
      <Section title="Settings">
        <SimpleGrid cols={{ base: 1, sm: 2 }}>
          <TextField path={["name"]} label="Name" required />
          <TextField path={["key"]} label="Key" description="APIs that name the old key leave the category." />
          <TextField path={["description"]} label="Description" />
          <NumberField path={["order"]} label="Order" description="Lower numbers come first." />
          <Picture />
        </SimpleGrid>
        <SwitchField path={["hidden"]} label="Hidden" description="The portal omits the category, but not its APIs." />
      </Section>
    </ManifestPage>
  );
}

function Picture(): ReactNode {
  const { value, set, input } = useField({ path: ["picture"], label: "Picture" });
  return (
    <MediaPicker
      label={input.label}
      imagesOnly
      value={textAt(value)}
      disabled={input.readOnly}
      error={input.error}
      onChange={(file) => set(file?.hash)}
    />
  );
}
