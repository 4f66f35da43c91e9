import { Switch } from "@mantine/core";
import type { ReactNode } from "react";
import { useEditor } from "@/editor/context";
import { getIn, isObject, type JsonObject, type Path, textAt } from "@/editor/json";

interface Props {
  label: string;
  path: Path;
  /** Its value when it is first turned on. */
  initial: JsonObject;
  /** What an object without `enabled` means. */
  byDefault?: boolean;
  children: ReactNode;
}

/** A part with a field `enabled`. Its settings are shown while it is on, and kept while it is off. */
export function Optional({ label, path, initial, byDefault = false, children }: Props): ReactNode {
  const { document, set, isReadOnly } = useEditor();
  const value = getIn(document, path);
  const isOn = isObject(value) && (textAt(value, "enabled") || String(byDefault)).toLowerCase() === "true";
  return (
    <>
      <Switch
        label={label}
        checked={isOn}
        disabled={isReadOnly}
        onChange={() => set(path, { ...(isObject(value) ? value : initial), enabled: !isOn })}
      />
      {isOn && children}
    </>
  );
}
