import { Paper, SimpleGrid } from "@mantine/core";
import type { ReactNode } from "react";
import { SelectField, TextField } from "@/editor/fields";
import { ALL_PAGES, FORMATS } from "./formats";
import { SourceSection } from "./SourceSection";
import { Trial } from "./Trial";

export function RulesetFields(): ReactNode {
  return (
    <>
      <Paper withBorder p="md">
        <SimpleGrid cols={{ base: 1, sm: 3 }}>
          <TextField path={["name"]} label="Name" required />
          <SelectField path={["format"]} label="Checks" placeholder={ALL_PAGES} options={FORMATS} />
          <TextField path={["description"]} label="Description" />
        </SimpleGrid>
      </Paper>
      <SourceSection
        path={["payload"]}
        label="Rules"
        description="In YAML or JSON. To turn built-in rules off, extend spectral:oas, spectral:asyncapi or tidegate:definition."
      />
      <Trial />
    </>
  );
}
