/** The credentials of an API's plans, which its OpenAPI document may not mention. They stay in memory. */

import { Group, PasswordInput } from "@mantine/core";
import type { Api } from "@portal/catalogue_pb";
import { type ReactNode, useState } from "react";
import { lastKeyOf } from "../subscriptions/newKey";

const PLACEHOLDERS = { "API key": "YOUR_API_KEY", "Access token": "YOUR_ACCESS_TOKEN" };

/** The plans' `curl` lines name the headers, which plans and gateways can change. */
function inputsOf(api: Api | undefined) {
  const lines = api?.plans.flatMap(({ snippets }) => snippets.map(({ text }) => text)).join("\n") ?? "";
  return Object.entries(PLACEHOLDERS).flatMap(([label, placeholder]) => {
    const [, header, prefix = ""] = lines.match(new RegExp(`-H '([^':]+): (Bearer )?${placeholder}'`)) ?? [];
    return header ? [{ label, header, prefix }] : [];
  });
}

export function useCredentials(api: Api | undefined) {
  const [values, setValues] = useState<Record<string, string>>({ "API key": lastKeyOf(api?.id) });
  const inputs = inputsOf(api);
  const entries = inputs.flatMap(({ label, header, prefix }) => {
    const value = values[label]?.trim();
    return value ? [[header, prefix + value] as const] : [];
  });
  return { inputs, values, setValues, headers: Object.fromEntries(entries) };
}

export function CredentialInputs({ inputs, values, setValues }: ReturnType<typeof useCredentials>): ReactNode {
  return (
    <Group align="flex-start">
      {inputs.map(({ label, header }) => (
        <PasswordInput
          key={label}
          label={label}
          description={`Sent in the header ${header}, and not stored`}
          autoComplete="off"
          flex="0 1 420px"
          value={values[label] ?? ""}
          onChange={(event) => setValues({ ...values, [label]: event.currentTarget.value })}
        />
      ))}
    </Group>
  );
}
