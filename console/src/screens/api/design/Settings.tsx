/** Forms for configurations without a schema, from lists of their settings. */

import { Box, Group, SimpleGrid, Stack } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { useEditor } from "@/editor/context";
import { FormOrYaml } from "@/editor/FormOrYaml";
import {
  type FieldProps,
  ListField,
  NumberField,
  SelectField,
  SwitchField,
  TagsField,
  TextField,
} from "@/editor/fields";
import { formatPath, type Path, parsePath } from "@/editor/json";
import { Section } from "@/ui/Page";

export interface Setting extends Omit<FieldProps, "path"> {
  /** Its path in the configuration, such as `http.readTimeout`. */
  at: string;
  kind: "text" | "multiline" | "number" | "flag" | "choice" | "list" | "headers";
  options?: (string | { value: string; label: string })[];
  /** What an absent flag means. */
  byDefault?: boolean;
}

export function text(at: string, label: string, placeholder?: string, description?: string): Setting {
  return { kind: "text", at, label, placeholder, description };
}

export function number(at: string, label: string, byDefault?: number | string): Setting {
  return { kind: "number", at, label, placeholder: byDefault?.toString() };
}

export function flag(at: string, label: string, byDefault = false): Setting {
  return { kind: "flag", at, label, byDefault };
}

export function choice(at: string, label: string, options: Setting["options"], byDefault?: string): Setting {
  return { kind: "choice", at, label, options, placeholder: byDefault && `Default (${byDefault})` };
}

/** A list of texts, which are entered one by one. */
export function list(at: string, label: string, description?: string, options?: string[]): Setting {
  return { kind: "list", at, label, description, options, placeholder: "Type and press Enter" };
}

export function headers(at: string, label = "Headers"): Setting {
  return { kind: "headers", at, label };
}

export function required(setting: Setting): Setting {
  return { ...setting, required: true };
}

export function multiline(setting: Setting): Setting {
  return { ...setting, kind: "multiline" };
}

function Field({ parent, setting }: { parent: Path; setting: Setting }): ReactNode {
  const { at, kind, options = [], byDefault, ...shown } = setting;
  const props = { ...shown, path: [...parent, ...parsePath(at)] };
  switch (kind) {
    case "text":
      return <TextField {...props} />;
    case "multiline":
      return <TextField {...props} isMultiline isCode />;
    case "number":
      return <NumberField {...props} />;
    case "flag":
      return <SwitchField {...props} byDefault={byDefault} />;
    case "choice":
      return <SelectField {...props} options={options} />;
    case "list":
      return <TagsField {...props} suggestions={options.filter((option) => typeof option === "string")} />;
    case "headers":
      return (
        <ListField {...props} noun="header" create={() => ({})}>
          {(path) => <Settings path={path} settings={[text("name", "Name"), text("value", "Value")]} />}
        </ListField>
      );
  }
}

/** Shows inputs in a grid, then the wide ones, then the switches. */
export function Settings({ path, settings }: { path: Path; settings: Setting[] }): ReactNode {
  const fields = (...kinds: Setting["kind"][]) =>
    settings
      .filter(({ kind }) => kinds.includes(kind))
      .map((setting) => <Field key={setting.at} parent={path} setting={setting} />);
  const [inputs, flags] = [fields("text", "number", "choice", "list"), fields("flag")];
  const columns = (most: number) => Math.min(most, inputs.length);
  return (
    <Stack gap="sm">
      {inputs.length > 0 && (
        <SimpleGrid
          type="container"
          cols={{ base: 1, "360px": columns(2), "720px": inputs.length === 4 ? 2 : columns(3) }}
          spacing="sm"
        >
          {inputs}
        </SimpleGrid>
      )}
      {fields("multiline", "headers")}
      {flags.length > 0 && <Group style={{ columnGap: 24, rowGap: 10 }}>{flags}</Group>}
    </Stack>
  );
}

/** Fields that are hidden until they are requested, or until one below `path` is wrong. */
export function Disclosure({ title, path, children }: { title: string; path: Path; children: ReactNode }): ReactNode {
  const [isOpen, setIsOpen] = useState(false);
  const isWrong = useEditor().violations.some(({ field }) => field.startsWith(formatPath(path)));
  return (
    <details open={isOpen || isWrong} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <Box component="summary" fw={500} w="fit-content" style={{ cursor: "pointer" }}>
        {title}
      </Box>
      {(isOpen || isWrong) && (
        <Stack gap="sm" pt="xs" pl="md">
          {children}
        </Stack>
      )}
    </details>
  );
}

/** A part of the definition, as a form or as YAML. */
export function DesignSection({
  title,
  description,
  path,
  children,
}: {
  title: string;
  description: string;
  path?: Path;
  children: ReactNode;
}): ReactNode {
  // The switch between the views moves up beside the heading, where `actions` keeps its place free.
  return (
    <Section title={title} description={description} actions={<Box w={110} />}>
      <Box mt={-44}>
        <FormOrYaml label={`${title} as YAML`} path={path}>
          <Stack>{children}</Stack>
        </FormOrYaml>
      </Box>
    </Section>
  );
}
