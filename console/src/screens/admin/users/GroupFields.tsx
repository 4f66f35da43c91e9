import type { ReactNode } from "react";
import { SelectField, TextField } from "@/editor/fields";
import { useGrantableRoles } from "@/screens/members/resources";

export function GroupFields(): ReactNode {
  return (
    <>
      <TextField path={["description"]} label="Description" />
      <SelectField
        path={["apiRole"]}
        label="Default API role"
        description="Its role in an API whose definition lists the group."
        placeholder="Default (USER)"
        options={useGrantableRoles("API")}
      />
    </>
  );
}
