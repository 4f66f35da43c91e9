import { type ReactNode, useState } from "react";
import { POLICY_CONDITIONS } from "@/client/names";
import { EditorContext, useEditor } from "./context";
import { v2Defaults } from "./defaults";
import { SelectField } from "./fields";
import { getIn, type Json, type Path, setIn, textAt } from "./json";

const FIELD = "onExpressionError";
const CONDITION_FIELDS = ["condition", "messageCondition", ...POLICY_CONDITIONS];

function hasCondition(value: Json | undefined): boolean {
  const fields = typeof value === "object" ? Object.entries(value ?? {}) : [];
  return fields.some(([name, inner]) => (CONDITION_FIELDS.includes(name) && textAt(inner)) || hasCondition(inner));
}

const PARTS = {
  step: { isConditional: hasCondition, otherwise: "Use the policy's default" },
  selector: { isConditional: hasCondition, otherwise: "Skip the flow, unless it protects" },
  plan: { isConditional: (plan?: Json) => textAt(plan, "selectionRule") !== "", otherwise: "Try the next plan" },
};

interface Props {
  part: keyof typeof PARTS;
  path: Path;
  /** Whether the choice matters without a condition too. */
  isAlwaysShown?: boolean;
  children: ReactNode;
}

/**
 * Surrounds the inputs of a part's conditions, and adds the choice of what their failure does. The first condition of a
 * part brings the default of `tidegate/v2`. Mount it with a `key` that changes with the part.
 */
export function Conditional({ part, path, isAlwaysShown, children }: Props): ReactNode {
  const [editor, { isConditional, otherwise }] = [useEditor(), PARTS[part]];
  const value = getIn(editor.document, path);
  const isInUse = isConditional(value) || textAt(value, FIELD) !== "";
  // An existing condition keeps its behaviour, even if it is cleared and typed again.
  const [wasInUse] = useState(isInUse);
  const set: typeof editor.set = (changed, next) => {
    editor.set(changed, next);
    const willBe = isConditional(getIn(setIn(editor.document, changed, next), path));
    if (!wasInUse && willBe !== isConditional(value))
      editor.set([...path, FIELD], willBe ? v2Defaults(part)[FIELD] : undefined);
  };
  return (
    <>
      <EditorContext value={{ ...editor, set }}>{children}</EditorContext>
      {(isInUse || isAlwaysShown) && (
        <SelectField
          path={[...path, FIELD]}
          label="If an expression fails"
          placeholder={otherwise}
          options={[{ value: "fail", label: "Reject the request or message" }]}
        />
      )}
    </>
  );
}
